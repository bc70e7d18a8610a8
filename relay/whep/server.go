// Package whep plays live streams over WebRTC, using the WebRTC-HTTP Egress Protocol.
//
// Each watched stream has one feed, which splits H.264 frames into RTP payloads and converts AAC to
// Opus. All sessions send and retransmit the same payloads, and add only headers and encryption.
// The package does not use pion's interceptors, because they copy every packet for every viewer.
package whep

import (
	"context"
	"log/slog"
	"os/exec"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/golang-lru/v2/simplelru"
	pion "github.com/pion/webrtc/v4"
	"github.com/prometheus/client_golang/prometheus"

	"shoal/internal/live"
	"shoal/internal/media"
	"shoal/internal/media/codec"
	"shoal/internal/network/webrtc"
	"shoal/internal/sys/sandbox"
	"shoal/relay"
)

// Transport is the name of this protocol in viewer counts.
const Transport = "whep"

const (
	// audioRetryInterval is how long a stream is refused after its audio could not be converted.
	audioRetryInterval = time.Minute
	// ffmpegSearchInterval is how long a newly installed ffmpeg can go unnoticed.
	ffmpegSearchInterval = time.Second
	maxAudioFailures     = 256
)

// Reason is an error that identifies why a stream cannot be played over WHEP. The values appear in
// the REST API.
type Reason string

// The reasons: the video has B-frames, ffmpeg is missing or cannot convert the audio, a codec is
// unsupported, or the node has no room for another session.
const (
	BFrames  Reason = "b_frames"
	NoFFmpeg Reason = "ffmpeg"
	Codec    Reason = "codec"
	Full     Reason = "full"
)

// Error describes the cause and its remedy.
func (r Reason) Error() string {
	switch r {
	case BFrames:
		return "WebRTC cannot play B-frames; turn them off in the encoder or use HLS"
	case NoFFmpeg:
		return "audio cannot be converted for WebRTC; install ffmpeg with libopus on the server or use HLS"
	case Full:
		return "the server has reached its WebRTC connection limit; try again later or use HLS"
	}
	return "WebRTC cannot play this stream's format; send 8-bit 4:2:0 H.264 with AAC or Opus, or use HLS"
}

// Options holds the dependencies of a Server. All are required.
type Options struct {
	Config
	Source   *relay.Source
	Endpoint *webrtc.Endpoint
	Sandbox  *sandbox.Sandbox
	Log      *slog.Logger
	Metrics  prometheus.Registerer
}

// Server is the WHEP endpoint of a node. It is safe for concurrent use.
type Server struct {
	opts    Options
	api     func() *pion.API // the endpoint may be off until the first session
	metrics metrics
	ctx     context.Context
	cancel  context.CancelFunc
	running sync.WaitGroup // feeds and sessions
	ffmpeg  atomic.Pointer[ffmpegSearch]

	mu            sync.Mutex
	sessions      map[string]*session
	feeds         map[*live.Stream]*feed
	audioFailures simplelru.LRUCache[media.LiveID, time.Time]
}

// New returns a server. The caller must close it.
func New(o Options) (*Server, error) {
	codecs, err := mediaEngine()
	if err != nil {
		return nil, err
	}
	s := &Server{
		opts: o, api: sync.OnceValue(func() *pion.API { return o.Endpoint.API(codecs) }), metrics: newMetrics(o.Metrics),
		sessions: map[string]*session{}, feeds: map[*live.Stream]*feed{},
	}
	// NewLRU cannot fail, because the size is valid.
	s.audioFailures, _ = simplelru.NewLRU[media.LiveID, time.Time](maxAudioFailures, nil)
	s.ctx, s.cancel = context.WithCancel(context.Background())
	return s, nil
}

// Close ends all sessions and waits for them.
func (s *Server) Close() {
	s.mu.Lock()
	s.cancel()
	s.mu.Unlock()
	s.running.Wait()
}

