package vod

import (
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"net/http"
	"strconv"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"golang.org/x/sync/singleflight"

	"shoal/internal/media"
	"shoal/internal/network/httpd"
	"shoal/internal/storage/recording"
	"shoal/relay"
	"shoal/relay/hls"
)

// Server serves recordings over HTTP. It is safe for concurrent use.
type Server struct {
	library Library
	hub     *retainingHub
	gate    hls.Gate // nil if every video is public
	cluster RemoteRecordings
	steer   *hls.Steering
	log     *slog.Logger
	metrics *metrics

	capacity relay.Capacity
	captions CaptionLister // may be nil
	pacer    DownloadPacer // may be nil
	tagger   Tagger        // may be nil
	upgraded func() bool   // may be nil; see hasWebVideos

	deriver *hls.Deriver
	cache   *playlistCache
	rewinds rewindStates
	fetches singleflight.Group // see classicText
}

// New returns a Server. If gate is nil, every video is public. New registers metrics on reg, and
// fails if they are already registered.
func New(library Library, hub hls.Hub, gate hls.Gate, log *slog.Logger, reg prometheus.Registerer) (*Server, error) {
	s := &Server{
		library: library,
		gate:    gate,
		cluster: singleNode{},
		steer:   hls.NewSteering(nil),
		deriver: hls.NewDeriver(),
		log:     log,
	}
	s.hub = &retainingHub{Lives: hub, gate: s.gate, retained: map[media.LiveID]*retainedStream{}}
	s.cache = newPlaylistCache(func(start time.Time) { s.metrics.timeRender(start) })
	s.rewinds.all = map[media.LiveID]rewindState{}
	var err error
	if s.metrics, err = newMetrics(reg, s.cache.bytes); err != nil {
		return nil, err
	}
	return s, nil
}

// EnableForwarding makes the server forward a request if it lacks the recording or if another node
// has a more complete copy. It checks access before forwarding. EnableForwarding must be called
// before the server is used.
func (s *Server) EnableForwarding(e RemoteRecordings) { s.cluster = e }

// Steer enables content steering for recordings, as hls.Server.Steer does for live streams. Nodes
// that have a recording rank first, but any node works, because a node forwards requests for
// recordings that it lacks. Steer must be called before the server is used.
func (s *Server) Steer(pathways func() []hls.Pathway) { s.steer = hls.NewSteering(pathways) }

// errForwarded means that another node has answered the request.
var errForwarded = errors.New("request was forwarded to another node")

// Error responses. Each message tells the client what to do.
var (
	errNoFile   = cacheableError(http.StatusNotFound, "file not found: start from the video's playlist")
	errNoVideo  = cacheableError(http.StatusNotFound, "video not found or has no recording: check the URL on the video's page")
	errNoRewind = cacheableError(http.StatusNotFound,
		"rewind (DVR) is not available for this stream: use master.m3u8 or classic.m3u8")
	errNoSegment          = cacheableError(http.StatusNotFound, "segment not found in the stream or its recording: reload the playlist")
	errNoDownload         = cacheableError(http.StatusNotFound, "resolution not available: see the video's page for available downloads")
	errMultipleBroadcasts = cacheableError(http.StatusNotFound,
		"this video contains several broadcasts and cannot be downloaded as one file: use its playlist")
	errDownloadsDisabled = &httpd.Error{
		Status:  http.StatusForbidden,
		Message: "downloads are disabled for this video: watch it on its page",
	}
	errNotPublic   = &httpd.Error{Status: http.StatusForbidden, Message: hls.NotPublic}
	errUnavailable = &httpd.Error{
		Status:     http.StatusServiceUnavailable,
		Message:    "the recording is temporarily unavailable: try again in a few seconds",
		Cause:      ErrUnavailable,
		RetryAfter: 5 * time.Second,
	}
	errBadMethod = &httpd.Error{Status: http.StatusMethodNotAllowed, Message: "method not allowed: use GET, HEAD or OPTIONS"}
)

