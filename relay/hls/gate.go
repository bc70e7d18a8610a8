package hls

import (
	"net/http"
	"strings"

	"shoal/internal/live"
	"shoal/internal/live/m3u8"
	"shoal/internal/media"
	"shoal/relay"
)

// Gate is an alias for [relay.Gate].
type Gate = relay.Gate

// WindowGate is an alias for [relay.WindowGate].
type WindowGate = relay.WindowGate

// AdmittedWindow calls [relay.AdmittedWindow].
func AdmittedWindow(gate Gate, s *live.Stream, r media.RenditionID) *live.Window {
	return relay.AdmittedWindow(gate, s, r)
}

// Verdict is an alias for [relay.Verdict].
type Verdict = relay.Verdict

// The results of an access check. See [relay.Verdict].
const (
	Open        = relay.Open
	Token       = relay.Token
	Forbidden   = relay.Forbidden
	Unknown     = relay.Unknown
	Unavailable = relay.Unavailable
)

// TokenOf returns the access token in a raw query, without decoding it. It returns "" if there is
// none, or if the token is not safe to put in a playlist.
func TokenOf(query string) string {
	for query != "" {
		var pair string
		pair, query, _ = strings.Cut(query, "&")
		if value, ok := strings.CutPrefix(pair, m3u8.TokenKey+"="); ok {
			if !m3u8.IsToken(value) {
				return ""
			}
			return value
		}
	}
	return ""
}

// admit checks a request with the gate. It returns the token that granted access ("" for a public
// stream), or a refusal.
func (s *Server) admit(id media.LiveID, query string) (token string, refused *refusal) {
	switch s.gate.Admit(id, query) {
	case Open:
		return "", nil
	case Unknown:
		return "", noStream
	case Unavailable:
		return "", lookupFailed
	case Token:
		if token = TokenOf(query); token != "" {
			return token, nil
		}
	}
	return "", notPublic
}

// NotPublic is the error message for a request for non-public media without a valid token.
const NotPublic = "this video is not public: watch it on its page, or request new playback URLs (each includes a " +
	m3u8.TokenKey + " that expires)"

var notPublic = newProblem(http.StatusForbidden, NotPublic)

var lookupFailed = newRefusal(http.StatusServiceUnavailable, relay.ErrUnavailable.Error(), "Retry-After", "1")
