package activitypub

import (
	"errors"
	"fmt"
	"net/netip"
	"net/url"
	"regexp"
	"strings"
	"unicode/utf16"

	"shoal/internal/media"
)

// ErrRefused means that a document violates PeerTube's rules or Shoal's. The wrapping error names
// each invalid field.
var ErrRefused = errors.New("object rejected")

// Rules validates documents as PeerTube 6.3 and 8 do (custom-validators/activitypub), but compares
// hosts more strictly. Outgoing documents must satisfy the same rules.
type Rules struct {
	// Local also accepts hosts without a top-level domain, as PeerTube does when running on
	// localhost.
	Local bool
}

// validation collects a document's invalid fields.
type validation struct{ invalid []string }

// require records the field as invalid unless ok is true.
func (v *validation) require(ok bool, field string) {
	if !ok {
		v.invalid = append(v.invalid, field)
	}
}

func (v *validation) err(obj Object) error {
	if len(v.invalid) == 0 {
		return nil
	}
	return fmt.Errorf("%w: %.40s %.200s: %s", ErrRefused, obj.ObjectType(), obj.ObjectID(), strings.Join(v.invalid, ", "))
}

// validURL reports whether s is an http(s) URL of 3 to 2000 bytes whose host has a top-level domain
// or is an IP address. It does not check whether the host may be contacted.
func (r Rules) validURL(s string) bool {
	if len(s) < 3 || len(s) > maxURL || strings.ContainsAny(s, " \t\r\n<>\"\\") {
		return false
	}
	u, err := url.Parse(s)
	if err != nil {
		return false
	}
	if (u.Scheme != "https" && u.Scheme != "http") || u.User != nil {
		return false
	}
	return r.validHost(u.Hostname())
}

// validTrackerURL is like validURL but also accepts ws(s), for trackers.
func (r Rules) validTrackerURL(s string) bool {
	if rest, ok := strings.CutPrefix(s, "ws"); ok {
		s = "http" + rest
	}
	return r.validURL(s)
}

// labelPattern matches one label of a host name, and tldPattern matches a top-level domain.
var (
	labelPattern = regexp.MustCompile(`^[\p{L}\p{N}_]([\p{L}\p{N}_-]{0,61}[\p{L}\p{N}_])?$`)
	tldPattern   = regexp.MustCompile(`^(\p{L}{2,}|xn--[a-zA-Z0-9-]{2,})$`)
)

// validHost reports whether s is an IP address or a DNS name of at most 253 bytes. A name needs a
// top-level domain unless r.Local is set.
func (r Rules) validHost(s string) bool {
	if s == "" || len(s) > 253 {
		return false
	}
	if _, err := netip.ParseAddr(s); err == nil {
		return true
	}
	labels := strings.Split(s, ".")
	for _, l := range labels {
		if !labelPattern.MatchString(l) {
			return false
		}
	}
	return r.Local || len(labels) > 1 && tldPattern.MatchString(labels[len(labels)-1])
}

// validOptionalURL is like validURL but also accepts "".
func (r Rules) validOptionalURL(s string) bool { return s == "" || r.validURL(s) }

// charCount counts characters as PeerTube's validators do (validator.js, isLength): an emoji is one
// character, even with a variation selector.
func charCount(s string) int {
	n := 0
	for _, c := range s {
		if c != '\uFE0E' && c != '\uFE0F' {
			n++
		}
	}
	return n
}

// lengthWithin reports whether s has between minimum and limit characters, as counted by charCount.
// That count ignores variation selectors, so the length in bytes is limited too. A character and
// its selector take at most 7 bytes.
func lengthWithin(s string, minimum, limit int) bool {
	n := charCount(s)
	return n >= minimum && n <= limit && len(s) <= 7*limit
}

// truncate truncates s to limit UTF-16 code units.
func truncate(s string, limit int) string {
	n := 0
	for i, c := range s {
		if n += utf16.RuneLen(c); n > limit {
			return s[:i]
		}
	}
	return s
}

// isUUID reports whether s is a canonical version 4 UUID, the only kind that PeerTube accepts.
func isUUID(s string) bool {
	// A live stream's ID is such a UUID, so its parser does the check.
	_, err := media.ParseLiveID(s)
	return err == nil
}

// isDuration reports whether s has the form PTxS.
func isDuration(s string) bool {
	_, ok := parseSeconds(s)
	return ok
}