// cacheableError returns an error response that may be cached for a second, because players retry
// immediately.
func cacheableError(status int, message string) *httpd.Error {
	return &httpd.Error{Status: status, Message: message, MaxAge: time.Second}
}

const methods = "GET, HEAD, OPTIONS"

// ServeHTTP answers requests under hls.Prefix, DownloadPrefix and the prefixes of web videos.
func (s *Server) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	// Let pages on other origins play public media, read its size and time its requests.
	h := w.Header()
	h.Set("Access-Control-Allow-Origin", "*")
	h.Set("Access-Control-Expose-Headers", "Content-Length, Content-Range, Date, ETag")
	h.Set("Timing-Allow-Origin", "*")
	res, ok := parsePath(r.URL.Path)
	var err error = errNoFile // the response if the path is invalid
	switch {
	case r.Method == http.MethodOptions:
		h.Set("Access-Control-Allow-Methods", methods)
		h.Set("Access-Control-Allow-Headers", "Range")
		h.Set("Access-Control-Max-Age", "86400")
		h.Set("Allow", methods)
		w.WriteHeader(http.StatusNoContent)
		err = nil
	case r.Method != http.MethodGet && r.Method != http.MethodHead:
		h.Set("Allow", methods)
		err = errBadMethod
	case ok && !recording.IsLanguage(res.rendition): // a language is served only as a whole file
		err = s.serve(w, r, &res)
	}
	s.metrics.requests[res.kind][result(err)].Inc()
	if err != nil && !errors.Is(err, errForwarded) {
		if errors.Is(err, ErrUnavailable) {
			h.Set("Retry-After", "5")
		}
		httpd.WriteError(w, err)
	}
}

// result classifies the outcome of a request, as an index into resultNames.
func result(err error) int {
	if err == nil {
		return served
	}
	if errors.Is(err, errForwarded) {
		return forwarded
	}
	e, ok := errors.AsType[*httpd.Error](err)
	if ok && (e.Status < 500 || e == relay.ErrFull) {
		return refused
	}
	return failed
}

// serve writes a response. On failure, it writes nothing and returns the error.
func (s *Server) serve(w http.ResponseWriter, r *http.Request, res *resource) error {
	token, err := s.admit(w, res, r.URL.RawQuery)
	if err != nil {
		return err
	}
	if err := s.admitNewViewer(r, res); err != nil {
		return err
	}
	return s.respond(&exchange{w: w, r: r, token: token}, res)
}

// respond answers a request that has been admitted.
func (s *Server) respond(ex *exchange, res *resource) error {
	if s.isPaced(ex.r, res) {
		paced, done := s.pacer(downloadContext(ex.r), ex.w, s.BitRate(res.uuid))
		defer done()
		ex.w = paced
	}
	if res.classic {
		return s.serveClassic(ex, res)
	}
	switch res.kind {
	case masterKind:
		return s.serveMaster(ex, res)
	case playlistKind:
		if res.rendition == captionsRendition {
			return s.serveCaptions(ex, res)
		}
		return s.servePlaylist(ex, res)
	case hashesKind:
		return s.serveHashes(ex, res)
	case fileKind:
		return s.serveFile(ex, res)
	case downloadKind:
		return s.serveDownload(ex, res)
	case rewindMasterKind:
		return s.serveRewindMaster(ex, res)
	case rewindKind:
		return s.serveRewind(ex, res)
	case steeringKind, rewindSteeringKind:
		return s.serveManifest(ex, res)
	}
	return s.serveSegment(ex, res)
}

