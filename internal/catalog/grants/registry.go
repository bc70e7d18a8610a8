package grants

import (
	"cmp"
	"context"
	"crypto/hmac"
	"crypto/sha256"
	"fmt"
	"log/slog"
	"slices"

	"shoal/cluster/state"
	"shoal/internal/catalog"
	"shoal/internal/catalog/siteconfig"
	"shoal/internal/catalog/streamconfig"
	"shoal/internal/media"
	"shoal/internal/sys/effect/precondition"
)

// Registry lists and revokes the grants of all kinds. It is safe for concurrent use.
type Registry struct {
	Kinds []*Kind // in the order of revocation

	Reader     state.Reader   // includes the changes that wait for quorum
	Proposer   state.Proposer // needs quorum
	Catalog    *catalog.Catalog
	Settings   *streamconfig.Store
	SiteConfig *siteconfig.Store
	Review     *Review // may be nil
	// Notify tells a stream's owner that someone's departure has ended grants of the stream. It may be nil.
	Notify func(context.Context, media.LiveID, Verdict)
	Log    *slog.Logger
}

// List returns the grants that work now, in the order of Kinds.
func (r *Registry) List(ctx context.Context) ([]Grant, error) {
	all, err := r.read(ctx, r.Kinds...)
	return slices.DeleteFunc(all, func(g Grant) bool { return !g.works() }), err
}

// Revoke ends the grant with an ID from List, and returns it. The error is catalog.ErrNotFound if the
// grant has been revoked or replaced since, and may wrap ErrKept.
func (r *Registry) Revoke(ctx context.Context, id string) (Grant, error) {
	all, err := r.List(ctx)
	if err != nil {
		return Grant{}, err
	}
	i := slices.IndexFunc(all, func(g Grant) bool { return g.ID == id })
	if i < 0 {
		return Grant{}, catalog.ErrNotFound
	}
	g := all[i]
	// Make the revocation fail if the grant is replaced before the command is applied.
	ctx, release := precondition.Require(ctx, g.checkCurrent)
	defer release()
	return g, g.Kind.Revoke(ctx, Revocation{Registry: r, Grant: g})
}

// checkCurrent is a precondition.Check that fails once the grant has been revoked or replaced.
func (g Grant) checkCurrent(ctx context.Context, q state.Querier) (rows []precondition.Rows, err error) {
	view := newView(q)
	all, err := list(ctx, view, []*Kind{g.Kind})
	if err != nil {
		return nil, err
	}
	if !slices.ContainsFunc(all, func(current Grant) bool { return current.ID == g.ID && current.works() }) {
		return nil, catalog.ErrNotFound
	}
	// The answer depends on the tables that the kind has just read.
	for table := range view.tables {
		rows = append(rows, precondition.Rows{Table: table})
	}
	return rows, nil
}

// read returns all stored grants of some kinds.
func (r *Registry) read(ctx context.Context, kinds ...*Kind) ([]Grant, error) {
	return state.Get(ctx, r.Reader, func(q state.Querier) ([]Grant, error) { return list(ctx, newView(q), kinds) })
}

func list(ctx context.Context, v View, kinds []*Kind) (all []Grant, err error) {
	key, err := ReadSiteKey(ctx, v.Querier)
	if err != nil {
		return nil, err
	}
	for _, kind := range kinds {
		found, err := kind.List(ctx, v)
		if err != nil {
			return nil, fmt.Errorf("list grants of kind %q: %w", kind.Name, err)
		}
		for _, g := range found {
			g.Kind = kind
			g.ID = key.Fingerprint(cmp.Or(kind.StoredAs, kind.Name), g.Subject, g.Item, g.Version)
			all = append(all, g)
		}
	}
	return all, nil
}

// Snapshot returns the IDs of the grants that a restore can revoke. A grant whose ID is missing
// from a later snapshot was revoked in between. The result includes the grants of ended streams,
// because a node that is cut off from the cluster may still be using them.
func (r *Registry) Snapshot(ctx context.Context, q state.Querier) (ids []string, err error) {
	kinds := slices.DeleteFunc(slices.Clone(r.Kinds), func(k *Kind) bool { return k.Restore.Others == Kept })
	all, err := list(ctx, newView(q), kinds)
	for _, g := range all {
		if !g.Off {
			ids = append(ids, g.ID)
		}
	}
	return ids, err
}

// SiteKey is a secret that a site has had since its first start. It is only in the database, so a
// fingerprint cannot be used to guess a password.
type SiteKey []byte

// ReadSiteKey returns the site's key.
func ReadSiteKey(ctx context.Context, q state.Querier) (SiteKey, error) {
	return state.Value[[]byte](ctx, q, "the site's namespace", `SELECT (SELECT value FROM secret WHERE name = 'lives.namespace')`)
}

// Fingerprint returns a keyed checksum of some fields. Fingerprints are stored, so it must not change.
func (k SiteKey) Fingerprint(fields ...string) string {
	mac := hmac.New(sha256.New, k)
	fmt.Fprintf(mac, "%q", fields)
	return fmt.Sprintf("%.12x", mac.Sum(nil))
}
