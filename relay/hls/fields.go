package hls

import (
	"net/textproto"

	"shoal/internal/network/cachecontrol"
)

// Field is a header field in the form that http.Header uses: a canonical name and its values.
type Field struct {
	Name   string
	Values []string
}

// Fields is an immutable set of header fields shared by all responses of one kind. It excludes
// Content-Length and connection-specific fields.
type Fields struct {
	list  []Field
	lines []byte
}

// newFields builds Fields from alternating names and values, and adds the fields common to all
// responses.
func newFields(pairs ...string) *Fields {
	// Let pages on other origins play public media, read its size and time its requests (Resource
	// Timing, section 4.5.1).
	pairs = append(pairs,
		"Access-Control-Allow-Origin", "*",
		"Access-Control-Expose-Headers", "Content-Length, Content-Range, Date",
		"Timing-Allow-Origin", "*",
	)
	f := &Fields{}
	for i := 0; i < len(pairs); i += 2 {
		name, value := textproto.CanonicalMIMEHeaderKey(pairs[i]), pairs[i+1]
		f.list = append(f.list, Field{name, []string{value}})
		f.lines = append(f.lines, name+": "+value+"\r\n"...)
	}
	return f
}

// List returns the fields in order. The caller must not modify the result.
func (f *Fields) List() []Field { return f.list }

// Append appends the fields as lines of an HTTP/1.1 header section.
func (f *Fields) Append(dst []byte) []byte { return append(dst, f.lines...) }

// Cache-Control values.
const (
	// cacheShort is for a playlist requested with _HLS_msn. The lifetime is six target durations.
	cacheShort = "public, max-age=12"
	// cacheBriefly is for errors and other responses that may change soon.
	cacheBriefly = "max-age=1"
	// cacheNever is for the current version of a playlist.
	cacheNever = "no-cache"
	// cachePrivatePlaylist is for playlists that contain a viewer's token.
	cachePrivatePlaylist = "private, no-store"
)

// playlistFields holds the header fields of a playlist, uncompressed and gzipped.
type playlistFields [2]*Fields

func newPlaylistFields(cacheControl string) playlistFields {
	pairs := []string{
		"Content-Type", "application/vnd.apple.mpegurl",
		"Cache-Control", cacheControl,
		"Vary", "Accept-Encoding",
	}
	return playlistFields{newFields(pairs...), newFields(append(pairs, "Content-Encoding", "gzip")...)}
}

func (f *playlistFields) forEncoding(gzip bool) *Fields {
	if gzip {
		return f[1]
	}
	return f[0]
}

// mediaFields holds the header fields of a media file, requested without and with a token.
type mediaFields [2]*Fields

func newMediaFields(contentType string) (f mediaFields) {
	for i, cache := range [...]string{cachecontrol.Media, cachecontrol.PrivateMedia} {
		f[i] = newFields("Content-Type", contentType, "Cache-Control", cache, "Accept-Ranges", "bytes")
	}
	return f
}

// hashFields holds the header fields of the hash list, which changes with every segment.
var hashFields = mediaFields{
	newFields("Content-Type", "application/json", "Cache-Control", cacheNever),
	newFields("Content-Type", "application/json", "Cache-Control", cachePrivatePlaylist),
}

func (f *mediaFields) forToken(token string) *Fields {
	if token != "" {
		return f[1]
	}
	return f[0]
}

var (
	currentPlaylistFields   = newPlaylistFields(cacheNever)
	versionedPlaylistFields = newPlaylistFields(cacheShort)
	briefPlaylistFields     = newPlaylistFields(cacheBriefly)
	privatePlaylistFields   = newPlaylistFields(cachePrivatePlaylist)

	videoFields = newMediaFields("video/mp4")
	audioFields = newMediaFields("audio/mp4")
	tsFields    = newMediaFields("video/mp2t")

	preflightFields = newFields(
		"Access-Control-Allow-Methods", methods,
		"Access-Control-Allow-Headers", "Range",
		"Access-Control-Max-Age", "86400",
		"Allow", methods,
	)
)

const methods = "GET, HEAD, OPTIONS"
