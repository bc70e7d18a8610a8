package restrictions

import (
	"context"
	"errors"

	"shoal/cluster/state"
	"shoal/internal/catalog/grants"
	"shoal/internal/catalog/withdrawals"
)

// Apply repeats a list's withdrawals and revocations. It never widens an audience and deletes no
// media. It continues after an error, and can be repeated.
func (t Target) Apply(ctx context.Context, list []Restriction) error {
	isOwn, err := t.IsOfSite(ctx, list)
	if !isOwn {
		return err
	}
	content := withdrawals.Lines{}
	revoked := map[string]bool{}
	for _, r := range list {
		if r.Kind == Revoked {
			revoked[r.Fingerprint] = true
		} else {
			content[string(r.Kind)] = append(content[string(r.Kind)], r.line)
		}
	}
	err = t.Withdrawals.Apply(ctx, t.Reader, content, t.Log)
	_, revokeErr := t.Grants.Run(ctx, grants.Event{Type: grants.Restore, Revoked: revoked, KeepAdmins: t.KeepAdmins})
	return errors.Join(err, revokeErr)
}

// IsOfSite reports whether a list belongs to the state's site. Another site that has used the disk may have
// recovered this site's recordings as private videos, and its list would then restrict them here.
func (t Target) IsOfSite(ctx context.Context, list []Restriction) (bool, error) {
	key, err := state.Get(ctx, t.Reader, func(q state.Querier) (grants.SiteKey, error) { return grants.ReadSiteKey(ctx, q) })
	return err == nil && len(list) > 0 && list[0].Fingerprint == key.Fingerprint(), err
}
