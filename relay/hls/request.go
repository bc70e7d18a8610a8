package hls

import (
	"math"
	"net/http"
	"net/netip"
	"strings"

	"shoal/internal/live/m3u8"
	"shoal/internal/media"
	"shoal/internal/network/httpd"
)

// Prefix starts every path that this package serves. PeerTube uses the same prefix. The stream's
// UUID and a file name follow it.
const Prefix = "/static/streaming-playlists/hls/"

// File names, and parts of playlist names.
const (
	masterFile     = "master.m3u8"
	classicFile    = "classic.m3u8"
	steeringFile   = "steering.json"
	classicPrefix  = "classic-"
	playlistSuffix = ".m3u8"
	// rewindFile is the rewind playlist. The name would parse as the playlist of a rendition called
	// "dvr", but relay/vod serves this file.
	rewindFile = "dvr.m3u8"
)

// Request holds the parts of an HTTP request that the server uses.
type Request struct {
	Method string
	Path   string // the full path, decoded
	Query  string // raw, not decoded
	// AcceptEncoding and Range are header values. Range must be empty if the request has If-Range.
	// That condition can never match, because responses have no validators (RFC 9110, section
	// 13.1.5).
	AcceptEncoding string
	Range          string
	Secure         bool       // received over TLS
	From           netip.Addr // the client; the zero value if it is unknown
	Sender         httpd.Sender
}

// target is a parsed request whose resource has not been looked up yet.
type target struct {
	kind      kind
	live      media.LiveID
	rendition media.RenditionID
	token     string // the viewer's access token; empty for a public stream

	// For media files.
	name m3u8.Name
	// derived is the requested file: either the file in the name field, or a file generated
	// from it.
	derived     m3u8.DerivedName
	rangeHeader string // the Range header

	// For playlists.
	form playlistForm
	gzip bool
	directives

	rewind bool // the query has m3u8.RewindQuery

	// For multivariant playlists and steering manifests.
	secure  bool
	pathway string // the player's current pathway; "" if not given
}

// directives are the delivery directives of a playlist request (draft-pantos-hls-rfc8216bis,
// section 6.2.5).
type directives struct {
	hasMSN  bool // _HLS_msn was given
	segment uint64
	part    int // negative if not given
	skip    bool
	noParts bool // the query has noPartsQuery
}

// parseRequest parses a request. If it returns noFile with t.live set, the path names a stream but
// not a file that is served from memory.
func parseRequest(req *Request) (t target, refused *refusal) {
	t.kind, t.secure = otherKind, req.Secure
	if req.Method != http.MethodGet && req.Method != http.MethodHead {
		return t, badMethod
	}
	id, file, ok := splitPath(req.Path)
	if !ok {
		return t, noFile
	}
	t.live = id
	if name, ok := m3u8.ParseDerivedName(file); ok {
		t.derived, t.name, t.rendition = name, name.Name, name.Rendition
		t.kind = kindOfFile[name.Sort]
		if req.Method == http.MethodGet { // other methods ignore Range (RFC 9110, section 14.2)
			t.rangeHeader = req.Range
		}
		return t, nil
	}
	switch {
	case file == masterFile:
		t.kind, t.form, t.rendition = masterKind, masterForm, media.Main
		if m3u8.HasNoAudioOnlyQuery(req.Query) {
			t.form = videoMasterForm
		}
	case file == classicFile:
		t.kind, t.form, t.rendition = masterKind, classicMasterForm, media.Main
		if m3u8.HasRewindQuery(req.Query) {
			t.form = rewindMasterForm
		} else if m3u8.HasNoAudioOnlyQuery(req.Query) {
			t.form = classicVideoMasterForm
		}
	case file == steeringFile:
		t.kind, t.pathway = steeringKind, pathwayOf(req.Query)
		return t, nil
	case file == HashFile:
		t.kind, t.rewind = hashesKind, m3u8.HasRewindQuery(req.Query)
		return t, nil
	case strings.HasPrefix(file, classicPrefix) && strings.HasSuffix(file, playlistSuffix):
		t.kind, t.form, t.rewind = classicKind, classicForm, m3u8.HasRewindQuery(req.Query)
		t.rendition = media.RenditionID(file[len(classicPrefix) : len(file)-len(playlistSuffix)])
	case strings.HasSuffix(file, playlistSuffix) && strings.IndexByte(file, '-') < 0 && file != rewindFile:
		// This is a rendition's low-latency playlist. Names with a hyphen and rewindFile are not
		// served from memory. They get noFile, so that the archive (relay/vod) can serve them.
		t.rendition = media.RenditionID(file[:len(file)-len(playlistSuffix)])
		if refused := t.parseLowLatencyQuery(req.Query); refused != nil {
			return t, refused
		}
	default:
		return t, noFile
	}
	t.gzip = AcceptsGzip(req.AcceptEncoding)
	return t, nil
}

// parseLowLatencyQuery sets the directives of a request for a low-latency playlist, and the kind
// and form that they select.
func (t *target) parseLowLatencyQuery(query string) (refused *refusal) {
	t.kind, t.form = playlistKind, fullForm
	t.directives, refused = parseDirectives(query)
	if refused != nil {
		return refused
	}
	switch {
	case t.skip && t.noParts:
		t.kind, t.form = deltaKind, noPartsDeltaForm
	case t.skip:
		t.kind, t.form = deltaKind, deltaForm
	case t.noParts:
		t.form = noPartsForm
	}
	if t.noParts {
		t.part = -1 // ignore _HLS_part, because no parts are listed
	}
	return nil
}

// splitPath splits a path into a stream ID and a file name. The UUID is not normalized, so only its
// canonical form finds a stream and caches store each file once.
func splitPath(path string) (id media.LiveID, file string, ok bool) {
	rest, ok := strings.CutPrefix(path, Prefix)
	if !ok {
		return "", "", false
	}
	uuid, file, ok := strings.Cut(rest, "/")
	return media.LiveID(uuid), file, ok && len(uuid) == 36 // the length of a canonical UUID
}

// parseDirectives parses the query by hand, because it runs for every playlist request. It ignores
// unknown parameters and _HLS_skip values other than YES and v2. Those two are equivalent, because
// there are no date ranges to skip.
func parseDirectives(query string) (directives, *refusal) {
	d := directives{part: -1}
	for query != "" {
		var pair string
		pair, query, _ = strings.Cut(query, "&")
		key, value, _ := strings.Cut(pair, "=")
		var ok bool
		switch key {
		case "_HLS_msn":
			if d.segment, ok = m3u8.ParseNumber(value, math.MaxUint64); !ok {
				return d, badNumber
			}
			d.hasMSN = true
		case "_HLS_part":
			n, ok := m3u8.ParseNumber(value, math.MaxInt32)
			if !ok {
				return d, badNumber
			}
			d.part = int(n)
		case "_HLS_skip":
			d.skip = value == "YES" || value == "v2"
		default:
			d.noParts = d.noParts || pair == noPartsQuery
		}
	}
	if d.part >= 0 && !d.hasMSN {
		return d, partWithoutMSN
	}
	return d, nil
}
