package pull

import (
	"context"

	"shoal/internal/api/payload"
	"shoal/internal/catalog/streamconfig"
	"shoal/internal/media"
)

// Suspend stops pulling from a URL that filter selects, and reports whether it did.
func Suspend(ctx context.Context, settings *streamconfig.Store, stream media.LiveID, filter streamconfig.AuthorFilter) (bool, error) {
	return streamconfig.Update(ctx, settings, stream, Name, func(s *Setting, admin bool) bool {
		if !s.Suspend(filter, admin) {
			return false
		}
		s.Credit = payload.Credit{} // another source may feed the stream now
		return true
	})
}

// activeParts implements jobs.Spec.Split. A setting runs one job, or none while it is suspended.
func (s Setting) activeParts() map[string]Setting {
	if s.Suspended {
		return nil
	}
	return map[string]Setting{"": s} // the only job needs no name
}
