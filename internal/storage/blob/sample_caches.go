package blob

import (
	"context"
	"path/filepath"

	"shoal/internal/storage/recording"
)

// CachesSamples reports whether recordings may have sample caches. Such a file lists the sizes and
// times of a rendition's frames, with which an MP4 download starts. The caches are not allowed
// while a node could still return to an older release; see Options.Upgraded.
func (s *Store) CachesSamples() bool { return s.upgraded == nil || s.upgraded() }

// FillSampleCaches completes the sample caches of a recording that has received copied segments, so
// that its first download starts at once. It ignores errors, because a download reads whatever the
// caches lack from the media files.
func (s *Store) FillSampleCaches(ctx context.Context, session string) {
	if dir, err := s.Recording(session); err == nil {
		s.fillSampleCaches(ctx, dir)
	}
}

func (s *Store) fillSampleCaches(ctx context.Context, dir string) {
	r, err := s.openDir(dir)
	if err != nil {
		return
	}
	for _, id := range r.Renditions() {
		r.FillSampleCache(ctx, id)
	}
}

// openDir opens the recording in dir, with sample caches if they are allowed.
func (s *Store) openDir(dir string) (*recording.Recording, error) {
	return recording.OpenWith(dir, recording.Options{
		WithoutSampleCache: !s.CachesSamples(),
		IsLanguageDeleted:  s.deletedLanguagesOf(filepath.Base(dir)),
	})
}
