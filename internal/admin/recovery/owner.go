package recovery

import (
	"context"
	"errors"
	"net/http"
	"net/netip"
	"os"
	"path/filepath"

	"shoal/cluster/backup"
	"shoal/cluster/fsm"
	"shoal/cluster/members"
	"shoal/cluster/state"
	"shoal/internal/api"
	"shoal/internal/catalog"
	"shoal/internal/catalog/auth"
)

// inspectionDir is the directory in the data directory in which a backup is unpacked to read it.
const inspectionDir = "restore-inspecting"

// MediaStore is the read-only part of a blob.Store that CheckClaim needs.
type MediaStore interface {
	Err() error
	Sessions() ([]string, error)
}

// CheckClaim decides whether the first visitor of a new appliance may become its administrator with
// the given password. If an earlier installation has left backups or recordings, the visitor would
// gain access to them, so the password must be one of that installation's administrators. An
// unavailable recordings disk may hold such data.
func (s *Store) CheckClaim(ctx context.Context, a *auth.Auth, password string, media MediaStore) error {
	diskErr := media.Err() // first, because the disk can be mounted at any moment
	recordings, err := media.Sessions()
	diskErr = errors.Join(diskErr, err)
	if all, err := s.list(ctx); err == nil && len(all) == 0 && len(recordings) == 0 && diskErr == nil {
		return nil
	}
	// All visitors share one limit, because anyone on the local network can change address.
	correct, err := a.Throttle(netip.IPv4Unspecified(), func() (bool, error) { return s.isAdminPassword(ctx, a, password) })
	if !correct && diskErr != nil {
		return api.CodeErrorf(http.StatusForbidden, "disk_required",
			"The recordings disk is missing or has failed. Connect it and try again, or set admin_password in the setup file and restart the board.")
	}
	if err == nil && !correct {
		return api.CodeErrorf(http.StatusForbidden, "previous_password_required",
			"This board has data from an earlier installation. Enter that installation's administrator password, or set admin_password in the setup file.")
	}
	return err
}

// isAdminPassword reports whether an administrator has the password in the newest intact backup.
// Older backups do not count, because they hold replaced passwords and former administrators.
func (s *Store) isAdminPassword(ctx context.Context, a *auth.Auth, password string) (bool, error) {
	select {
	case s.inspecting <- struct{}{}:
		defer func() { <-s.inspecting }()
	case <-ctx.Done():
		return false, ctx.Err()
	}
	ctx = context.WithoutCancel(ctx) // on a slow card, unpacking can outlast the request's deadline
	all, listErr := s.list(ctx)
	for _, e := range all {
		hashes, known := s.hashes[e.id()]
		if !known {
			var err error
			hashes, err = s.readAdminHashes(ctx, e)
			if errors.Is(err, backup.ErrDamaged) || errors.Is(err, backup.ErrNotBackup) || errors.Is(err, fsm.ErrDamaged) {
				s.log.Warn("ignoring damaged backup", "name", e.name(), "error", err)
			} else if err != nil {
				return false, s.unreadableError(err)
			}
			s.hashes[e.id()] = hashes
		}
		if hashes != nil {
			return a.Verify(ctx, password, hashes...)
		}
	}
	if listErr != nil {
		return false, s.unreadableError(listErr)
	}
	return false, nil
}

// unreadableError logs the cause, and returns an error that is safe to show to anyone.
func (s *Store) unreadableError(cause error) error {
	s.log.Error("failed to read the stored backups", "error", cause)
	return api.CodeErrorf(http.StatusServiceUnavailable, "backups_unreadable",
		"The stored backups cannot be read. Check the recordings disk, the bucket and the free space, and that Shoal is up to date.")
}

// readAdminHashes restores a backup's database into a temporary directory, and returns the password
// hashes of the administrators who are not blocked.
func (s *Store) readAdminHashes(ctx context.Context, e entry) (hashes []string, err error) {
	r, err := e.location.open(ctx, e)
	if err != nil {
		return nil, err
	}
	defer r.Close()
	t := s.target
	t.Data, t.Recordings, t.Pictures = filepath.Join(t.Data, inspectionDir), "", ""
	t.Adopt = func(ctx context.Context, p state.Proposer, r state.Reader, _ []members.Node) (err error) {
		hashes, err = adminHashes(ctx, catalog.New(p, r))
		return err
	}
	if err := os.RemoveAll(t.Data); err != nil {
		return nil, err
	}
	defer os.RemoveAll(t.Data)
	if _, err := backup.Restore(ctx, r, t); err != nil {
		return nil, err
	}
	return hashes, nil
}

func adminHashes(ctx context.Context, c *catalog.Catalog) ([]string, error) {
	// Administrators have the lowest role number.
	users, _, err := c.Users(ctx, catalog.UserFilter{Blocked: new(false), Sort: "role", Count: 100})
	hashes := []string{}
	for _, u := range users {
		if u.Role == catalog.Admin {
			_, hash, err := c.UserByName(ctx, u.Name)
			if err != nil {
				return nil, err
			}
			hashes = append(hashes, hash)
		}
	}
	return hashes, err
}
