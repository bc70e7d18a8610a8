package activitypub

import (
	"net/url"
	"strings"
)

// Kind is the type of resource that a local URL identifies.
type Kind int

// The kinds of local URLs.
const (
	AccountPlace     Kind = iota + 1 // Name is the username; InstanceName for the instance actor
	ChannelPlace                     // Name is the channel's name
	SharedInboxPlace                 // Name is empty
	VideoPlace                       // Name is the uuid
	PlaylistPlace                    // Name is the uuid
	RedundancyPlace                  // Name is the uuid of the video
	ViewerPlace                      // Name is the uuid of the viewing session
	AcceptPlace                      // Name is the follow's id
	RejectPlace                      // Name is the follow's id
	ReportPlace                      // Name is the report's id
)

// Place is a parsed local URL: the kind and name of a resource, and the path below it.
type Place struct {
	Kind Kind
	Name string
	// Below holds the remaining path segments, such as {"inbox"}, {"comments", "7"} or {"follows",
	// "4", "undo"}.
	Below []string
}

// maxBelow limits the number of segments in Place.Below. The longest path in use is {"comments",
// id, "updates", time}.
const maxBelow = 6

// At returns the path segment p.Below[i], or "" if there is no such segment.
func (p Place) At(i int) string {
	if i < len(p.Below) {
		return p.Below[i]
	}
	return ""
}

// placePrefixes maps path prefixes to kinds.
var placePrefixes = []struct {
	prefix string
	kind   Kind
}{
	{"/accounts/", AccountPlace},
	{"/video-channels/", ChannelPlace},
	{"/videos/watch/", VideoPlace},
	{"/videos/local-viewer/", ViewerPlace},
	{"/video-playlists/", PlaylistPlace},
	{"/redundancy/streaming-playlists/hls/", RedundancyPlace},
	{"/accepts/follows/", AcceptPlace},
	{"/rejects/follows/", RejectPlace},
	{"/admin/abuses/", ReportPlace},
}

// Place parses a local URL. It returns false for a remote URL, an unknown layout, or a URL with a
// query or fragment.
func (a Addresses) Place(u string) (Place, bool) {
	if len(u) > maxURL || !a.Owns(u) {
		return Place{}, false
	}
	path := u[len(a.base):]
	if path == "/inbox" {
		return Place{Kind: SharedInboxPlace}, true
	}
	for _, candidate := range placePrefixes {
		if rest, ok := strings.CutPrefix(path, candidate.prefix); ok {
			return parsePlace(candidate.kind, rest)
		}
	}
	return Place{}, false
}

// parsePlace parses the part of a path that follows the kind's prefix: the name, and any segments below
// it.
func parsePlace(kind Kind, path string) (Place, bool) {
	parts := strings.Split(path, "/")
	if len(parts) > maxBelow+1 { // the first segment is the name
		return Place{}, false
	}
	for _, part := range parts {
		if !isPlainSegment(part) {
			return Place{}, false
		}
	}
	p := Place{Kind: kind, Name: parts[0]}
	if len(parts) > 1 {
		p.Below = parts[1:]
	}
	return p, true
}

// isPlainSegment reports whether s is a literal path segment: not "." or "..", and made only of
// letters, digits and the punctuation used in names, UUIDs and times.
func isPlainSegment(s string) bool {
	isForbidden := func(r rune) bool {
		isLetter := r >= 'a' && r <= 'z' || r >= 'A' && r <= 'Z'
		isDigit := r >= '0' && r <= '9'
		return !isLetter && !isDigit && !strings.ContainsRune("-_.:", r)
	}
	return s != "" && s != "." && s != ".." && !strings.ContainsFunc(s, isForbidden)
}

// HostOf returns u's lower-case host, including any port, or "" if u is not an http(s) URL.
func HostOf(u string) string {
	parsed, err := url.Parse(u)
	if err != nil {
		return ""
	}
	if parsed.User != nil || (parsed.Scheme != "https" && parsed.Scheme != "http") {
		return ""
	}
	return strings.ToLower(parsed.Host)
}

// SameHost reports whether two URLs have the same host.
func SameHost(a, b string) bool {
	h := HostOf(a)
	return h != "" && h == HostOf(b)
}
