// Package icecast serves the audio of live streams as an Icecast server does: one endless MP3 or
// AAC response, with track titles embedded as ICY (SHOUTcast) metadata.
//
// All listeners of a stream who receive the same format share one feed. Twice a second the feed
// turns the stream's new audio into a block, which each listener sends with a single write. A
// listener owns no buffer, only a position in the feed.
package icecast

import (
	"context"
	"errors"
	"log/slog"
	"net/http"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"shoal/internal/live/titles"
	"shoal/internal/media"
	"shoal/internal/media/audiopipe"
	"shoal/internal/media/mpegaudio"
	"shoal/internal/network/listen"
	"shoal/internal/sys/sandbox"
	"shoal/relay"
)

// Transport is the name of this protocol in viewer counts.
const Transport = "icecast"

// maxConversions bounds this node's ffmpeg processes.
const maxConversions = 16

var errStopping = errors.New("the server is shutting down")

// Station describes a stream.
type Station struct {
	ID                media.LiveID
	Name, Description string
	Mount             string // replaces ID in URLs, unless it is empty

	// The following fields are set only in the results of Options.Public.
	Started  time.Time
	Audience int         // viewers and listeners on all nodes
	Init     *media.Init // nil if this node does not have the stream
}

// Options holds the dependencies of a Server. Resolve, Cover, PublicURL and PlainPort are optional.
type Options struct {
	Config
	Source *relay.Source
	Titles *titles.Store
	// Describe returns a stream's name and description. The server checks access before calling it.
	Describe func(media.LiveID) Station
	// Resolve returns the stream that has the given Station.Mount, or "" if there is none.
	Resolve func(ctx context.Context, name string) media.LiveID
	// Cover returns a track's cover art as a JPEG. The server checks access before calling it.
	Cover func(cover titles.Cover, large bool) ([]byte, error)
	// Public returns the public streams that are live on any node.
	Public func() []Station
	// PublicURL replaces a loopback address in the URLs that the server lists.
	PublicURL string
	// PlainPort is the port to offer to receivers that cannot use HTTPS.
	PlainPort uint16
	// HasOnlyHTTPS, if set, reports whether the sender of a request cannot reach PlainPort.
	HasOnlyHTTPS func(*http.Request) bool
	Sandbox      *sandbox.Sandbox
	Log          *slog.Logger
	Metrics      prometheus.Registerer
}

// Server serves a node's listeners. It is safe for concurrent use.
type Server struct {
	opts        Options
	metrics     metrics
	startedAt   time.Time
	listeners   listen.SlotCounter
	conversions chan struct{} // one token per ffmpeg process
	ctx         context.Context
	cancel      context.CancelFunc
	running     sync.WaitGroup // feeds and listeners

	mu    sync.Mutex
	feeds map[feedKey]*feed
}

type feedKey struct {
	stream media.LiveID
	format mpegaudio.Format
}

// New returns a server. The caller must close it.
func New(o Options) *Server {
	s := &Server{
		opts: o, metrics: newMetrics(o.Metrics), startedAt: time.Now(),
		listeners:   listen.SlotCounter{MaxTotal: o.MaxListeners, MaxPerClient: o.MaxPerAddress},
		conversions: make(chan struct{}, maxConversions), feeds: map[feedKey]*feed{},
	}
	s.ctx, s.cancel = context.WithCancel(context.Background())
	return s
}

// Close disconnects all listeners and waits for them.
func (s *Server) Close() {
	s.mu.Lock()
	s.cancel()
	s.mu.Unlock()
	s.running.Wait()
}

// join returns the feed of a stream in the format of c, and starts it if necessary. If join
// succeeds, the caller must call release.
func (s *Server) join(id media.LiveID, c media.Codec) (*feed, error) {
	key := feedKey{stream: id, format: audiopipe.FormatOf(c)}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.ctx.Err() != nil {
		return nil, errStopping
	}
	f := s.feeds[key]
	if f == nil {
		f = newFeed(s, key, c)
		s.feeds[key] = f
		s.running.Go(f.run)
	}
	f.listenerCount++
	s.running.Add(1)
	return f, nil
}

func (s *Server) release(f *feed) {
	s.mu.Lock()
	defer s.mu.Unlock()
	f.listenerCount--
	f.lastLeftAt = time.Now()
	s.running.Done()
}

// removeIfIdle removes a feed that has had no listeners for idleTimeout, and reports whether it
// did.
func (s *Server) removeIfIdle(f *feed) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	idle := f.listenerCount == 0 && time.Since(f.lastLeftAt) >= idleTimeout
	if idle {
		delete(s.feeds, f.feedKey)
	}
	return idle
}

// remove unregisters a feed that has ended, unless a new feed has already taken its key.
func (s *Server) remove(f *feed) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.feeds[f.feedKey] == f {
		delete(s.feeds, f.feedKey)
	}
}