// admit checks access, and arranges for the response to be aborted if access is later revoked. It
// returns the token that grants access, or "" for a public video.
func (s *Server) admit(w http.ResponseWriter, res *resource, query string) (token string, err error) {
	if s.gate == nil {
		return "", nil
	}
	id := media.LiveID(res.uuid)
	switch verdict := s.gate.Admit(id, query); verdict {
	case hls.Open:
	case hls.Unknown:
		return "", errNoVideo
	case hls.Unavailable:
		return "", errUnavailable
	default:
		token = hls.TokenOf(query)
		if verdict != hls.Token || token == "" {
			return "", errNotPublic
		}
	}
	httpd.AbortWhen(w, func() bool {
		verdict := s.gate.Admit(id, query)
		return verdict == hls.Forbidden || verdict == hls.Unknown
	})
	return token, nil
}

// exchange is an authorized request and its response writer.
type exchange struct {
	w     http.ResponseWriter
	r     *http.Request
	token string
}

// openVideo returns the requested video and those of its recordings that this node can read, in
// order. If a recording is missing here and another node has answered the request, it returns
// errForwarded.
func (s *Server) openVideo(ex *exchange, res *resource) (Video, []*sessionRecording, error) {
	video, recs, missingErr, err := s.localRecordings(res)
	if err != nil {
		return video, nil, err
	}
	if missingErr != nil && s.cluster.Pass(ex.w, ex.r, video.Recordings) {
		return video, nil, errForwarded
	}
	if len(recs) == 0 || missingErr == errUnavailable {
		return video, nil, missingErr
	}
	return video, recs, nil
}

// localRecordings returns the requested video and the recordings of it that this node can read, in
// order. If those recordings are complete, missingErr is nil. Otherwise missingErr is the error to
// send if no other node can answer.
//
// If missingErr is errNoVideo, the caller should send it only when this node has no recordings at
// all. If missingErr is errUnavailable, the caller should always send it, because players would
// cache an incomplete replay playlist.
func (s *Server) localRecordings(res *resource) (video Video, recs []*sessionRecording, missingErr *httpd.Error, err error) {
	video, ok := s.library.Video(res.uuid)
	if !ok {
		return video, nil, nil, errNoVideo
	}
	setMissing := func(e *httpd.Error) {
		if missingErr != errUnavailable {
			missingErr = e
		}
	}
	if len(video.Recordings) == 0 {
		setMissing(errNoVideo)
	}
	for _, session := range video.Recordings {
		rec, err := s.open(session)
		switch {
		case errors.Is(err, fs.ErrNotExist):
			setMissing(errNoVideo)
			continue // the rest can be played
		case errors.Is(err, ErrUnavailable):
			setMissing(errUnavailable)
			continue
		case err != nil:
			return video, nil, nil, err
		// Another node has a more complete copy. Prefer that node, but keep this copy as a
		// fallback.
		case s.cluster.Better(session):
			setMissing(errNoVideo)
		}
		recs = append(recs, rec)
	}
	return video, recs, missingErr, nil
}

// sessionRecording is an open recording together with its session ID.
type sessionRecording struct {
	*recording.Recording
	session string // the session ID plus a version that changes with each trim, for cache keys and ETags
}

func (s *Server) open(session string) (*sessionRecording, error) {
	rec, err := s.library.Open(session)
	if err != nil {
		return nil, fmt.Errorf("open the recording of session %s: %w", session, err)
	}
	return &sessionRecording{rec, session + rec.Version()}, nil
}

// retimed returns the recordings with the timestamps that HLS players receive. A trimmed recording
// starts at time 0, because programs that save a playlist keep its timestamps.
func retimed(recs ...*sessionRecording) ([]*sessionRecording, error) {
	all := make([]*sessionRecording, len(recs))
	for i, rec := range recs {
		view, err := rec.Retimed()
		if err != nil {
			return nil, errors.Join(errUnavailable, fmt.Errorf("session %s: %w", rec.session, err))
		}
		all[i] = &sessionRecording{view, rec.session}
	}
	return all, nil
}

func decimal(n int64) string { return strconv.FormatInt(n, 10) }
