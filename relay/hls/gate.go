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

// The verdicts.
const (
	Open        = relay.Open
	Token       = relay.Token
	Forbidden   = relay.Forbidden
	Unknown     = relay.Unknown
	Unavailable = relay.Unavailable
)

// TokenOf is the token in a query, as it came; "" if there is none that can stand in a playlist.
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

// admit asks the gate. The token is that which admits; the refusal is nil if the request may go on.
func (s *Server) admit(id media.LiveID, query string) (token string, refused *refusal) {
	switch s.gate.Admit(id, query) {
	case Open:
		return "", nil
	case Unknown:
		return "", noLive
	case Unavailable:
		return "", lookupFailed
	case Token:
		if token = TokenOf(query); token != "" {
			return token, nil
		}
	}
	return "", notPublic
}

// NotPublic is what somebody is told who asks for media that is not public.
const NotPublic = "this video is not public: watch it on its page, or request new playback URLs (each includes a " +
	m3u8.TokenKey + " that expires)"

var notPublic = newProblem(http.StatusForbidden, NotPublic)

var lookupFailed = newRefusal(http.StatusServiceUnavailable, relay.ErrUnavailable.Error(), "Retry-After", "1")
