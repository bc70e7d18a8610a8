package backup

import (
	"context"
	"errors"
	"io"
	"net/http"
	"sync/atomic"
	"syscall"

	"shoal/cluster/fsm"
	"shoal/internal/api"
)

const apiPath = "/backup"

// IsUpload reports whether a request uploads a backup. The body of such a request has no size
// limit.
func IsUpload(r *http.Request) bool {
	return r.Method == http.MethodPut && r.URL.Path == "/api/v1/shoal"+apiPath
}

// Routes lets administrators download a backup and restore a backup on a new node.
type Routes struct {
	// Write writes a backup of the running node.
	Write func(ctx context.Context, to io.Writer, recordings bool) error
	// WriteState, if set, writes a backup without any recordings. Unlike Write, it also leaves out
	// uploaded audio ("music").
	WriteState func(ctx context.Context, to io.Writer) error
	Target     Target
	// IsNew reports whether the node is unused, so that a restore would destroy no data.
	IsNew func(context.Context) (bool, error)
	// Restart restarts the node. During startup, the node must call Complete before it opens its
	// state.
	Restart func()

	restoring atomic.Bool
}

type downloadQuery struct {
	Recordings *bool `json:"recordings" doc:"Include the files of all recordings. True if omitted, unless noMusic is set."`
	NoMusic    bool  `json:"noMusic" doc:"Leave out uploaded audio too, unless recordings is true."`
	Check      bool  `json:"check" doc:"Only check that the backup can begin, and respond with 204."`
}

// Operations implements api.Routes.
func (r *Routes) Operations() []api.Operation {
	return []api.Operation{{
		ID: "downloadBackup", Method: http.MethodGet, Path: apiPath, Access: api.Admin, Run: r.download,
		Status: http.StatusOK, AltStatus: http.StatusNoContent,
		Query: api.TypeOf[downloadQuery](), Reply: api.TypeOf[api.Raw](), ReplyType: api.TypeBinary,
		Summary: "Download a backup. It contains all keys and password hashes.",
	}, {
		ID: "restoreBackup", Method: http.MethodPut, Path: apiPath, Access: api.Admin, Status: http.StatusNoContent, Run: r.restore,
		Body: api.TypeOf[api.FileBody](), BodyTypes: []string{api.TypeBinary},
		Summary: "Restore a backup on a node that is not set up yet, and restart the node.",
	}}
}

func (r *Routes) download(c *api.Call) error {
	var q downloadQuery
	if err := c.ReadQuery(&q); err != nil {
		return err
	}
	if !q.Check {
		// A backup matters most when the disk is full or quorum is lost, so it proceeds even if the
		// audit entry cannot be written.
		c.Audit("backup", "")
		if err := c.WriteAudit(); err != nil {
			c.Server.Log.WarnContext(c.Context(), "failed to record a backup in the audit log", "error", err)
		}
	}
	w := &downloadWriter{call: c, checkOnly: q.Check}
	switch err := r.write(c.Context(), w, q); {
	case err == nil:
		return nil
	case errors.Is(err, errChecked):
		c.Writer.Header().Set("Cache-Control", "no-store")
		c.Writer.WriteHeader(http.StatusNoContent)
		return nil
	// The backup failed after the response began, so no error status can be sent any more.
	case w.started:
		if c.Context().Err() == nil {
			c.Server.Log.ErrorContext(c.Context(), "failed to send backup", "error", err)
		}
		panic(http.ErrAbortHandler) // so that the browser does not keep a truncated file
	case errors.Is(err, fsm.ErrDamaged):
		return api.CodeErrorf(http.StatusServiceUnavailable, "database_damaged", "The backup could not be made: %v", err)
	default:
		return api.CodeErrorf(http.StatusServiceUnavailable, "backup_failed", "The backup could not be made: %v", err)
	}
}

func (r *Routes) write(ctx context.Context, w io.Writer, q downloadQuery) error {
	withRecordings := !q.NoMusic
	if q.Recordings != nil {
		withRecordings = *q.Recordings
	}
	if q.NoMusic && !withRecordings && r.WriteState != nil {
		return r.WriteState(ctx, w)
	}
	return r.Write(ctx, w, withRecordings)
}

// downloadWriter is the io.Writer for a backup download. It sends the headers at the first write,
// so that an earlier error can still be sent as an error response.
type downloadWriter struct {
	call      *api.Call
	checkOnly bool // only test that the backup begins: the first write fails with errChecked
	started   bool
}

// errChecked stops a check-only download at its first write. It means that the check succeeded.
var errChecked = errors.New("backup can begin")

func (a *downloadWriter) Write(p []byte) (int, error) {
	if a.checkOnly {
		return 0, errChecked
	}
	if !a.started {
		a.started = true
		h := a.call.Writer.Header()
		h.Set("Content-Type", api.TypeBinary)
		h.Set("Cache-Control", "private, no-store")
		h.Set("Content-Disposition", `attachment; filename="shoal-`+a.call.Now.UTC().Format("2006-01-02")+`.backup"`)
		a.call.Server.Log.InfoContext(a.call.Context(), "sending backup", "user", a.call.User.Name)
	}
	return a.call.Writer.Write(p)
}

func (r *Routes) restore(c *api.Call) error {
	if err := r.Restore(c.Context(), c.Request.Body); err != nil {
		// Read and discard the rest of the upload. Otherwise the user would not see the error, because
		// browsers read the response only after sending the whole body.
		_, _ = io.Copy(io.Discard, c.Request.Body)
		return err
	}
	return c.Respond(api.None{}) // no audit entry, because the restore replaces the audit log
}

// Restore unpacks a backup and restarts the node, which completes the restore. Its errors are
// suitable for an API response.
func (r *Routes) Restore(ctx context.Context, in io.Reader) error {
	if !r.restoring.CompareAndSwap(false, true) {
		return api.CodeErrorf(http.StatusConflict, api.CodeServerBusy, "Another backup is being restored.")
	}
	// Ignore cancellation, because checking the database can outlast the request's read deadline.
	// If the client disconnects, reading the body still fails.
	ctx = context.WithoutCancel(ctx)
	requireNew := func() error {
		isNew, err := r.IsNew(ctx)
		if err == nil && !isNew {
			err = api.CodeErrorf(http.StatusConflict, "restore_not_new",
				"A backup can be restored only on a new node without videos, users or a cluster.")
		}
		return err
	}
	err := requireNew()
	if err == nil {
		// Prepare calls requireNew again at its end, in case the node was set up during the upload.
		err = Prepare(ctx, in, r.Target, requireNew)
	}
	if err != nil {
		r.restoring.Store(false)
		return restoreError(err)
	}
	r.Restart()
	return nil
}

// restoreError converts an error of Prepare to an API error.
func restoreError(err error) error {
	switch {
	case errors.Is(err, ErrNotBackup), errors.Is(err, ErrDamaged), errors.Is(err, fsm.ErrDamaged):
		return api.CodeErrorf(http.StatusUnprocessableEntity, "backup_invalid", "The file cannot be restored: %v", err)
	case errors.Is(err, ErrTooNew), errors.Is(err, fsm.ErrTooNew):
		return api.CodeErrorf(http.StatusUnprocessableEntity, "backup_too_new", "The file cannot be restored: %v", err)
	case errors.Is(err, syscall.ENOSPC):
		return api.Errorf(http.StatusInsufficientStorage, "The backup does not fit on this node's disk.")
	}
	return err
}
