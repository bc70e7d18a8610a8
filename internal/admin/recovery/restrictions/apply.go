package restrictions

import (
	"cmp"
	"context"
	"log/slog"
	"reflect"
	"slices"

	"shoal/cluster/state"
	"shoal/internal/catalog"
	"shoal/internal/catalog/grants"
	"shoal/internal/catalog/playlists"
	"shoal/internal/catalog/siteconfig"
)

// Target is the state to which restrictions are applied.
type Target struct {
	Reader     state.Reader
	Catalog    *catalog.Catalog
	Playlists  *playlists.Playlists
	SiteConfig *siteconfig.Store
	Grants     *grants.Registry
	Log        *slog.Logger

	KeepAdmins bool // no administrator is blocked or demoted
}

// Apply narrows every audience that exceeds its limit, and revokes the revoked grants. It never widens
// an audience and deletes no media. It continues after an error, returns the first, and can be repeated.
func (t Target) Apply(ctx context.Context, limits []Restriction) error {
	key, err := state.Get(ctx, t.Reader, func(q state.Querier) (grants.SiteKey, error) { return grants.ReadSiteKey(ctx, q) })
	if err != nil {
		return err
	}
	if len(limits) == 0 || limits[0].Fingerprint != key.Fingerprint() {
		// Another site that has used the disk lists the same recordings, as private recovered videos.
		return nil
	}
	existing := map[string]Restriction{}
	err = Each(ctx, t.Grants, func(r Restriction) error {
		existing[r.subject()] = r
		return nil
	})
	if err != nil {
		return err
	}
	revoked := map[string]bool{}
	for _, limit := range limits {
		own := existing[limit.subject()]
		if reflect.DeepEqual(own, limit) {
			continue
		}
		if limit.trimsMoreThan(own) {
			// The thumbnail and the description may also show the part that was removed.
			limit.Privacy = catalog.Private
		}
		switch limit.Kind {
		case Video, DeletedRecording:
			err = cmp.Or(err, t.restrictVideo(ctx, limit))
		case Playlist:
			err = cmp.Or(err, t.restrictPlaylist(ctx, limit))
		case Revoked:
			revoked[limit.Fingerprint] = true
		}
	}
	_, revokeErr := t.Grants.Run(ctx, grants.Event{Type: grants.Restore, Revoked: revoked, KeepAdmins: t.KeepAdmins})
	return cmp.Or(err, revokeErr)
}

func (r Restriction) subject() string { return cmp.Or(r.Session, r.UUID) }

func (r Restriction) trimsMoreThan(other Restriction) bool {
	endsEarlier := r.TrimEnd != 0 && (other.TrimEnd == 0 || r.TrimEnd < other.TrimEnd)
	return endsEarlier || r.TrimStart > other.TrimStart
}

// audience finds a restriction's subject by its video or, failing that, by its recording.
func (t Target) audience(ctx context.Context, r Restriction) (catalog.Audience, error) {
	return state.Get(ctx, t.Reader, func(q state.Querier) (catalog.Audience, error) {
		if r.UUID != "" {
			a, err := catalog.ReadAudience(ctx, q, r.UUID, "")
			if err != nil || !a.Deleted || r.Session == "" {
				return a, err
			}
		}
		return catalog.ReadAudience(ctx, q, "", r.Session)
	})
}

func (t Target) restrictVideo(ctx context.Context, limit Restriction) error {
	current, err := t.audience(ctx, limit)
	if err != nil || current.Deleted {
		return err
	}
	if current.Video == "" { // the replay has yet to be recovered
		return t.Catalog.WithholdReplay(ctx, limit.Session)
	}
	if err := t.restrictNextReplay(ctx, current, limit.ReplayPrivacy); err != nil {
		return err
	}
	var change catalog.VideoChange
	switch {
	case current.Privacy.MorePublicThan(limit.Privacy):
		change.Privacy = new(intersect(current.Privacy, limit.Privacy))
		if *change.Privacy == catalog.PasswordProtected {
			change.PasswordHashes = &limit.Passwords
		}
	case current.Privacy == limit.Privacy && !slices.Equal(current.Passwords, limit.Passwords):
		change.Privacy = new(catalog.Private)
	}
	if current.Download && limit.NoDownload {
		change.Download = new(false)
	}
	if change == (catalog.VideoChange{}) {
		return nil
	}
	t.Log.Info("restricting video again", "video", current.Video)
	_, err = t.Catalog.UpdateVideo(ctx, current.Video, change)
	return err
}

func (t Target) restrictNextReplay(ctx context.Context, current catalog.Audience, limit catalog.Privacy) error {
	if limit == 0 || !current.SaveReplay || !current.ReplayPrivacy.MorePublicThan(limit) {
		return nil
	}
	change := catalog.LiveChange{ReplayPrivacy: new(intersect(current.ReplayPrivacy, limit))}
	_, err := t.Catalog.UpdateLive(ctx, current.Video, change)
	return catalog.IgnoreNotFound(err) // the stream has become its replay
}

func (t Target) restrictPlaylist(ctx context.Context, limit Restriction) error {
	id, err := state.Get(ctx, t.Reader, func(q state.Querier) (int64, error) {
		// A playlist is Public, Unlisted or Private, and those are numbered in that order.
		return state.One(ctx, q, "playlist", nil, state.ScanColumn[int64],
			`SELECT id FROM playlist WHERE uuid = ? AND privacy < ?`, limit.UUID, limit.Privacy)
	})
	if err != nil || id == 0 {
		return err
	}
	return t.Playlists.Change(ctx, id, playlists.Change{Privacy: &limit.Privacy})
}

// intersect returns limit, or Private if limit admits viewers that current excludes.
func intersect(current, limit catalog.Privacy) catalog.Privacy {
	if limit.MorePublicThan(current) {
		return catalog.Private
	}
	return limit
}
