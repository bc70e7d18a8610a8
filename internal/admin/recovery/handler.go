package recovery

import (
	"context"
	"crypto/rand"
	"crypto/sha256"
	"crypto/subtle"
	"errors"
	"io/fs"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"time"

	"shoal/cluster/backup"
	"shoal/internal/api"
	"shoal/internal/catalog/auth"
	"shoal/internal/network/httpd"
	"shoal/internal/sys/atomicfile"
	"shoal/internal/sys/damage"
)

// helperTimeout bounds a call of Options.SetupPassword.
const helperTimeout = 5 * time.Second

// Options configures the API of the recovery page.
type Options struct {
	Cause *damage.Error
	Store *Store
	Auth  *auth.Auth // verifies and throttles passwords; it needs no catalog
	// Code is a secret that the machine's operator can enter instead of a password.
	Code string
	// SetupPassword returns admin_password from the setup file, or "". It is nil except on an
	// appliance.
	SetupPassword func(context.Context) string
	BootID        string
	Restart       func()
}

type handler struct {
	Options
	token     string                 // given to those who have proved ownership
	proof     atomic.Pointer[string] // the password or code for which the token was last given
	replacing atomic.Bool            // a request is replacing the state, or has replaced it
}

type (
	statusReply struct {
		Part      string `json:"part"`
		File      string `json:"file"`
		Member    bool   `json:"member"`
		Appliance bool   `json:"appliance"`
		DiskFull  bool   `json:"diskFull"`
	}
	bootReply struct {
		ID string `json:"id"`
	}
	unlockRequest struct {
		Password string `json:"password"`
	}
	unlockReply struct {
		Token string `json:"token"`
	}
)

// NewHandler returns the API of a node whose state is damaged. It has the routes with which a new
// node restores a backup, but they require the token from /recovery/unlock instead of a login.
func NewHandler(o Options) (http.Handler, error) {
	server, err := api.New(api.Options{Log: o.Store.log})
	if err != nil {
		return nil, err
	}
	server.Mount(&handler{Options: o, token: rand.Text()})
	return httpd.HandlerFunc(func(w http.ResponseWriter, r *http.Request) error {
		// Only the catch-all pattern matches, so this route does not exist during recovery.
		if server.Pattern(r) == "/" {
			return &httpd.Error{
				Status:  http.StatusServiceUnavailable,
				Message: "the server's data is damaged; open its home page to recover it",
			}
		}
		server.ServeHTTP(w, r)
		return nil
	}), nil
}

// Operations implements api.Routes.
func (h *handler) Operations() []api.Operation {
	public := func(id, method, path string) api.Operation {
		return api.Operation{ID: id, Method: method, Path: path, SkipAuth: true, Cache: "no-store"}
	}
	ops := []api.Operation{
		api.Handle(public("getRecovery", http.MethodGet, "/recovery"), func(*api.Call, *api.None, *api.None) (statusReply, error) {
			return statusReply{
				Part:      string(h.Cause.Part),
				File:      filepath.Base(h.Cause.File),
				Member:    h.Cause.Member,
				Appliance: h.SetupPassword != nil,
				DiskFull:  h.Cause.DiskFull,
			}, nil
		}),
		api.Handle(public("getBoot", http.MethodGet, "/boot"), func(*api.Call, *api.None, *api.None) (bootReply, error) {
			return bootReply{h.BootID}, nil
		}),
		api.Handle(public("unlockRecovery", http.MethodPost, "/recovery/unlock"), h.unlock),
		h.ownerOnly(api.Handle(api.Operation{ID: "resetNode", Method: http.MethodPost, Path: "/recovery/reset"}, h.reset)),
	}
	// Only a new node may restore a backup, and a damaged node counts as one.
	alwaysNew := func(context.Context) (bool, error) { return true, nil }
	files := &backup.Routes{Target: h.Store.target, IsNew: alwaysNew, Restart: h.finishRestore}
	routes := Routes{Store: h.Store, Files: files, Auth: h.Auth}
	// If no administrator of the restored state can log in, root gets the password or code with
	// which the caller unlocked the page.
	ownHash := func(c *api.Call) (string, error) { return h.Auth.Hash(c.Context(), *h.proof.Load()) }
	for _, op := range routes.operations(ownHash) {
		// A damaged node has no state from which to write a backup.
		if op.ID != "downloadBackup" {
			ops = append(ops, h.ownerOnly(op))
		}
	}
	return ops
}

