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

// signingKeyName names a secret that is replaced whenever all logins are ended, as after a theft.
const signingKeyName = "media.token"

var errAccessLost = Errorf(http.StatusForbidden, "Your access has changed, so this was not saved. Reload the page.")

// heldAccess is the access with which a request began.
type heldAccess struct {
	user catalog.User
	// crewVideo is the request's video, if the user is in the crew of its channel. Otherwise it is 0.
	crewVideo int64
	login     *heldLogin // nil if the request has no login of its own
}

// heldLogin identifies the time between two replacements of the signing keys.
type heldLogin struct {
	signingKey string // "" before its first use
	since      time.Time
}

func (c *Call) isChange() bool {
	return c.Request.Method != http.MethodGet && c.Request.Method != http.MethodHead
}

// readLogin must be called before authenticate, so that its result is not newer than the login.
func (c *Call) readLogin() (*heldLogin, error) {
	if !c.isChange() || c.Op.SkipAuth || auth.AccessTokenFromRequest(c.Request) == "" {
		return nil, nil
	}
	key, err := c.Server.Catalog.StoredSecret(c.Context(), signingKeyName)
	return &heldLogin{signingKey: key, since: c.Now}, catalog.IgnoreNotFound(err)
}

// requireAccess makes the request's Raft commands fail once the caller has lost access. A change is thus
// either refused, or committed before the departure, which then finds its grants.
func (c *Call) requireAccess(login *heldLogin) (release func()) {
	held := heldAccess{user: *c.User, login: login}
	if c.User.Crew.Contains(c.Video.Channel.ID) {
		held.crewVideo = c.Video.ID
	}
	ctx, release := precondition.Require(c.Request.Context(), held.check)
	c.Request = c.Request.WithContext(ctx)
	return release
}

// check is a precondition.Check.
func (h heldAccess) check(ctx context.Context, q state.Querier) ([]precondition.Rows, error) {
	for _, has := range []func(context.Context, state.Querier) (bool, error){h.hasRole, h.hasCrews, h.hasLogin} {
		isHeld, err := has(ctx, q)
		if err != nil {
			return nil, err
		}
		if !isHeld {
			return nil, errAccessLost
		}
	}
	user := strconv.FormatInt(h.user.ID, 10)
	return []precondition.Rows{
		{Table: "user", Columns: []string{"role", "blocked"}, Where: "id", Value: user},
		{Table: "crew", Columns: []string{"channel_id", "accepted"}, Where: "user_id", Value: user},
		{Table: "video", Columns: []string{"channel_id"}, Where: "id", Value: strconv.FormatInt(h.crewVideo, 10)},
		{Table: "secret", Columns: []string{"value"}, Where: "name", Value: signingKeyName},
	}, nil
}

// hasRole is false for a user who was deleted, blocked or demoted.
func (h heldAccess) hasRole(ctx context.Context, q state.Querier) (bool, error) {
	return state.Value[bool](ctx, q, "the caller's role",
		`SELECT EXISTS (SELECT 1 FROM user WHERE id = ? AND role <= ? AND blocked <= ?)`, h.user.ID, h.user.Role, h.user.Blocked)
}

// hasCrews is false if the user has left a crew, or the video has left the channels of the user's crews.
func (h heldAccess) hasCrews(ctx context.Context, q state.Querier) (bool, error) {
	if h.user.Crew == "" {
		return true, nil
	}
	current, err := catalog.CrewChannels(ctx, q, h.user.ID)
	if err != nil {
		return false, err
	}
	return state.Value[bool](ctx, q, "the caller's crews", `SELECT NOT EXISTS (
		SELECT value FROM json_each(?) UNION SELECT channel_id FROM video WHERE id = ? EXCEPT SELECT value FROM json_each(?))`,
		h.user.Crew.JSON(), h.crewVideo, current.JSON())
}

// hasLogin is false once the signing keys have been replaced. A key may also appear on its first use,
// which ends no login.
func (h heldAccess) hasLogin(ctx context.Context, q state.Querier) (bool, error) {
	if h.login == nil {
		return true, nil
	}
	return state.Value[bool](ctx, q, "the caller's login", `SELECT ?1 = coalesce((SELECT value FROM secret WHERE name = ?2), '')
		OR ?1 = '' AND EXISTS (SELECT 1 FROM token WHERE user_id = ?3 AND created <= ?4)`,
		h.login.signingKey, signingKeyName, h.user.ID, h.login.since.UnixMilli())
}
