package publishing

import (
	"context"
	"errors"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"shoal/cluster/state"
	"shoal/internal/api"
	"shoal/internal/catalog"
	"shoal/internal/network/fetch"
	"shoal/internal/storage/publishing/peertube"
	"shoal/internal/storage/publishing/remote"
)

const (
	maxDestinations = 5 // per user
	loginTimeout    = 20 * time.Second
	logoutTimeout   = 3 * time.Second
)

type connectRequest struct {
	Kind     string `json:"kind" rule:"required" enum:"peertube,webdav"`
	URL      string `json:"url" rule:"required,line,min=1,max=1000" doc:"The server, or the folder. Only administrators may use http:// or a private address."`
	Username string `json:"username" rule:"required,line,min=1,max=255"`
	Password string `json:"password" rule:"required,line,min=1,max=255" doc:"Stored only for WebDAV, where it should be an app password."`
	Code     string `json:"code" rule:"line,max=20" doc:"The two-factor code, after the error remote_code_needed."`
}

type connectReply struct {
	ID string `json:"id"`
}

// connect logs in to a remote account or folder, and saves it as one of the caller's destinations.
// The ID is derived from the user and the account, so connecting again renews the same destination.
func (q *Queue) connect(c *api.Call, _ *api.None, in *connectRequest) (reply connectReply, err error) {
	d := &destination{User: c.User.ID, Kind: in.Kind, Username: strings.TrimSpace(in.Username), Admin: c.User.Role == catalog.Admin}
	d.URL, err = normalizeURL(in.URL, d.Kind, d.Admin)
	if err != nil {
		return reply, err
	}
	// The table exists once all nodes support publishing. Check that before logging in, which leaves
	// a token or a folder on the other server.
	if err := state.RequireTable(c.Context(), q.Store.reader, copyTable); err != nil {
		return reply, err
	}
	existing, err := q.Store.destinations(c.Context(), d.User)
	if err != nil {
		return reply, err
	}
	if err := q.logIn(c.Context(), d, in); err != nil {
		return reply, connectError(err)
	}
	d.ID = digest(d.User, d.Kind, d.URL, d.Username)
	// An orphaned destination comes from a deleted user. If its login has expired, logging in to the
	// same account renews it instead of adding one. The queue needs the login to delete its copies.
	for _, other := range existing {
		isSameAccount := other.Kind == d.Kind && other.URL == d.URL && other.Username == d.Username
		if isSameAccount && other.Orphaned && other.Expired {
			d.ID, d.Orphaned = other.ID, true
		}
	}
	isNew := !slices.ContainsFunc(existing, func(other *destination) bool { return other.ID == d.ID })
	if isNew && len(existing) >= maxDestinations {
		q.logOut(c.Context(), d)
		return reply, api.CodeErrorf(http.StatusConflict, "destination_limit",
			"You can connect at most %d accounts and folders.", maxDestinations)
	}
	// If this account was connected before, take up the records of its copies again.
	if isNew {
		if err := q.Store.resumeCopies(c.Context(), d); err != nil {
			return reply, err
		}
	}
	// If the destination exists, keep its settings and replace only its login.
	return connectReply{ID: d.ID}, update(c.Context(), q.Store, set{Destination: d.ID}, func(saved *destination) error {
		d.keepSettingsOf(saved)
		*saved = *d
		return nil
	})
}

// keepSettingsOf copies the user's choices from the stored destination that d is about to replace,
// and gives d the next Revision. The remote channel is kept only if the account still has it.
func (d *destination) keepSettingsOf(saved *destination) {
	d.Revision = saved.Revision + 1
	d.Automatic = saved.Automatic
	d.Lives = saved.Lives
	d.Leaving = saved.Leaving
	if kept := find(d.Channels, func(ch peertube.Channel) bool { return ch.ID == saved.Channel.ID }); kept != nil {
		d.Channel = *kept
	}
}

// normalizeURL returns a PeerTube server's origin, or a folder's URL with a final slash.
func normalizeURL(text, kind string, isAdmin bool) (string, error) {
	text = strings.TrimSpace(text)
	if !strings.Contains(text, "://") {
		text = "https://" + text
	}
	u, err := url.Parse(text)
	if err != nil {
		return "", api.Invalid("url", "must be a URL without a username or password")
	}
	if u.Hostname() == "" || u.User != nil {
		return "", api.Invalid("url", "must be a URL without a username or password")
	}
	if u.Scheme != "https" && (u.Scheme != "http" || !isAdmin) {
		return "", api.Invalid("url", "must start with https://")
	}
	origin := (&url.URL{Scheme: u.Scheme, Host: strings.ToLower(u.Host)}).String()
	if kind == kindPeerTube {
		return origin, nil
	}
	return origin + strings.TrimRight(u.EscapedPath(), "/") + "/", nil
}

