package recovery

import (
	"context"
	"errors"
	"net/http"
	"slices"
	"time"

	"shoal/cluster/backup"
	"shoal/internal/api"
	"shoal/internal/catalog/auth"
)

// Routes serves the backup API. It combines the routes of Files, which download a backup and
// restore an uploaded one, with routes that list and restore the automatic backups in Store. Either
// kind of restore can also set root's password.
type Routes struct {
	Store *Store
	Files *backup.Routes
	Auth  *auth.Auth
}

type storedBackup struct {
	ID        string    `json:"id"`
	CreatedAt time.Time `json:"createdAt" doc:"By the node's clock, which may have been wrong."`
	Size      int64     `json:"size" doc:"In bytes."`
	InBucket  bool      `json:"inBucket" doc:"The backup is in the S3 bucket instead of on the recordings disk."`
}

type backupList struct {
	Backups    []storedBackup `json:"backups" doc:"Newest first."`
	Incomplete bool           `json:"incomplete" doc:"The recordings disk or the bucket could not be read."`
}

// Operations implements api.Routes.
func (r Routes) Operations() []api.Operation {
	return r.operations(func(c *api.Call) (string, error) {
		_, hash, err := c.Server.Catalog.UserByName(c.Context(), c.User.Name)
		return hash, err
	})
}

// operations returns the routes. ownHash returns the hash of the caller's password on this node,
// which root gets if no administrator of the restored state can log in.
func (r Routes) operations(ownHash func(*api.Call) (string, error)) []api.Operation {
	stored := []api.Operation{
		api.Handle(api.Operation{
			ID: "listStoredBackups", Method: http.MethodGet, Path: "/backups", Access: api.Admin,
			Summary: "List the backups on this node's recordings disk and in the bucket.",
		}, r.list),
		{
			ID: "restoreStoredBackup", Method: http.MethodPost, Path: "/backups/{name}/restore", Access: api.Admin,
			Status: http.StatusNoContent, Run: r.restore,
			Summary: "Restore a stored backup on a node that is not set up yet, and restart the node.",
		},
	}
	return acceptingPassword(r.Auth, ownHash, append(r.Files.Operations(), stored...))
}

func (r Routes) list(c *api.Call, _, _ *api.None) (backupList, error) {
	all, err := r.Store.list(c.Context())
	if err != nil {
		r.Store.log.Warn("failed to list the stored backups", "error", err)
	}
	reply := backupList{Backups: []storedBackup{}, Incomplete: err != nil}
	for _, e := range all {
		_, inBucket := e.location.(bucketLocation)
		reply.Backups = append(reply.Backups, storedBackup{
			ID:        e.id(),
			CreatedAt: e.made,
			Size:      e.size,
			InBucket:  inBucket,
		})
	}
	return reply, nil
}

func (r Routes) restore(c *api.Call) error {
	ctx := context.WithoutCancel(c.Context()) // a restore can outlast the request's deadline
	// If the disk or the bucket fails, list still returns the other's backups. So its error matters
	// only if the backup is not among those.
	all, err := r.Store.list(ctx)
	i := slices.IndexFunc(all, func(e entry) bool { return e.id() == c.Request.PathValue("name") })
	if i < 0 && err != nil {
		return r.Store.unreadableError(err)
	} else if i < 0 {
		return api.Errorf(http.StatusNotFound, "Backup not found.")
	}
	in, err := all[i].location.open(ctx, all[i])
	if err != nil {
		return r.Store.unreadableError(err)
	}
	defer in.Close()
	if err := r.Files.Restore(ctx, in); err != nil {
		return err
	}
	return c.Respond(api.None{}) // no audit entry, because the restore replaces the audit log
}

// Operations implements api.Routes.
func (s *Scheduler) Operations() []api.Operation {
	return []api.Operation{{
		ID: "createStoredBackup", Method: http.MethodPost, Path: "/backups", Access: api.Admin, Status: http.StatusNoContent,
		Summary: "Back up to this node's recordings disk and the bucket now, unless nothing has changed.",
		Run: func(c *api.Call) error {
			const force = true // even if no backup is due
			if err := s.backUp(context.WithoutCancel(c.Context()), force); err != nil {
				status := http.StatusServiceUnavailable
				if errors.Is(err, errNew) {
					status = http.StatusConflict
				}
				return api.CodeErrorf(status, "backup_not_saved", "The backup could not be saved: %v", err)
			}
			return c.Respond(api.None{}) // no audit entry, which would make the backup out of date
		},
	}}
}
