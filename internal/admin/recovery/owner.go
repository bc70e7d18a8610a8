package recovery

import (
	"cmp"
	"context"
	"errors"
	"net/http"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strconv"

	"shoal/cluster/backup"
	"shoal/cluster/fsm"
	"shoal/cluster/members"
	"shoal/cluster/state"
	"shoal/internal/admin/recovery/restrictions"
	"shoal/internal/api"
	"shoal/internal/catalog"
	"shoal/internal/catalog/auth"
	"shoal/internal/catalog/grants"
	"shoal/internal/catalog/siteconfig"
)

// A node without a usable database cannot check a login. So a person proves that they own it with
// an administrator's password from the newest stored backup. The backup may be outdated, so the
// stored "lists of restrictions" are read too. They name the "grants" (passwords, accounts, roles)
// that have been revoked, each by a fingerprint.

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
	backups, listErr := s.list(ctx)
	hasNoEarlierData := listErr == nil && len(backups) == 0 && len(recordings) == 0 && diskErr == nil
	if hasNoEarlierData {
		return nil
	}
	// All visitors share one limit, because anyone on the local network can change address.
	correct, err := a.Throttle(netip.IPv4Unspecified(), func() (bool, error) { return s.isAdminPassword(ctx, a, password) })
	// The backup with the right password may be on the unavailable disk, so report the disk first.
	if !correct && diskErr != nil {
		return api.CodeErrorf(http.StatusForbidden, "disk_required",
			"The recordings disk is missing or has failed. "+
				"Connect it and try again, or set admin_password in the setup file and restart the board.")
	}
	if err == nil && !correct {
		return api.CodeErrorf(http.StatusForbidden, "previous_password_required",
			"This board has data from an earlier installation. "+
				"Enter that installation's administrator password, or set admin_password in the setup file.")
	}
	return err
}

// isAdminPassword reports whether an administrator has the password in the newest intact backup.
// Older backups do not count, because they hold replaced passwords and former administrators. Nor does
// what a list of restrictions has revoked since.
func (s *Store) isAdminPassword(ctx context.Context, a *auth.Auth, password string) (bool, error) {
	select {
	case s.inspecting <- struct{}{}:
		defer func() { <-s.inspecting }()
	case <-ctx.Done():
		return false, ctx.Err()
	}
	ctx = context.WithoutCancel(ctx) // on a slow SD card, unpacking can outlast the request's deadline
	all, listErr := s.list(ctx)
	for _, e := range all {
		found, err := s.cachedOwners(ctx, e)
		if err != nil {
			return false, s.unreadableError(err)
		}
		if found == nil {
			continue // the backup is damaged, so try the next older one
		}
		hashes, err := s.currentHashes(ctx, found, e.location)
		if err != nil {
			return false, s.unreadableError(err)
		}
		return a.Verify(ctx, password, hashes...)
	}
	if listErr != nil {
		return false, s.unreadableError(listErr)
	}
	return false, nil
}

// cachedOwners returns a backup's administrators, or nil if the backup is damaged. It caches both
// results, because unpacking a backup is slow. The caller must hold s.inspecting.
func (s *Store) cachedOwners(ctx context.Context, e entry) (*owners, error) {
	if found, known := s.owners[e.id()]; known {
		return found, nil
	}
	found, err := s.readOwners(ctx, e)
	isDamaged := errors.Is(err, backup.ErrDamaged) || errors.Is(err, backup.ErrNotBackup) || errors.Is(err, fsm.ErrDamaged)
	if isDamaged {
		s.log.Warn("ignoring damaged backup", "name", e.name(), "error", err)
	} else if err != nil {
		return nil, err
	}
	s.owners[e.id()] = found
	return found, nil
}

// unreadableError logs the cause, and returns an error that is safe to show to anyone.
func (s *Store) unreadableError(cause error) error {
	s.log.Error("failed to read the stored backups", "error", cause)
	return api.CodeErrorf(http.StatusServiceUnavailable, "backups_unreadable",
		"The stored backups cannot be read. Check the recordings disk, the bucket and the free space, and that Shoal is up to date.")
}