// logIn tests the credentials, and completes d with what is needed to use them later.
func (q *Queue) logIn(ctx context.Context, d *destination, in *connectRequest) (err error) {
	ctx, cancel := context.WithTimeout(ctx, loginTimeout)
	defer cancel()
	if d.Kind == kindWebDAV {
		d.AppPassword = in.Password
		return q.folder(d).Check(ctx)
	}
	client := q.anonymous(d)
	d.Tokens, err = client.LogIn(ctx, d.Username, in.Password, strings.ReplaceAll(in.Code, " ", ""))
	if err != nil {
		return err
	}
	d.Username, d.Channels, err = client.Account(ctx)
	if err != nil {
		return err
	}
	d.Channel, d.RenewedAt = d.Channels[0], q.Cluster.Node.Now()
	return nil
}

// connectError explains a failed login. Its status is never 401, which would end the caller's session.
func connectError(err error) error {
	if errors.Is(err, fetch.ErrForbidden) {
		return api.CodeErrorf(http.StatusForbidden, api.CodePrivateAddress,
			"Only an administrator can use an address on a private network.")
	}
	e, ok := errors.AsType[*remote.Error](err)
	if !ok {
		return err
	}
	const status = http.StatusBadRequest
	switch e.Reason {
	case remote.LoginNeeded:
		return api.CodeErrorf(status, "remote_login", "That server has rejected the username or password.")
	case remote.SingleSignOn:
		return api.CodeErrorf(status, "remote_single_sign_on",
			"That server has rejected the username or password. Accounts that use its single sign-on cannot connect.")
	case remote.CodeNeeded:
		return api.CodeErrorf(status, "remote_code_needed", "Enter the code from your authenticator app.")
	case remote.WrongCode:
		return api.CodeErrorf(status, "remote_wrong_code", "The two-factor code is incorrect.")
	case remote.Unreachable:
		return api.CodeErrorf(status, "remote_unreachable", "That server is unreachable: %s", e.Detail)
	case remote.Unexpected:
		return api.CodeErrorf(status, "remote_unexpected", "Check the URL. %s", e.Detail)
	}
	return api.CodeErrorf(status, "remote_refused", "That server has refused: %s", e.Detail)
}

func (q *Queue) disconnect(c *api.Call, _, _ *api.None) (none api.None, err error) {
	d, err := q.ownDestination(c)
	if err != nil {
		return none, err
	}
	return none, q.leave(c.Context(), d)
}

func (q *Queue) withdraw(c *api.Call, _, _ *api.None) (none api.None, err error) {
	d, err := q.ownDestination(c)
	if err != nil {
		return none, err
	}
	if err := q.Store.updateDestination(c.Context(), d.ID, (*destination).startLeaving); err != nil {
		return none, err
	}
	// End the restreams here, because the queue does nothing while the account's login is expired.
	return none, d.endRestreams(c.Context(), q.Restreams)
}

// startLeaving makes the queue withdraw all copies and streams, and then disconnect the destination.
func (d *destination) startLeaving() {
	d.Revision++
	d.Leaving, d.Automatic = true, nil
	for i := range d.Lives {
		// Turn the remote live stream off, and mark it as not prepared.
		d.Lives[i].Chosen, d.Lives[i].Details = 0, ""
	}
}

// logOut deletes the remote lives, which count against the account's limit, and revokes the tokens.
// It ignores failures, because a server that no longer exists must be removable too.
func (q *Queue) logOut(ctx context.Context, d *destination) {
	if d.Kind != kindPeerTube {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, logoutTimeout)
	defer cancel()
	client := q.account(d)
	// Renew an expired token without saving the result, because the login is about to be revoked.
	client.Renew = func(ctx context.Context, _ string) (string, error) {
		tokens, err := q.anonymous(d).Refresh(ctx, d.Tokens)
		return tokens.Access, err
	}
	for _, l := range d.Lives {
		if l.Ref.ID != "" {
			_ = client.Delete(ctx, l.Ref)
		}
	}
	_ = client.LogOut(ctx)
}
