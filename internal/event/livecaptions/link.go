package livecaptions

import (
	"context"
	"crypto/rand"

	"shoal/internal/catalog/streamconfig"
	"shoal/internal/media"
)

// newKey returns the secret of a caption link. It starts with the ID by which withLink finds it.
func newKey(stream media.LiveID) string { return string(stream) + "_" + rand.Text() }

// ReplaceLink revokes a stream's caption link and creates a new one. It reports whether the stream
// has a link.
func ReplaceLink(ctx context.Context, settings *streamconfig.Store, stream media.LiveID) (bool, error) {
	link, admin, err := streamconfig.Lookup[captionLink](ctx, settings, stream, SettingName)
	if err != nil || link == nil {
		return false, err
	}
	link.Key = newKey(stream)
	return true, settings.Set(ctx, stream, SettingName, link, admin)
}
