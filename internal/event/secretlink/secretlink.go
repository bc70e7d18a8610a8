// Package secretlink manages links that grant one use of one stream without an account, such as
// posting captions. A link is a per-stream setting whose JSON has its secret in the field "key".
package secretlink

import (
	"context"
	"crypto/rand"
	"crypto/subtle"
	"strings"

	"shoal/internal/catalog/grants"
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
	if err != nil {
		return nil, "", err
	}
	if link == nil {
		return nil, "", nil
	}
	if subtle.ConstantTimeCompare([]byte(key), []byte((*link).Secret())) != 1 {
		return nil, "", nil
	}
	return link, media.LiveID(id), nil
}

// Authorship is embedded in a stored link.
type Authorship struct {
	AddedBy int64 `json:"addedBy,omitempty"` // the user who created the key, or 0
}

// List returns the grants.Kind.List of a link's setting.
func List(name string) func(context.Context, grants.View) ([]grants.Grant, error) {
	type link struct {
		Key string `json:"key"`
		Authorship
	}
	return grants.InStreams(name, func(s grants.Stored[link]) []grants.Grant {
		g := s.Grant(name, s.Value.Key)
		g.Author = s.Value.AddedBy
		return []grants.Grant{g}
	})
}

// Replace is the grants.Kind.Revoke for the results of List. It gives the link a new key.
func Replace(ctx context.Context, r grants.Revocation) error {
	g := r.Grant
	// List has put the setting's name in g.Item, and the key in g.Version. A link whose key has
	// changed since then is left alone.
	_, err := streamconfig.Update(ctx, r.Settings, g.Stream, g.Item, func(link *anyLink, _ bool) bool {
		if (*link)["key"] != g.Version {
			return false
		}
		(*link)["key"] = NewKey(g.Stream)
		delete(*link, "addedBy")
		return true
	})
	return err
}
