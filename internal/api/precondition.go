package api

import (
	"context"
	"net/http"
	"strconv"
	"time"

	"shoal/cluster/state"
	"shoal/internal/catalog"
	"shoal/internal/catalog/auth"
	"shoal/internal/sys/effect/precondition"
)

// This file makes a request's changes fail if the caller loses access while the request is running.

// signingKeyName is the name of the secret that signs media tokens. That key is replaced whenever
// all users are logged out at once, such as after a node was stolen. A changed key therefore shows
// that the caller's login has ended.
const signingKeyName = "media.token"

var errAccessLost = Errorf(http.StatusForbidden, "Your access has changed, so this was not saved. Reload the page.")

// initialAccess is the access with which a request began. It has three parts: the user's role, the
// user's crews, and the login. A crew is the group of users who run the streams of another user's
// channel, and user.Crew lists the channels in whose crews the user is.
type initialAccess struct {
	user catalog.User
	// crewVideo is the request's video, if the user is in the crew of its channel. Otherwise it is 0.
	crewVideo int64
	login     *initialLogin // nil if the request has no login of its own
}

// initialLogin records what is needed to detect that all logins were ended during a request. Ending
// them replaces the signing key.
type initialLogin struct {
	signingKey string    // the key when the request began; "" if none had been created yet
	since      time.Time // when the request began
}

func (c *Call) isChange() bool {
	return c.Request.Method != http.MethodGet && c.Request.Method != http.MethodHead
}

// readLogin reads the current signing key, for hasLogin. It returns nil for a request that changes
// nothing or has no login. It must be called before authenticate. Otherwise all logins could be
// ended between the two calls, and the new key would be mistaken for that of the caller's login.
func (c *Call) readLogin() (*initialLogin, error) {
	if !c.isChange() || c.Op.SkipAuth || auth.AccessTokenFromRequest(c.Request) == "" {
		return nil, nil
	}
	key, err := c.Server.Catalog.StoredSecret(c.Context(), signingKeyName)
	return &initialLogin{signingKey: key, since: c.Now}, catalog.IgnoreNotFound(err)
}

// requireAccess makes the request's Raft commands fail once the caller has lost access, until
// release is called. Each change is thus either refused, or committed before the loss of access. In
// the second case, the cleanup after that loss sees the change, and can revoke any link or key that
// it created.
func (c *Call) requireAccess(login *initialLogin) (release func()) {
	access := initialAccess{user: *c.User, login: login}
	if c.User.Crew.Contains(c.Video.Channel.ID) {
		access.crewVideo = c.Video.ID
	}
	ctx, release := precondition.Require(c.Request.Context(), access.check)
	c.Request = c.Request.WithContext(ctx)
	return release
}

// check returns errAccessLost if the caller has lost any of the initial access. Otherwise it
// returns the rows that it has read, and a command is applied only if those rows are still
// unchanged. It is a precondition.Check.
func (a initialAccess) check(ctx context.Context, q state.Querier) ([]precondition.Rows, error) {
	for _, has := range []func(context.Context, state.Querier) (bool, error){a.hasRole, a.hasCrews, a.hasLogin} {
		stillHas, err := has(ctx, q)
		if err != nil {
			return nil, err
		}
		if !stillHas {
			return nil, errAccessLost
		}
	}
	user := strconv.FormatInt(a.user.ID, 10)
	return []precondition.Rows{
		{Table: "user", Columns: []string{"role", "blocked"}, Where: "id", Value: user},
		{Table: "crew", Columns: []string{"channel_id", "accepted"}, Where: "user_id", Value: user},
		{Table: "video", Columns: []string{"channel_id"}, Where: "id", Value: strconv.FormatInt(a.crewVideo, 10)},
		{Table: "secret", Columns: []string{"value"}, Where: "name", Value: signingKeyName},
	}, nil
}

// hasRole is false for a user who was deleted, blocked or demoted since the request began. The SQL
// compares the user's row with the initial values. The role is 0 for an admin, 1 for a moderator
// and 2 for a user, and blocked is 0 or 1. In both columns, a higher number thus means less access.
func (a initialAccess) hasRole(ctx context.Context, q state.Querier) (bool, error) {
	return state.Value[bool](ctx, q, "the caller's role",
		`SELECT EXISTS (SELECT 1 FROM user WHERE id = ? AND role <= ? AND blocked <= ?)`, a.user.ID, a.user.Role, a.user.Blocked)
}

// hasCrews is false if the user has left a crew, or the video has left the channels of the user's crews.
func (a initialAccess) hasCrews(ctx context.Context, q state.Querier) (bool, error) {
	if a.user.Crew == "" {
		return true, nil
	}
	current, err := catalog.CrewChannels(ctx, q, a.user.ID)
	if err != nil {
		return false, err
	}
	// The three parameters are the channel IDs of the user's initial crews, the video's ID, and the
	// channel IDs of the user's current crews. The query takes the initial channels, adds the
	// video's current channel, and removes the current channels. Any channel that remains is one
	// that the request relied on, but to which the user has no access now.
	return state.Value[bool](ctx, q, "the caller's crews", `SELECT NOT EXISTS (
		SELECT value FROM json_each(?) UNION SELECT channel_id FROM video WHERE id = ? EXCEPT SELECT value FROM json_each(?))`,
		a.user.Crew.JSON(), a.crewVideo, current.JSON())
}

// hasLogin is false if all logins have been ended since the request began. The SQL checks that the
// signing key, which is the secret named ?2, still has its initial value (?1). If there was no key
// at first, a new key may merely have been created on first use. It is then enough that the user
// (?3) still has a login token from before the request began (?4, in Unix milliseconds).
func (a initialAccess) hasLogin(ctx context.Context, q state.Querier) (bool, error) {
	if a.login == nil {
		return true, nil
	}
	return state.Value[bool](ctx, q, "the caller's login", `SELECT ?1 = coalesce((SELECT value FROM secret WHERE name = ?2), '')
		OR ?1 = '' AND EXISTS (SELECT 1 FROM token WHERE user_id = ?3 AND created <= ?4)`,
		a.login.signingKey, signingKeyName, a.user.ID, a.login.since.UnixMilli())
}
