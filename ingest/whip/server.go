// Package whip accepts live streams over WebRTC, using the WebRTC-HTTP Ingestion Protocol
// (RFC 9725).
//
// The bearer token is the stream key. The server is an ICE-lite agent, so it accepts trickled
// candidates but does not need them. It does not support ICE restarts.
package whip

import (
	"context"
	"crypto/rand"
	"errors"
	"net/http"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/hashicorp/golang-lru/v2/simplelru"

	"shoal/ingest/limit"
	"shoal/internal/live/broadcast"
	"shoal/internal/network/httpd"
	"shoal/internal/network/webrtc"
)

// Path is the WHIP endpoint. The URL of a session is Path + "/" + its ID.
const Path = "/whip"

const (
	maxClientName         = 60
	maxTerminatedSessions = 256
	// retryAfterSeconds is the Retry-After header of a 503 response.
	retryAfterSeconds = "10"
)

// Options holds the settings and dependencies of a Server.
type Options struct {
	Endpoint *webrtc.Endpoint
	Limiter  *limit.Limiter
	// MaxBitRate is the Limiter's cap in bit/s. Senders are asked to stay below it.
	MaxBitRate int
}

// Server is the WHIP endpoint of a node. It is safe for concurrent use.
type Server struct {
	opts    Options
	ctx     context.Context
	cancel  context.CancelCauseFunc
	running sync.WaitGroup

	mu       sync.Mutex
	sessions map[string]*session
	// terminated holds the IDs of sessions that the server ended on purpose. Requests for them get
	// 410, which tells the client not to reconnect.
	terminated simplelru.LRUCache[string, struct{}]
}

// New returns a server. The caller must close it.
func New(o Options) *Server {
	s := &Server{opts: o, sessions: map[string]*session{}}
	// NewLRU fails only for a size below 1.
	s.terminated, _ = simplelru.NewLRU[string, struct{}](maxTerminatedSessions, nil)
	s.ctx, s.cancel = context.WithCancelCause(context.Background())
	return s
}

// Close ends all sessions and waits for them.
func (s *Server) Close() {
	s.mu.Lock()
	s.cancel(broadcast.ErrStopping)
	s.mu.Unlock()
	s.running.Wait()
}

// ServeHTTP creates a session on POST /whip and ends it on DELETE /whip/SESSION.
func (s *Server) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	h := w.Header()
	webrtc.SetHeaders(h, r, "GET, POST, PATCH, DELETE")
	id := strings.TrimPrefix(strings.TrimPrefix(r.URL.Path, Path), "/")
	allowed := []string{"GET", "HEAD", "OPTIONS", "POST"}
	if id != "" {
		allowed = []string{"GET", "HEAD", "OPTIONS", "PATCH", "DELETE"}
	}
	var err error
	switch {
	case !slices.Contains(allowed, r.Method):
		h.Set("Allow", strings.Join(allowed, ", "))
		err = httpError(http.StatusMethodNotAllowed, "POST the offer to "+Path+", with the stream key as the bearer token")
	case r.Method == http.MethodOptions:
		w.WriteHeader(http.StatusOK)
	case id != "":
		err = s.serveSession(w, r, id)
	case r.Method == http.MethodPost:
		err = s.createSession(w, r)
	default:
		w.WriteHeader(http.StatusNoContent)
	}
	if e, ok := errors.AsType[*httpd.Error](err); ok && e.Status == http.StatusUnauthorized {
		h.Set("WWW-Authenticate", "Bearer")
	} else if ok && e.Status == http.StatusServiceUnavailable {
		h.Set("Retry-After", retryAfterSeconds)
	}
	if err != nil {
		httpd.WriteError(w, err)
	}
}

