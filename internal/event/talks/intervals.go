package talks

import (
	"context"

	"shoal/internal/catalog/library"
	"shoal/internal/media"
)

// Intervals recognizes the time between talks. It implements speech.Program.
type Intervals struct {
	Store   *Store
	Library *library.Library
}

// IsBetweenTalks reports whether a stream has a program, and none of its talks is running. It returns
// false after an error, so that no problem is hidden.
func (i Intervals) IsBetweenTalks(ctx context.Context, id media.LiveID) bool {
	v, ok := i.Library.Video(string(id))
	if !ok {
		return false
	}
	program, err := i.Store.Get(ctx, v.ID)
	if err != nil {
		return false
	}
	return len(program.Talks) > 0 && (program.Now == nil || program.Now.IsBreak())
}
