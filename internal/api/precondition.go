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

// signingKeyName names a secret that is replaced whenever all logins are ended, as after a theft.
const signingKeyName = "media.token"

var errAccessLost = Errorf(http.StatusForbidden, "Your access has changed, so this was not saved. Reload the page.")

// initialAccess is the access with which a request began.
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

// hasRole is false for a user who was deleted, blocked or demoted. In the SQL, a lower role number
// means more rights, and blocked is 0 or 1.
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
	// Take the channels of the user's initial crews, add the video's current channel, and remove
	// the channels of the user's current crews. No channel may be left.
	return state.Value[bool](ctx, q, "the caller's crews", `SELECT NOT EXISTS (
		SELECT value FROM json_each(?) UNION SELECT channel_id FROM video WHERE id = ? EXCEPT SELECT value FROM json_each(?))`,
		a.user.Crew.JSON(), a.crewVideo, current.JSON())
}

// hasLogin is false if all logins have been ended since the request began. The SQL checks that the
// signing key is still the initial one (?1). If there was no key at first, a new key may merely
// have been created on first use. It is then enough that the user (?3) still has a login token from
// before the request began (?4).
func (a initialAccess) hasLogin(ctx context.Context, q state.Querier) (bool, error) {
	if a.login == nil {
		return true, nil
	}
	return state.Value[bool](ctx, q, "the caller's login", `SELECT ?1 = coalesce((SELECT value FROM secret WHERE name = ?2), '')
		OR ?1 = '' AND EXISTS (SELECT 1 FROM token WHERE user_id = ?3 AND created <= ?4)`,
		a.login.signingKey, signingKeyName, a.user.ID, a.login.since.UnixMilli())
}
