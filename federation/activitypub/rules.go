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

// ErrRefused is a document that PeerTube would not take, or that we do not. Its text names each field that is wrong.
var ErrRefused = errors.New("object rejected")

// Rules are the conditions under which a document is taken: those of PeerTube 6.3 and 8 (its
// custom-validators/activitypub), with hosts compared more strictly. The same rules hold for what we send.
type Rules struct {
	// Local also takes hosts without a top-level domain, as PeerTube does when it runs on localhost itself.
	Local bool
}

// verdict collects what is wrong with a document.
type verdict struct{ wrong []string }

func (v *verdict) must(holds bool, field string) {
	if !holds {
		v.wrong = append(v.wrong, field)
	}
}

func (v *verdict) err(of Object) error {
	if len(v.wrong) == 0 {
		return nil
	}
	return fmt.Errorf("%w: %.40s %.200s: %s", ErrRefused, of.ObjectType(), of.ObjectID(), strings.Join(v.wrong, ", "))
}

// url says whether a URL may stand in a document: 3 to 2000 characters, http(s), a host with a top-level domain or an
// address. Whether that address may be called is not asked here.
func (r Rules) url(s string) bool {
	if len(s) < 3 || len(s) > maxURL || strings.ContainsAny(s, " \t\r\n<>\"\\") {
		return false
	}
	u, err := url.Parse(s)
	if err != nil || (u.Scheme != "https" && u.Scheme != "http") || u.User != nil {
		return false
	}
	return r.host(u.Hostname())
}

// socket is url for a tracker, which may be ws(s).
func (r Rules) socket(s string) bool {
	if rest, is := strings.CutPrefix(s, "ws"); is {
		s = "http" + rest
	}
	return r.url(s)
}

// label is a part of a host name, domain the last one.
var (
	label  = regexp.MustCompile(`^[\p{L}\p{N}_]([\p{L}\p{N}_-]{0,61}[\p{L}\p{N}_])?$`)
	domain = regexp.MustCompile(`^(\p{L}{2,}|xn--[a-zA-Z0-9-]{2,})$`)
)

func (r Rules) host(s string) bool {
	if s == "" || len(s) > 253 {
		return false
	}
	if _, err := netip.ParseAddr(s); err == nil {
		return true
	}
	labels := strings.Split(s, ".")
	for _, l := range labels {
		if !label.MatchString(l) {
			return false
		}
	}
	return r.Local || len(labels) > 1 && domain.MatchString(labels[len(labels)-1])
}

// optional is url for what may be absent.
func (r Rules) optional(s string) bool { return s == "" || r.url(s) }

// characters counts as PeerTube's validators do (validator.js, isLength): an emoji is one, also with a variation selector.
func characters(s string) int {
	n := 0
	for _, c := range s {
		if c != '\uFE0E' && c != '\uFE0F' {
			n++
		}
	}
	return n
}

// within says whether a text has so many characters. What does not count is bounded, too: a character and its selector have 7 bytes at most.
func within(s string, least, most int) bool {
	n := characters(s)
	return n >= least && n <= most && len(s) <= 7*most
}

// cut shortens a text to so many UTF-16 code units.
func cut(s string, most int) string {
	n := 0
	for i, c := range s {
		if n += utf16.RuneLen(c); n > most {
			return s[:i]
		}
	}
	return s
}

// isUUID says whether it is one of version 4 in its usual form: PeerTube takes no other.
func isUUID(s string) bool {
	_, err := media.ParseLiveID(s)
	return err == nil
}

// isDuration says whether it is PTxS.
func isDuration(s string) bool {
	_, ok := parseSeconds(s)
	return ok
}
