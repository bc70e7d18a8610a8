package edge

import (
	"errors"
	"net/url"
	"path"
	"regexp"
	"slices"
	"strings"
)

// Playlist limits.
const (
	maxLivePlaylistSize = 256 << 10 // bytes; a live playlist is about 2 kB and is read every second
	maxPlaylistSize     = 2 << 20   // bytes; enough for a recording of twenty hours
	maxMediaPlaylists   = 12
	// maxRewrittenSize limits a rewritten playlist, which can be larger than the original because
	// the URIs of files that are not mirrored become absolute.
	maxRewrittenSize = 2 * maxPlaylistSize
)

// mediaTypes maps the extensions that are served to their content types. The origin's content type
// is ignored, because a browser must never treat a file as a page of this instance.
var mediaTypes = map[string]string{
	".ts": "video/mp2t", ".mp4": "video/mp4", ".m4s": "video/iso.segment", ".m4v": "video/mp4", ".m4a": "audio/mp4", ".aac": "audio/aac",
}

// fileNamePattern matches the allowed file names. A matching name cannot escape its directory.
var fileNamePattern = regexp.MustCompile(`^[A-Za-z0-9][A-Za-z0-9._-]{0,199}$`)

// playlist is a parsed remote playlist, with its text rewritten for viewers.
type playlist struct {
	text      string
	files     fileSet  // media files that it lists in its own directory
	playlists []string // playlists that it lists in its own directory
}

var (
	errPlaylist     = errors.New("invalid playlist")
	errLongPlaylist = errors.New("playlist is too long")
)

// uriAttribute matches the URI in an attribute list (EXT-X-MAP, EXT-X-MEDIA).
var uriAttribute = regexp.MustCompile(`([:,]URI=")([^"]*)"`)

// originOnlyTags lists the tags that apply only to the origin server: its low-latency features (RFC
// 8216bis) and content steering.
var originOnlyTags = []string{
	"#EXT-X-PART", "#EXT-X-PRELOAD-HINT", "#EXT-X-RENDITION-REPORT",
	"#EXT-X-SERVER-CONTROL", "#EXT-X-CONTENT-STEERING",
}

// parsePlaylist parses and rewrites a playlist. base is the URL of any playlist in the same
// directory. URIs of files that are not mirrored become absolute, so that players fetch them
// directly.
func parsePlaylist(base *url.URL, text string) (p playlist, err error) {
	p.files = fileSet{}
	folder := base.JoinPath("..").EscapedPath()
	// resolveURI returns the bare name of a file that is mirrored, and records that name in p. It
	// returns the absolute URL of any other file, and "" for a URI that is invalid or not HTTP.
	resolveURI := func(uri string) string {
		u, err := base.Parse(uri)
		if err != nil {
			return ""
		}
		if uri == "" || u.Scheme != "https" && u.Scheme != "http" {
			return ""
		}
		// Only a file in the playlist's own folder on the same server is mirrored.
		dir, name := path.Split(u.EscapedPath())
		isPlainURL := u.Scheme == base.Scheme && u.Host == base.Host && u.User == nil && u.RawQuery == ""
		if !isPlainURL || dir != strings.TrimSuffix(folder, "/")+"/" || !fileNamePattern.MatchString(name) {
			return u.String()
		}
		name = strings.Clone(name) // do not keep the whole URL in memory
		if !p.addMirrored(name) {
			return u.String()
		}
		return name
	}
	if p.text, err = rewriteURIs(text, resolveURI); err != nil {
		return playlist{}, err
	}
	return p, nil
}

// addMirrored records a media file or a playlist as mirrored. It returns false for a file of another
// type, or one that exceeds the limit for its kind. Such a file is left to the origin.
func (p *playlist) addMirrored(name string) bool {
	extension := path.Ext(name)
	switch {
	case mediaTypes[extension] != "":
		return p.files.add(name) // fails if the set is full
	case extension != ".m3u8":
		return false
	case slices.Contains(p.playlists, name):
		return true
	case len(p.playlists) >= maxMediaPlaylists:
		return false
	}
	p.playlists = append(p.playlists, name)
	return true
}

// rewriteURIs replaces each URI of a playlist with the result of resolveURI, and drops
// originOnlyTags.
func rewriteURIs(text string, resolveURI func(uri string) string) (string, error) {
	if !strings.HasPrefix(text, "#EXTM3U") {
		return "", errPlaylist
	}
	var last, lastResolved string // a recording repeats one URI for every segment
	var out strings.Builder
	out.Grow(len(text))
	for line := range strings.Lines(text) {
		line = strings.TrimSpace(line)
		switch {
		case slices.ContainsFunc(originOnlyTags, func(tag string) bool { return strings.HasPrefix(line, tag) }):
			continue
		case strings.HasPrefix(line, "#"):
			line = rewriteTag(line, resolveURI)
		case line != "":
			if line != last {
				last, lastResolved = line, resolveURI(line)
			}
			line = lastResolved
		}
		if out.Len()+len(line) >= maxRewrittenSize {
			return "", errLongPlaylist
		}
		out.WriteString(line)
		out.WriteByte('\n')
	}
	return out.String(), nil
}

// rewriteTag replaces the URI attribute of a tag, if it has one.
func rewriteTag(line string, resolveURI func(uri string) string) string {
	if !strings.Contains(line, `URI="`) { // cheaper than the regular expression
		return line
	}
	m := uriAttribute.FindStringSubmatchIndex(line)
	if m == nil {
		return line
	}
	start, end := m[4], m[5] // the second group, which is the text between the quotes
	return line[:start] + resolveURI(line[start:end]) + line[end:]
}
