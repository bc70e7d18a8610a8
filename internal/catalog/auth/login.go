package auth

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"strings"
	"time"

	"shoal/internal/catalog"
)

// TokenPair holds the two secret tokens of a login. They are given only to the client that logged
// in.
type TokenPair struct {
	Access, Refresh       string
	AccessTTL, RefreshTTL time.Duration
	User                  catalog.User
}

// LogIn checks a username or email address and a password, and issues tokens. It can return
// ErrInvalidCredentials, ErrBlocked, *ThrottledError or a catalog error.
func (a *Auth) LogIn(ctx context.Context, name, password string, clientAddr netip.Addr) (TokenPair, error) {
	u, hash, err := a.authenticate(ctx, name, password, clientAddr)
	if err != nil {
		return TokenPair{}, err
	}
	pair, err := a.issue(ctx, u)
	if err != nil {
		return TokenPair{}, err
	}
	// A password change ends only the logins that exist at that moment, so it may have missed this
	// one. Check again, and keep the tokens from the client if the password has changed.
	if err := a.checkUnchanged(ctx, u.Name, hash); err != nil {
		return TokenPair{}, err
	}
	return pair, nil
}

// checkUnchanged returns ErrInvalidCredentials if a password was replaced while it was being verified.
func (a *Auth) checkUnchanged(ctx context.Context, name, hash string) error {
	_, current, err := a.cat.UserByName(ctx, name)
	if errors.Is(err, catalog.ErrNotFound) || err == nil && current != hash {
		return ErrInvalidCredentials
	}
	return err
}

// authenticate returns the user with the given name and password, and the password's hash. It
// applies the login throttle, and records the result in the metrics. The throttle counts the
// attempt as a failure unless cancel or succeeded is called.
func (a *Auth) authenticate(ctx context.Context, name, password string, clientAddr netip.Addr) (catalog.User, string, error) {
	name = strings.TrimSpace(name)
	attempt, wait := a.logins.begin(strings.ToLower(name), clientAddr, a.now())
	if wait > 0 {
		return catalog.User{}, "", a.recordResult("login", &ThrottledError{wait})
	}
	u, hash, err := a.cat.UserByName(ctx, name)
	unknown := errors.Is(err, catalog.ErrNotFound)
	if err != nil && !unknown {
		attempt.cancel()
		return catalog.User{}, "", a.recordResult("login", fmt.Errorf("look up user: %w", err))
	}
	// Hash even for an unknown user, so that it takes as long as a wrong password.
	correct, err := a.Verify(ctx, password, hash)
	switch {
	case err != nil:
		attempt.cancel()
	case !correct || unknown:
		err = ErrInvalidCredentials
	default:
		attempt.succeeded()
		if u.Blocked {
			err = ErrBlocked
		}
	}
	return u, hash, a.recordResult("login", err)
}

// recordResult records the result of an attempt in the metrics, and returns err.
func (a *Auth) recordResult(kind string, err error) error {
	result := "failed"
	var throttled *ThrottledError
	switch {
	case err == nil, errors.Is(err, ErrBlocked):
		result = "right"
	case errors.Is(err, ErrInvalidCredentials), errors.Is(err, ErrVideoPassword):
		result = "wrong"
	case errors.As(err, &throttled):
		result = "throttled"
	}
	a.metrics.attempts.WithLabelValues(kind, result).Inc()
	return err
}

// Refresh exchanges a refresh token for new tokens, and invalidates the old pair immediately. It
// returns ErrInvalidToken if the token is unknown, already used or expired, and ErrBlocked if the
// user is blocked.
func (a *Auth) Refresh(ctx context.Context, refreshToken string) (TokenPair, error) {
	oldDigest, ok := digestOf(refreshToken)
	if !ok {
		return TokenPair{}, ErrInvalidToken
	}
	pair, hashed := a.newTokenPair()
	t, err := a.cat.Refresh(ctx, oldDigest.String(), hashed)
	switch {
	case errors.Is(err, catalog.ErrNotFound):
		return TokenPair{}, ErrInvalidToken
	case errors.Is(err, ErrBlocked):
		return TokenPair{}, ErrBlocked
	case err != nil:
		return TokenPair{}, fmt.Errorf("refresh session: %w", err)
	}
	pair.User = t.User
	return pair, nil
}

