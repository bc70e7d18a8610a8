// Package removed is the API of a node that was removed from its cluster. It lets an administrator
// join the node to that cluster again, and refuses everything else.
package removed

import (
	"context"
	"crypto/rand"
	"crypto/subtle"
	"errors"
	"log/slog"
	"net/http"
	"slices"

	"shoal/cluster/admin"
	"shoal/internal/api"
	"shoal/internal/catalog"
	"shoal/internal/catalog/auth"
	"shoal/internal/network/httpd"
)

// ErrRefused is the reply to any other request.
var ErrRefused = errors.New("this node was removed from its cluster and serves nothing; switch it off, or join it again")

// cookieName names the cookie that replaces a login, which the node could not store.
const cookieName = "shoal_rejoin"

// Options configures the API.
type Options struct {
	// Service needs only Agent, Catalog, Auth and Restart.
	Service *admin.Service
	Log     *slog.Logger
}

type routes struct {
	*admin.Service
	token string // given to those who know an administrator's password
}

// NewHandler returns the API.
func NewHandler(o Options) (http.Handler, error) {
	server, err := api.New(api.Options{Log: o.Log})
	if err != nil {
		return nil, err
	}
	server.Mount(routes{Service: o.Service, token: rand.Text()})
	return httpd.HandlerFunc(func(w http.ResponseWriter, r *http.Request) error {
		if server.Pattern(r) == "/" { // no route matches
			return &httpd.Error{Status: http.StatusServiceUnavailable, Message: ErrRefused.Error()}
		}
		server.ServeHTTP(w, r)
		return nil
	}), nil
}

// Operations implements api.Routes.
func (r routes) Operations() []api.Operation {
	unlock := api.Operation{ID: "unlockRejoin", Method: http.MethodPost, Path: "/cluster/unlock", SkipAuth: true, Cache: "no-store"}
	all := []api.Operation{api.Handle(unlock, r.unlock)}
	for _, op := range (admin.JoinRoutes{Service: r.Service}).OwnOperations() {
		if op.Access == api.Admin {
			op = r.requireUnlock(op)
		}
		all = append(all, op)
	}
	return all
}

func (r routes) requireUnlock(op api.Operation) api.Operation {
	run := op.Run
	op.Access, op.SkipAuth, op.Cache = api.Anyone, true, "private, no-store"
	op.Run = func(c *api.Call) error {
		hasToken := func(cookie *http.Cookie) bool {
			return subtle.ConstantTimeCompare([]byte(cookie.Value), []byte(r.token)) == 1
		}
		if !slices.ContainsFunc(c.Request.CookiesNamed(cookieName), hasToken) {
			return api.CodeErrorf(http.StatusForbidden, "recovery_locked", "Reload the page and enter the password.")
		}
		return run(c)
	}
	return op
}

type unlockRequest struct {
	Password string `json:"password"`
}

// unlock accepts a password from the node's outdated copy of the accounts. That is enough, because
// joining also needs the approval of a current administrator.
func (r routes) unlock(c *api.Call, _ *api.None, b *unlockRequest) (api.None, error) {
	hashes, err := r.adminHashes(c.Context())
	if err != nil {
		return api.None{}, err
	}
	verify := func() (bool, error) { return r.Auth.Verify(c.Context(), b.Password, hashes...) }
	isCorrect, err := r.Auth.Throttle(api.RemoteAddr(c.Request), verify)
	if err != nil {
		return api.None{}, err
	}
	if !isCorrect {
		return api.None{}, api.CodeErrorf(http.StatusForbidden, "recovery_denied", "The password is incorrect.")
	}
	cookie := &http.Cookie{Name: cookieName, Value: r.token, Path: "/api/", HttpOnly: true, SameSite: http.SameSiteStrictMode}
	http.SetCookie(c.Writer, cookie)
	return api.None{}, nil
}

func (r routes) adminHashes(ctx context.Context) (hashes []string, err error) {
	// Administrators have the lowest role number, so sorting by role lists them first.
	users, _, err := r.Catalog.Users(ctx, catalog.UserFilter{Blocked: new(false), Sort: "role", Count: 100})
	if err != nil {
		return nil, err
	}
	for _, u := range users {
		if u.Role != catalog.Admin {
			break
		}
		_, hash, err := r.Catalog.UserByName(ctx, u.Name)
		if err != nil {
			return nil, err
		}
		if auth.IsHash(hash) {
			hashes = append(hashes, hash)
		}
	}
	return hashes, nil
}