// createSession handles the POST of an offer, and replies with the answer.
func (s *Server) createSession(w http.ResponseWriter, r *http.Request) error {
	scheme, key, _ := strings.Cut(r.Header.Get("Authorization"), " ")
	if !strings.EqualFold(scheme, "Bearer") {
		return httpError(http.StatusUnauthorized, "send the stream key as the bearer token")
	}
	body, err := webrtc.ReadOffer(r)
	if err != nil {
		return err
	}
	offer, err := parseOffer(body)
	if err != nil {
		return err
	}
	sess, err := s.admit(r)
	if err != nil {
		return err
	}
	answer, err := sess.start(r, broadcast.Request{Key: key, Encoder: clientName(r.UserAgent())}, offer)
	if err != nil {
		sess.close(broadcast.Lost)
		return err
	}
	go sess.run()
	webrtc.WriteAnswer(w, Path+"/"+sess.id, answer)
	return nil
}

// clientName shortens a User-Agent for the studio. Browsers and OBS list several products in it.
func clientName(userAgent string) string {
	products := strings.FieldsFunc(userAgent, func(r rune) bool { return strings.ContainsRune(" ();", r) })
	name := userAgent
	// The last match wins, because Chrome also lists Safari, and Edge lists both.
	for _, prefix := range []string{"Safari/", "Chrome/", "HeadlessChrome/", "Edg/", "Firefox/", "OBS-Studio/"} {
		if i := slices.IndexFunc(products, func(p string) bool { return strings.HasPrefix(p, prefix) }); i >= 0 {
			name = products[i]
		}
	}
	return strings.ToValidUTF8(name[:min(len(name), maxClientName)], "")
}

// admit registers a session, which the caller must run or close.
func (s *Server) admit(r *http.Request) (_ *session, err error) {
	sess := newSession(s, rand.Text())
	remote, _ := netip.ParseAddrPort(r.RemoteAddr)
	if sess.peer, err = s.opts.Limiter.Admit(remote, func() { sess.cancel(errLost) }); err != nil {
		sess.cancel(err)
		return nil, httpError(http.StatusServiceUnavailable, err.Error())
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.ctx.Err() != nil {
		sess.peer.Release()
		return nil, openError(broadcast.ErrStopping)
	}
	s.sessions[sess.id] = sess
	s.running.Add(1)
	return sess, nil
}

func (s *Server) removeSession(sess *session, terminated bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.sessions, sess.id)
	if terminated {
		s.terminated.Add(sess.id, struct{}{})
	}
}

// serveSession handles a request for an existing session. It does not check the bearer token,
// because only the session's client knows the session ID, and because the stream key may have been
// reset since the session started.
func (s *Server) serveSession(w http.ResponseWriter, r *http.Request, id string) error {
	s.mu.Lock()
	sess, terminated := s.sessions[id], s.terminated.Contains(id)
	s.mu.Unlock()
	switch {
	case terminated:
		return httpError(http.StatusGone, "the server ended this session; the studio shows why")
	case sess == nil:
		return httpError(http.StatusNotFound, "session not found")
	case r.Method == http.MethodDelete:
		sess.markDeleted()
		select {
		case <-sess.closed:
		case <-time.After(deleteTimeout):
		}
		return nil
	case r.Method == http.MethodPatch:
		return webrtc.Patch(w, r, sess.pc)
	}
	w.WriteHeader(http.StatusNoContent)
	return nil
}

func httpError(status int, message string) error {
	return &httpd.Error{Status: status, Message: message}
}

// openError translates an error of limit.Peer.Open.
func openError(err error) error {
	status := http.StatusServiceUnavailable
	label, text := limit.Reason(err)
	switch _, refused := errors.AsType[*broadcast.Refusal](err); {
	case errors.Is(err, broadcast.ErrUnknownKey):
		status = http.StatusUnauthorized
	case errors.Is(err, broadcast.ErrKeyInUse):
		status = http.StatusConflict
	case refused && label != "draining" && label != "memory": // those two are temporary, and get 503
		status = http.StatusForbidden
	}
	return httpError(status, text)
}