// owners describes the administrators of a backup.
type owners struct {
	grants   map[string][]string // by password hash: the fingerprints of the grants that its login needs
	lineage  lineage             // records which lists of restrictions the backup includes
	position Position            // the point in the site's history at which the backup was made
}

// readOwners restores a backup's database into a temporary directory to read it.
func (s *Store) readOwners(ctx context.Context, e entry) (*owners, error) {
	r, err := e.location.open(ctx, e)
	if err != nil {
		return nil, err
	}
	defer r.Close()
	found := &owners{grants: map[string][]string{}}
	t := s.target
	// Restore only the database, and read it through the Adopt hook.
	t.Data, t.Recordings, t.Pictures = filepath.Join(t.Data, inspectionDir), "", ""
	t.Adopt = func(ctx context.Context, p state.Proposer, r state.Reader, _ []members.Node) error {
		return found.read(ctx, p, r)
	}
	if err := os.RemoveAll(t.Data); err != nil {
		return nil, err
	}
	defer os.RemoveAll(t.Data)
	restored, err := backup.Restore(ctx, r, t)
	if err != nil {
		return nil, err
	}
	found.position = Position{Generation: restored.Header.Generation, Index: restored.Index}
	return found, nil
}

// read fills in the lineage and the administrators' grants from a backup's unpacked database.
func (o *owners) read(ctx context.Context, p state.Proposer, r state.Reader) error {
	stored, err := siteconfig.Get[lineage](ctx, siteconfig.New(p, r), lineageSetting)
	if err != nil {
		return err
	}
	o.lineage = *cmp.Or(stored, &lineage{})
	key, err := state.Get(ctx, r, func(q state.Querier) (grants.SiteKey, error) { return grants.ReadSiteKey(ctx, q) })
	if err != nil {
		return err
	}
	admins, err := readAdmins(ctx, catalog.New(p, r))
	for _, a := range admins {
		id := strconv.FormatInt(a.id, 10)
		// The login depends on three grants: the password, the account and the role. The last
		// argument tells each from a later grant to the same username.
		const noItem = ""
		o.grants[a.hash] = []string{
			key.Fingerprint("password", a.name, noItem, a.hash),
			key.Fingerprint("user", a.name, noItem, id),
			key.Fingerprint("administrator", a.name, noItem, id),
		}
	}
	return err
}

// currentHashes returns the password hashes of a backup's administrators, without those whose login
// a later list of restrictions has revoked. It reads the lists in all locations, but fails only if
// it cannot read source, the location that holds the backup.
func (s *Store) currentHashes(ctx context.Context, o *owners, source location) (hashes []string, err error) {
	revoked := map[string]bool{}
	for _, l := range s.locations {
		if err := s.addRevoked(ctx, l, o, revoked); err != nil && l.String() == source.String() {
			return nil, err
		}
	}
	for hash, fingerprints := range o.grants {
		if !slices.ContainsFunc(fingerprints, func(f string) bool { return revoked[f] }) {
			hashes = append(hashes, hash)
		}
	}
	return hashes, nil
}

// addRevoked adds the fingerprints that a location's lists revoke to revoked. It skips the lists
// that the backup already includes: those that were applied to its state, or written before it.
func (s *Store) addRevoked(ctx context.Context, l location, o *owners, revoked map[string]bool) error {
	lists, err := s.listIn(ctx, l, restrictionsSuffix)
	for _, e := range lists {
		if o.lineage.hasApplied(e) || o.lineage.precedes(e, o.position) {
			continue
		}
		content, readErr := readAll(ctx, e)
		err = cmp.Or(err, readErr)
		// A damaged list counts as far as it can be read.
		_ = restrictions.Read(content, func(r restrictions.Restriction) {
			if r.Kind == restrictions.Revoked {
				revoked[r.Fingerprint] = true
			}
		})
	}
	return err
}
