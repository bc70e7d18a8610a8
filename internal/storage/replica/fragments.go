package replica

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"slices"

	"shoal/internal/media"
	"shoal/internal/storage/recording"
)

// Fragments yields the segments of a finished recording in order, from whichever node or bucket has
// it. If the requested rendition was not recorded, it reads the main rendition. An error ends the
// sequence.
func (m *Manager) Fragments(ctx context.Context, session string, id media.RenditionID) iter.Seq2[recording.Fragment, error] {
	return func(yield func(recording.Fragment, error) bool) {
		src, all, err := m.openSource(ctx, session)
		if err != nil {
			yield(recording.Fragment{}, fmt.Errorf("open recording %s: %w", session, err))
			return
		}
		defer src.close()
		section, err := m.section(session)
		if err != nil {
			yield(recording.Fragment{}, err)
			return
		}
		// The section is the part of the recording that the video shows. If the codecs changed, it has
		// only one format. The other formats are separate videos, which may be private.
		all = section.FilterListings(all)
		if !slices.ContainsFunc(all, func(l recording.Listing) bool { return l.Run.Rendition == id }) {
			id = media.Main
		}
		for i := range all {
			if all[i].Run.Rendition != id {
				continue
			}
			read := func(offset, size int64) ([]byte, error) {
				return readRunRange(src, session, all[i].Run.Name, offset, size)
			}
			for f, err := range all[i].Fragments(section, read) {
				if !yield(f, err) {
					return
				}
				if err != nil {
					return
				}
			}
		}
	}
}

// readRunRange reads size bytes of a run's media file, in requests of at most maxRead bytes.
func readRunRange(src source, session, run string, offset, size int64) (data []byte, err error) {
	collect := func(p []byte) error {
		data = append(data, p...)
		return nil
	}
	for int64(len(data)) < size && err == nil {
		received := int64(len(data))
		err = src.media(session, run, offset+received, min(size-received, maxRead), collect)
	}
	return data, err
}

// openSource opens the local replica, or another node's replica if that replica is more complete.
func (m *Manager) openSource(ctx context.Context, session string) (source, []recording.Listing, error) {
	rec, err := m.Open(session)
	if err != nil {
		if holder, all := m.openRemoteSource(ctx, session); holder != nil {
			return holder, all, nil
		}
		return nil, nil, err
	}
	if m.Better(session) { // another node has a complete replica, and this one does not
		if holder, all := m.openRemoteSource(ctx, session); holder != nil {
			return holder, all, nil
		}
	}
	all, err := localSource{rec}.listings(session, nil)
	return localSource{rec}, all, err
}

// openRemoteSource opens the replica of the first other node that responds. It returns nil if none
// does.
func (m *Manager) openRemoteSource(ctx context.Context, session string) (source, []recording.Listing) {
	for _, node := range m.Holders([]string{session}) {
		p, err := m.dial(ctx, node)
		if err != nil {
			continue
		}
		if all, err := p.listings(session, nil); err == nil {
			return p, all
		}
		p.close()
	}
	return nil, nil
}

// localSource is a recording that this node can open.
type localSource struct{ rec *recording.Recording }

func (localSource) close() {}

func (s localSource) listings(string, []recording.Listing) ([]recording.Listing, error) {
	all, _, err := s.rec.Listings()
	return all, err
}

func (s localSource) media(_, run string, offset, size int64, consume func([]byte) error) error {
	f, err := s.rec.Media(recording.Run{Name: run})
	if err != nil {
		return err
	}
	b := make([]byte, size)
	if n, err := f.ReadAt(b, offset); n < len(b) {
		return errors.Join(err, f.Close())
	}
	return errors.Join(consume(b), f.Close())
}