// Unavailable returns why a new viewer would be refused, or "" if no reason is known. The stream is
// nil if this node does not have it yet.
func (s *Server) Unavailable(stream *live.Stream) Reason {
	if stream != nil {
		if init := stream.Info().Init; init != nil {
			if reason := s.checkTracks(stream, init, kindsOf(init)); reason != "" {
				return reason
			}
		}
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.sessions) >= s.opts.MaxConnections {
		return Full
	}
	return ""
}

// checkTracks returns why the wanted tracks of a stream cannot be sent, or "".
func (s *Server) checkTracks(stream *live.Stream, init *media.Init, wanted kinds) Reason {
	if wanted.video {
		const highProfile = 100 // higher profiles have more than 8 bits or more chroma than 4:2:0
		// The second byte of an H.264 decoder configuration is the profile.
		if c, ok := init.Track(media.Video).Codec.(*codec.H264); !ok || c.Config()[1] > highProfile {
			return Codec
		}
		if stream.HasBFrames() {
			return BFrames
		}
	}
	if wanted.audio && !isOpus(init.Track(media.Audio)) {
		// Wrap a dummy frame to find out whether the audio can be passed to ffmpeg.
		if _, err := wrapADTS(init.Track(media.Audio).Codec, []byte{0}); err != nil {
			return Codec
		}
		s.mu.Lock()
		failedAt, _ := s.audioFailures.Peek(stream.ID())
		s.mu.Unlock()
		if !s.hasFFmpeg() || time.Since(failedAt) < audioRetryInterval {
			return NoFFmpeg
		}
	}
	return ""
}

// hasFFmpeg reports whether ffmpeg is installed. Every viewer's status request calls it, so it
// searches PATH only once per ffmpegSearchInterval.
func (s *Server) hasFFmpeg() bool {
	last := s.ffmpeg.Load()
	if last == nil || time.Since(last.at) >= ffmpegSearchInterval {
		_, err := exec.LookPath("ffmpeg")
		last = &ffmpegSearch{at: time.Now(), found: err == nil}
		s.ffmpeg.Store(last)
	}
	return last.found
}

type ffmpegSearch struct {
	at    time.Time
	found bool
}

func (s *Server) audioFailed(id media.LiveID, err error) {
	s.opts.Log.Warn("cannot convert audio to Opus; viewers will use HLS", "live", id, "error", err)
	s.mu.Lock()
	defer s.mu.Unlock()
	s.audioFailures.Add(id, time.Now())
}

// admit reserves a connection slot and starts the stream's feed if necessary. If it succeeds, the
// caller must call release.
func (s *Server) admit(sess *session, stream *live.Stream) (err error) {
	var ok bool
	if sess.releaseCPU, ok = s.opts.Source.Capacity.AdmitCPUIntensive(sess.request); !ok {
		return Full
	}
	defer func() {
		if err != nil {
			sess.releaseCPU()
		}
	}()
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.ctx.Err() != nil || len(s.sessions) >= s.opts.MaxConnections {
		return Full
	}
	f := s.feeds[stream]
	if f == nil || f.ctx.Err() != nil {
		f = newFeed(s, stream)
		s.feeds[stream] = f
		s.running.Go(f.run)
	}
	f.refs++
	sess.feed = f
	sess.ctx, sess.cancel = context.WithCancel(f.ctx)
	s.sessions[sess.id] = sess
	s.metrics.sessions.Inc()
	s.running.Add(1)
	return nil
}

func (s *Server) release(sess *session) {
	sess.releaseCPU()
	s.mu.Lock()
	defer s.mu.Unlock()
	f := sess.feed
	if f.refs--; f.refs == 0 {
		f.cancel()
		if s.feeds[f.stream] == f {
			delete(s.feeds, f.stream)
		}
	}
	delete(s.sessions, sess.id)
	s.metrics.sessions.Dec()
	s.running.Done()
}
