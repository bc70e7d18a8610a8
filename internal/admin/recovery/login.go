package recovery

import (
	"context"
	"errors"
	"net/http"
	"net/url"
	"slices"

	"shoal/cluster/state"
	"shoal/internal/api"
	"shoal/internal/catalog"
	"shoal/internal/catalog/auth"
	"shoal/internal/catalog/siteconfig"
)

// passwordHeader carries root's new password, percent-encoded, because the body is the backup.
const passwordHeader = "X-Shoal-Root-Password"

const loginSetting = "restore-login"

// LoginDeclaration declares the setting that holds a restore's Login.
var LoginDeclaration = siteconfig.PublishesNothing(loginSetting)

// Login is the password with which the person who restores a backup can log in as root. The backup's
// passwords may not work, because a restore disables those that were replaced later.
type Login struct {
	Hash      string `json:"hash"`
	Temporary bool   `json:"temporary,omitempty"` // it must be changed at the next login
	// IsFallback means that root gets the password only if no administrator can log in.
	IsFallback bool `json:"isFallback,omitempty"`
}

type loginKey struct{}

// WithLogin returns the context for a restore that gives root a password.
func WithLogin(ctx context.Context, l Login) context.Context {
	return context.WithValue(ctx, loginKey{}, l)
}

// SaveLogin stores the context's Login in a restored state, for keepingLogin. Unless the Login is a
// fallback, it also sets root's password now. If the context has no Login, it deletes the one that
// an earlier restore may have left in the backup.
func SaveLogin(ctx context.Context, p state.Proposer, r state.Reader) error {
	settings := siteconfig.New(p, r)
	l, ok := ctx.Value(loginKey{}).(Login)
	if !ok {
		return settings.Delete(ctx, loginSetting) // that of an earlier restore
	}
	if !l.IsFallback {
		if err := auth.ResetRoot(ctx, catalog.New(p, r), l.Hash, l.Temporary); err != nil {
			return err
		}
	}
	return settings.Set(ctx, loginSetting, l)
}

// keepingLogin calls revoke, which applies a list of restrictions and may thereby disable
// passwords. It then makes sure that the person who has restored the state can still log in.
func (s Source) keepingLogin(ctx context.Context, revoke func() error) error {
	l, err := siteconfig.Get[Login](ctx, s.State.SiteConfig, loginSetting)
	if err != nil {
		return err
	}
	if l == nil {
		return revoke()
	}
	before, err := readAdmins(ctx, s.State.Catalog)
	if err != nil {
		return err
	}
	revokeErr := revoke()
	after, err := readAdmins(ctx, s.State.Catalog)
	if err != nil {
		return err
	}
	hasPassword := func(a admin) bool { return a.hash == l.Hash }
	lostChosenLogin := !l.IsFallback && slices.ContainsFunc(before, hasPassword) && !slices.ContainsFunc(after, hasPassword)
	// Give root the password if revoke has disabled the one that the person chose, or has left no
	// administrator who can log in.
	if lostChosenLogin || len(after) == 0 {
		err = auth.ResetRoot(ctx, s.State.Catalog, l.Hash, l.Temporary)
	}
	return errors.Join(revokeErr, err)
}

// admin is an administrator who can log in.
type admin struct {
	id         int64
	name, hash string
}

func readAdmins(ctx context.Context, c *catalog.Catalog) (admins []admin, err error) {
	// Administrators have the lowest role number, so sorting by role lists them first.
	users, _, err := c.Users(ctx, catalog.UserFilter{Blocked: new(false), Sort: "role", Count: 100})
	for _, u := range users {
		if u.Role != catalog.Admin {
			break
		}
		_, hash, err := c.UserByName(ctx, u.Name)
		if err != nil {
			return nil, err
		}
		// Skip an administrator who has no usable password, such as one that a restore has
		// disabled.
		if auth.IsHash(hash) {
			admins = append(admins, admin{id: u.ID, name: u.Name, hash: hash})
		}
	}
	return admins, err
}

// acceptingPassword lets the routes that restore a backup set root's password. The ownHash function
// returns the hash of the password with which the caller has proved ownership of this node.
func acceptingPassword(a *auth.Auth, ownHash func(*api.Call) (string, error), ops []api.Operation) []api.Operation {
	for i, op := range ops {
		if op.Method == http.MethodGet {
			continue
		}
		ops[i].Summary += " The header " + passwordHeader + " can give root a new password, percent-encoded."
		ops[i].Run = func(c *api.Call) error {
			login, err := loginOf(c, a, ownHash)
			if err != nil {
				return err
			}
			c.Request = c.Request.WithContext(WithLogin(c.Request.Context(), login))
			return op.Run(c)
		}
	}
	return ops
}

// loginOf returns the Login for a restore request. With passwordHeader, root gets that password.
// Without it, the caller's own password becomes a temporary fallback for root.
func loginOf(c *api.Call, a *auth.Auth, ownHash func(*api.Call) (string, error)) (Login, error) {
	encoded := c.Request.Header.Get(passwordHeader)
	if encoded == "" {
		hash, err := ownHash(c)
		return Login{Hash: hash, Temporary: true, IsFallback: true}, err
	}
	if err := c.RequireLogin("set a password"); err != nil {
		return Login{}, err
	}
	password, err := url.PathUnescape(encoded)
	if err != nil {
		return Login{}, api.Invalid("password", "must have 6 to 255 characters")
	}
	if auth.CheckPassword(password) != nil {
		return Login{}, api.Invalid("password", "must have 6 to 255 characters")
	}
	hash, err := a.Hash(c.Context(), password)
	return Login{Hash: hash}, err
}
