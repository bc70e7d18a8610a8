package stations

import (
	"context"
	"errors"
	"regexp"
	"strings"

	"shoal/internal/media"
)

// Errors of Store.CheckName. Their texts are shown after the field name "name".
var (
	ErrName = errors.New("must consist of letters (a-z), digits, '-', '_', '.' and '/', " +
		"and must not be a UUID or start with admin/ or listen/")
	ErrNameTaken = errors.New("is used by another station")
)

var (
	validName    = regexp.MustCompile(`^[a-zA-Z0-9][\w.-]*(/\w[\w.-]*)*$`)
	reservedName = regexp.MustCompile(`(?i)^((admin|listen)(/|$)|status-json\.xsl$|[0-9a-f]{8}-[0-9a-f-]{27})`)
	// suffixes matches the end of a mount point such as /live.mp3, or of its playlist.
	suffixes = regexp.MustCompile(`(?i)(?:\.(mp3|aac|ogg|opus))?(?:\.(m3u|pls|json))?$`)
)

// SplitMount splits a mount point into a name and its suffixes, such as "live", "mp3" and "m3u" for
// "/live.mp3.m3u". The audio suffix is mp3, aac, ogg or opus, and the document suffix is m3u, pls
// or json. The suffixes are in lower case, and may be empty.
func SplitMount(mount string) (name, audio, document string) {
	mount = strings.Trim(mount, "/")
	m := suffixes.FindStringSubmatch(mount)
	return strings.TrimSuffix(mount, m[0]), strings.ToLower(m[1]), strings.ToLower(m[2])
}

// CheckName validates the Icecast mount point that a stream's owner has entered, and returns the
// station name in it. It can return ErrName or ErrNameTaken.
func (s *Store) CheckName(ctx context.Context, id media.LiveID, mount string) (string, error) {
	if mount = strings.TrimSpace(mount); mount == "" {
		return "", nil
	}
	name, _, _ := SplitMount(mount)
	// Reject a name that still ends in a suffix, because its mount point would be split
	// differently.
	if resplit, _, _ := SplitMount(name); resplit != name || !validName.MatchString(name) || reservedName.MatchString(name) {
		return "", ErrName
	}
	owner, err := s.Named(ctx, name)
	if owner != "" && owner != id {
		return "", ErrNameTaken
	}
	return name, err
}

// Named returns the ID of the station with the given name, ignoring case, or "" if there is none.
func (s *Store) Named(ctx context.Context, name string) (media.LiveID, error) {
	snap, err := s.load(ctx)
	return snap.names[strings.ToLower(name)], err
}