// ownerOnly makes an operation require the token. It allows only one change to succeed.
func (h *handler) ownerOnly(op api.Operation) api.Operation {
	run := op.Run
	// Turn off the usual login, which needs the damaged database. The token replaces it.
	op.Access, op.SkipAuth, op.Cache = api.Anyone, true, "private, no-store"
	op.Run = func(c *api.Call) error {
		if !matchesSecret(c.Request.Header.Get("Authorization"), "Bearer "+h.token) {
			return api.CodeErrorf(http.StatusForbidden, "recovery_locked", "Reload the recovery page and enter the password.")
		}
		if op.Method == http.MethodGet {
			return run(c)
		}
		if !h.replacing.CompareAndSwap(false, true) {
			return api.CodeErrorf(http.StatusConflict, api.CodeServerBusy, "The node is already being recovered.")
		}
		err := run(c)
		// After a failure, allow another attempt. After a success, the flag stays set until the
		// restart.
		h.replacing.Store(err == nil)
		return err
	}
	return op
}

// matchesSecret compares in constant time. An empty secret matches nothing.
func matchesSecret(given, secret string) bool {
	a, b := sha256.Sum256([]byte(given)), sha256.Sum256([]byte(secret))
	return secret != "" && subtle.ConstantTimeCompare(a[:], b[:]) == 1
}

// unlock exchanges a proof of ownership for the token.
func (h *handler) unlock(c *api.Call, _ *api.None, b *unlockRequest) (unlockReply, error) {
	// The code cannot be guessed, so it also works from an address that is throttled.
	if matchesSecret(strings.TrimSpace(b.Password), h.Code) {
		h.proof.Store(&h.Code)
		return unlockReply{h.token}, nil
	}
	correct, err := h.Auth.Throttle(api.RemoteAddr(c.Request), func() (bool, error) {
		ctx, cancel := context.WithTimeout(c.Context(), helperTimeout)
		defer cancel()
		if h.SetupPassword != nil && matchesSecret(b.Password, h.SetupPassword(ctx)) {
			return true, nil
		}
		return h.Store.isAdminPassword(c.Context(), h.Auth, b.Password)
	})
	if err != nil {
		return unlockReply{}, err
	}
	if !correct {
		return unlockReply{}, api.CodeErrorf(http.StatusForbidden, "recovery_denied",
			"The password is incorrect, or there is no backup to check it against.")
	}
	h.proof.Store(&b.Password)
	return unlockReply{h.token}, nil
}

// reset restarts the node without its state, so that it can be set up or join its cluster again.
func (h *handler) reset(*api.Call, *api.None, *api.None) (api.None, error) {
	err := h.setAside()
	if err == nil {
		// While this marker exists, a missing state counts as damage.
		err = os.RemoveAll(filepath.Join(h.Store.target.Data, "initialized"))
	}
	if err == nil {
		h.Restart()
	}
	return api.None{}, err
}

// finishRestore moves the damaged files aside and restarts the node. It runs once the restored
// state is safely on disk. If the damaged state were moved any earlier, a power cut would leave the
// node with neither state, and so without an owner.
func (h *handler) finishRestore() {
	if err := h.setAside(); err != nil {
		h.Store.log.Warn("failed to keep the damaged files", "error", err)
	}
	h.Restart()
}

// setAside moves the state, its thumbnails, and the damaged file with its spare copy into a new
// directory, so that the node starts without them. The files are kept and not deleted, because
// package holds later looks for its own file among them.
func (h *handler) setAside() error {
	t := h.Store.target
	kept, err := os.MkdirTemp(t.Data, damage.DamagedDirPrefix)
	if err != nil {
		return err
	}
	paths := []string{filepath.Join(t.Data, "cluster"), filepath.Join(t.Data, t.Pictures), h.Cause.File + damage.SpareSuffix, h.Cause.File}
	for _, path := range paths {
		if err := os.Rename(path, filepath.Join(kept, filepath.Base(path))); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
	}
	h.Store.log.Info("kept the damaged files", "directory", kept)
	return errors.Join(atomicfile.Sync(kept), atomicfile.Sync(t.Data))
}
