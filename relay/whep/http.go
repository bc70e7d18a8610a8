package whep

import (
	"crypto/rand"
	"errors"
	"net/http"
	"net/netip"
	"strings"

	"shoal/internal/live"
	"shoal/internal/live/m3u8"
	"shoal/internal/media"
	"shoal/internal/network/httpd"
	"shoal/internal/network/webrtc"
	"shoal/relay"
)

// Prefix is where a Server is mounted. A stream's endpoint is Prefix followed by its UUID.
const Prefix = "/whep/"

// audioBitRate is the bandwidth that a session without video needs, with headers, in bit/s.
const audioBitRate = 160_000

// ServeHTTP creates a session on POST /whep/UUID and ends it on DELETE /whep/UUID/SESSION.
func (s *Server) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	h := w.Header()
	webrtc.SetHeaders(h, r, "POST, PATCH, DELETE")
	name, sessionID, isSession := strings.Cut(strings.TrimPrefix(r.URL.Path, Prefix), "/")
	method := http.MethodPost // the URL's main method
	if isSession {
		method = http.MethodDelete
	}
	id, err := media.ParseLiveID(name)
	switch {
	case err != nil:
		err = relay.ErrNotLive
	case r.Method == http.MethodOptions:
		w.WriteHeader(http.StatusNoContent)
	case r.Method == http.MethodPatch && isSession:
		err = s.patch(w, r, id, sessionID)
	case r.Method != method:
		h.Set("Allow", "OPTIONS, "+method)
		err = refuse(http.StatusMethodNotAllowed, "use "+method+" on this URL")
	case isSession:
		err = s.delete(id, sessionID)
	default:
		if err = s.createSession(w, r, id); err != nil {
			s.metrics.refused.Inc()
		}
	}
	if err != nil {
		writeError(w, err)
	}
}

func (s *Server) createSession(w http.ResponseWriter, r *http.Request, id media.LiveID) error {
	request := viewerRequest(r, id)
	if err := s.opts.Source.Authorize(request); err != nil {
		return err
	}
	body, err := webrtc.ReadOffer(r)
	if err != nil {
		return err
	}
	offer, offered, err := parseOffer(body)
	if err != nil {
		return err
	}
	// The callback returns the session's bit rate. It also sets wanted, the tracks that will be sent.
	var wanted kinds
	stream, err := s.opts.Source.Admit(r.Context(), request, func(stream *live.Stream) (int64, error) {
		init := stream.Info().Init
		wanted = offered.intersect(kindsOf(init))
		if !wanted.video && !wanted.audio {
			return 0, refuse(http.StatusNotAcceptable, "the offer receives none of the stream's tracks")
		}
		if reason := s.checkTracks(stream, init, wanted); reason != "" {
			return 0, reason
		}
		if !wanted.video {
			return min(relay.BitRate(stream), audioBitRate), nil
		}
		return relay.BitRate(stream), nil
	})
	if err != nil {
		return err
	}
	sess := &session{server: s, id: rand.Text(), request: request, kinds: wanted, closed: make(chan struct{})}
	if err := s.admit(sess, stream); err != nil {
		return err
	}
	answer, err := sess.negotiate(r, offer)
	if err != nil {
		sess.close()
		if errors.Is(err, webrtc.ErrUnreachable) {
			return err
		}
		return refuse(http.StatusBadRequest, "invalid offer: "+err.Error())
	}
	go sess.run()
	w.Header().Set("ETag", `"`+sess.id+`"`)
	webrtc.WriteAnswer(w, Prefix+string(id)+"/"+sess.id, answer)
	return nil
}

func (s *Server) patch(w http.ResponseWriter, r *http.Request, id media.LiveID, sessionID string) error {
	sess, err := s.find(id, sessionID)
	if err != nil {
		return err
	}
	return webrtc.Patch(w, r, sess.pc)
}

func (s *Server) delete(id media.LiveID, sessionID string) error {
	sess, err := s.find(id, sessionID)
	if err != nil {
		return err
	}
	sess.cancel()
	<-sess.closed
	return nil
}

// find returns a session by its ID. It needs no token, because only the session's client knows the
// ID.
func (s *Server) find(id media.LiveID, sessionID string) (*session, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if sess := s.sessions[sessionID]; sess != nil && sess.request.Stream == id {
		return sess, nil
	}
	return nil, refuse(http.StatusNotFound, "session not found")
}

func viewerRequest(r *http.Request, id media.LiveID) relay.Request {
	from, _ := netip.ParseAddrPort(r.RemoteAddr)
	request := relay.Request{Stream: id, Query: r.URL.RawQuery, From: from.Addr(), Sender: httpd.SenderOf(r)}
	if token, ok := strings.CutPrefix(r.Header.Get("Authorization"), "Bearer "); ok && m3u8.IsToken(token) {
		request.Query = m3u8.TokenKey + "=" + token
	}
	// Setting Transport makes the session count as a viewer. Shoal's player is already counted by the
	// heartbeats that it sends to the REST API, and says so in the query.
	if !r.URL.Query().Has("heartbeat") {
		request.Transport = Transport
	}
	return request
}

func refuse(status int, message string) error { return &httpd.Error{Status: status, Message: message} }

func writeError(w http.ResponseWriter, err error) {
	switch {
	case errors.Is(err, relay.ErrNotLive):
		err = refuse(http.StatusNotFound, err.Error())
	case errors.Is(err, relay.ErrForbidden):
		err = refuse(http.StatusForbidden, err.Error())
	case errors.Is(err, Full), errors.Is(err, relay.ErrUnavailable):
		w.Header().Set("Retry-After", "10")
		err = refuse(http.StatusServiceUnavailable, err.Error())
	case errors.As(err, new(Reason)):
		err = refuse(http.StatusConflict, err.Error())
	}
	httpd.WriteError(w, err)
}
