// Package secretlink manages links that grant one use of one stream without an account, such as
// posting captions. A link is a per-stream setting whose JSON has its secret in the field "key".
package secretlink

import (
	"context"
	"crypto/rand"
	"crypto/subtle"
	"strings"

	"shoal/internal/catalog/streamconfig"
	"shoal/internal/media"
)

// Link is the stored value of a link's setting.
type Link interface{ Secret() string }

// NewKey returns a secret for a link. It starts with the ID by which Find looks it up.
func NewKey(stream media.LiveID) string { return string(stream) + "_" + rand.Text() }

// Find returns the link with the given key, and its stream. The link is nil if the key is invalid.
func Find[T Link](ctx context.Context, settings *streamconfig.Store, name, key string) (*T, media.LiveID, error) {
	id, _, _ := strings.Cut(key, "_")
	link, err := streamconfig.Get[T](ctx, settings, media.LiveID(id), name)
	if err != nil || link == nil {
		return nil, "", err
	}
	if subtle.ConstantTimeCompare([]byte(key), []byte((*link).Secret())) != 1 {
		return nil, "", nil
	}
	return link, media.LiveID(id), nil
}

// Replace gives a stream's link a new key, and reports whether the stream has such a link.
func Replace(ctx context.Context, settings *streamconfig.Store, name string, stream media.LiveID) (bool, error) {
	return streamconfig.Update(ctx, settings, stream, name, func(link *map[string]any, _ bool) bool {
		(*link)["key"] = NewKey(stream)
		return true
	})
}
