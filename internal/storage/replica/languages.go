package replica

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"slices"

	"shoal/internal/media"
	"shoal/internal/storage/lifecycle"
	"shoal/internal/storage/recording"
)

// DeletedLanguages knows which languages users have deleted from recordings; replaylanguages.Store
// implements it and documents its methods.
type DeletedLanguages interface {
	Deleted(context.Context) (map[string][]media.RenditionID, error)
	IsDeleted(session string, id media.RenditionID) bool
}

// noDeletedLanguages is the default of Options.Languages.
type noDeletedLanguages struct{}

func (noDeletedLanguages) Deleted(context.Context) (map[string][]media.RenditionID, error) {
	return nil, nil
}
func (noDeletedLanguages) IsDeleted(string, media.RenditionID) bool { return false }

// languageKey identifies a language of a recording.
type languageKey struct {
	session string
	id      media.RenditionID
}

// withoutDeleted omits the deleted languages from another holder's runs, which it may not have erased yet.
func (m *Manager) withoutDeleted(session string, runs []recording.Listing) []recording.Listing {
	return slices.DeleteFunc(slices.Clone(runs), func(l recording.Listing) bool {
		return recording.IsLanguage(l.Run.Rendition) && m.languages.IsDeleted(session, l.Run.Rendition)
	})
}

// eraseLanguages removes the local files of deleted languages. It looks at a recording again only when
// its size has changed, so that the disk can sleep.
func (m *Manager) eraseLanguages(ctx context.Context) error {
	deleted, err := m.languages.Deleted(ctx)
	if err != nil {
		return err
	}
	var errs []error
	for session, ids := range deleted {
		for _, id := range ids {
			key := languageKey{session: session, id: id}
			if m.store.Size(session) == m.erasedAtSize[key] {
				continue
			}
			err := m.eraseLanguage(ctx, key)
			if err == nil {
				m.erasedAtSize[key] = m.store.Size(session)
			} else if !errors.Is(err, lifecycle.ErrInProgress) {
				errs = append(errs, fmt.Errorf("erase language %s of recording %s: %w", recording.LanguageCode(id), session, err))
			}
		}
	}
	return errors.Join(errs...)
}

func (m *Manager) eraseLanguage(ctx context.Context, key languageKey) error {
	if err := m.Lifecycle.EraseLanguage(key.session, key.id); err != nil {
		return err
	}
	local, err := m.listings(key.session)
	if err != nil {
		return err
	}
	return m.resizeReplica(ctx, key.session, m.self, recording.SummaryOf(local).Bytes)
}

// resizeReplica updates the size of a holder's replica, if it is registered with a larger one.
func (m *Manager) resizeReplica(ctx context.Context, session, holder string, bytes int64) error {
	all, err := m.replicasOf(ctx, session)
	if err != nil {
		return err
	}
	registered := replicaOn(all, holder)
	if registered.Bytes <= bytes {
		return nil
	}
	_, err = m.proposer.Propose(ctx, putReplica{Session: session, Node: holder, Bytes: bytes, Whole: registered.Complete})
	if errors.Is(err, ErrGone) {
		return nil
	}
	return err
}

// eraseBucketLanguages removes the deleted languages from the bucket, even of recordings that no
// node has. It checks each once per audit, the daily comparison of the bucket with the state.
func (m *Manager) eraseBucketLanguages(ctx context.Context) error {
	a := m.archive
	if a.lastAudit.IsZero() {
		return nil // another node handles the bucket's audits and deletions
	}
	deleted, err := m.languages.Deleted(ctx)
	if err != nil {
		return err
	}
	for session, ids := range deleted {
		for _, id := range ids {
			key := languageKey{session: session, id: id}
			if a.erasedAtAudit[key].Equal(a.lastAudit) {
				continue
			}
			if err := m.eraseBucketLanguage(ctx, key); err != nil {
				return err
			}
			a.erasedAtAudit[key] = a.lastAudit
		}
	}
	return nil
}

func (m *Manager) eraseBucketLanguage(ctx context.Context, key languageKey) error {
	prefix, hasRunObjects := recordingPrefix(key.session)+string(key.id)+"-", false
	err := m.archive.list(ctx, prefix, func(string, int64) error {
		hasRunObjects = true
		return nil
	})
	if err != nil {
		return err
	}
	if hasRunObjects {
		if err := m.unlistDeletedLanguages(ctx, key.session); err != nil {
			return err
		}
	}
	// An upload may have removed the runs already, but never removes a sample cache.
	return errors.Join(m.archive.remove(ctx, samplesObject(key.session, key.id)), m.archive.remove(ctx, prefix))
}

// unlistDeletedLanguages removes the deleted languages from a recording's manifest, which lists its
// runs (media files) in the bucket. The caller deletes their objects afterwards. Until then, those
// objects show that an interrupted attempt must be repeated.
func (m *Manager) unlistDeletedLanguages(ctx context.Context, session string) error {
	s := &bucketSource{ctx: ctx, archive: m.archive}
	runs, err := s.listings(session, nil)
	if errors.Is(err, fs.ErrNotExist) || errors.Is(err, errBadResponse) || errors.Is(err, recording.ErrDamaged) {
		return nil // the next upload replaces the manifest
	}
	if err != nil {
		return err
	}
	kept := m.withoutDeleted(session, runs)
	next := *s.cached // a copy of the manifest that listings has downloaded
	next.Runs = slices.DeleteFunc(slices.Clone(next.Runs), func(r manifestRun) bool {
		return !slices.ContainsFunc(kept, func(l recording.Listing) bool { return l.Run.Name == r.Run })
	})
	// commitManifest deletes the runs that only the previous manifest lists. Pass next as both
	// manifests, so that it deletes nothing.
	if err := m.commitManifest(ctx, &next, &next); err != nil {
		return err
	}
	return m.resizeReplica(ctx, session, ArchiveNodeID, recording.SummaryOf(kept).Bytes)
}