// LogOut invalidates a login's tokens. It is not an error if they are already invalid.
func (a *Auth) LogOut(ctx context.Context, accessToken string) error {
	d, ok := digestOf(accessToken)
	if !ok {
		return nil
	}
	if err := a.cat.Revoke(ctx, d.String()); err != nil {
		return fmt.Errorf("log out: %w", err)
	}
	return nil
}

// ChangePassword sets a new password for the user identified by accessToken, and ends the user's
// other logins. Any updates in change are applied in the same Raft command. ChangePassword can
// return ErrInvalidCredentials if currentPassword is wrong, ErrPasswordLength if nextPassword is
// not acceptable, or *ThrottledError.
func (a *Auth) ChangePassword(
	ctx context.Context,
	accessToken, currentPassword, nextPassword string,
	clientAddr netip.Addr,
	change catalog.UserChange,
) (catalog.User, error) {
	u, err := a.Check(ctx, accessToken)
	if err != nil {
		return catalog.User{}, err
	}
	if err := CheckPassword(nextPassword); err != nil {
		return catalog.User{}, err
	}
	_, currentHash, err := a.authenticate(ctx, u.Name, currentPassword, clientAddr)
	if err != nil {
		return catalog.User{}, err
	}
	hash, err := a.Hash(ctx, nextPassword)
	if err != nil {
		return catalog.User{}, err
	}
	if err := a.checkUnchanged(ctx, u.Name, currentHash); err != nil {
		return catalog.User{}, err
	}
	change.PasswordHash, change.MustChange = &hash, new(false)
	// The login that made the request stays valid, but an API token ends with the old password.
	if !IsAPIToken(accessToken) {
		change.KeepToken = TokenHash(accessToken)
	}
	u, err = a.cat.UpdateUser(ctx, u.ID, change)
	if err != nil {
		return catalog.User{}, fmt.Errorf("set password: %w", err)
	}
	return u, nil
}

// Reissue issues the tokens of a new login without checking credentials. The caller must have
// authenticated u in the same request.
func (a *Auth) Reissue(ctx context.Context, u catalog.User) (TokenPair, error) {
	return a.issue(ctx, u)
}

// issue creates and stores a login.
func (a *Auth) issue(ctx context.Context, u catalog.User) (TokenPair, error) {
	pair, hashed := a.newTokenPair()
	pair.User, hashed.UserID = u, u.ID
	if err := a.cat.Issue(ctx, hashed); err != nil {
		return TokenPair{}, fmt.Errorf("save session: %w", err)
	}
	return pair, nil
}

// newTokenPair generates new tokens, and the hashed form that the catalog stores.
func (a *Auth) newTokenPair() (TokenPair, catalog.NewToken) {
	p := TokenPair{Access: newToken(), Refresh: newToken(), AccessTTL: a.cfg.AccessTTL, RefreshTTL: a.cfg.RefreshTTL}
	access, _ := digestOf(p.Access)
	refresh, _ := digestOf(p.Refresh)
	now := a.now()
	return p, catalog.NewToken{
		AccessHash: access.String(), RefreshHash: refresh.String(),
		AccessExpires: now.Add(p.AccessTTL), RefreshExpires: now.Add(p.RefreshTTL),
	}
}

// Throttle applies the rate limits of a login to a password that is not in the catalog, such as one
// from a backup. It returns the result of check, or *ThrottledError without calling it.
func (a *Auth) Throttle(clientAddr netip.Addr, check func() (correct bool, err error)) (bool, error) {
	// The user is unknown, so all such attempts share the empty name.
	attempt, wait := a.logins.begin("", clientAddr, a.now())
	if wait > 0 {
		return false, &ThrottledError{wait}
	}
	// An error counts as a failure, because check may have ruled out some passwords before it.
	correct, err := check()
	if correct {
		attempt.succeeded()
	}
	return correct, err
}
