package relay

import (
	"context"
	"errors"
	"net/netip"
	"sync"
	"time"

	"shoal/internal/live"
	"shoal/internal/media"
	"shoal/internal/network/httpd"
)

// refreshInterval is how often a subscription checks its stream and access while no media arrives.
const refreshInterval = time.Second

// Errors that refuse or end a subscription.
var (
	ErrNotLive     = errors.New("stream is not live")
	ErrForbidden   = errors.New("stream is not public and the access token is missing or invalid")
	ErrUnavailable = errors.New("server temporarily unavailable: try again in a moment")
)

// Request identifies a viewer of a stream.
type Request struct {
	Stream media.LiveID
	Query  string // raw URL query, which carries the access token
	// Transport names the protocol in viewer counts. Requests without it are not counted.
	Transport string
	From      netip.Addr   // the viewer's IP address
	Sender    httpd.Sender // empty for a protocol other than HTTP
}

// Source gives access to live streams for the protocols that push media to viewers, such as RTSP
// and WebRTC. It combines stream lookup, access checks and admission control.
type Source struct {
	Lives Lives
	Gate  interface {
		Gate
		WindowGate
	}
	// Capacity is consulted by Admit, but not by Find or Subscribe.
	Capacity Capacity
	// OnViewer, if set, is called when a subscription starts, and returns a function to call when
	// it ends.
	OnViewer func(Request) (release func())
}

// Authorize returns ErrNotLive, ErrForbidden or ErrUnavailable unless the viewer may watch the
// stream now.
func (s *Source) Authorize(r Request) error {
	switch s.Gate.Admit(r.Stream, r.Query) {
	case Open, Token:
		return nil
	case Unavailable:
		return ErrUnavailable
	case Unknown:
		return ErrNotLive
	}
	return ErrForbidden
}

// Find authorizes the viewer and returns the running stream, pulling it from another node if
// necessary. The stream's Info().Init is never nil.
func (s *Source) Find(ctx context.Context, r Request) (*live.Stream, error) {
	if err := s.Authorize(r); err != nil {
		return nil, err
	}
	if f, ok := s.Lives.(Follower); ok {
		_, _ = f.Follow(ctx, r.Stream) // after a failure, the lookup below finds no stream
	}
	stream, ok := s.Lives.Stream(r.Stream)
	if !ok {
		return nil, ErrNotLive
	}
	if i := stream.Info(); i.Ended || i.Init == nil || !s.Gate.AdmitEpoch(r.Stream, i.Init.Epoch, i.Ended) {
		return nil, ErrNotLive
	}
	return stream, nil
}

// Admit is like Find, but also reserves capacity for a new viewer, and fetches the media at which
// the viewer will start (see Preloader). It returns ErrFull if the node has no room. The callback
// returns the viewer's bit rate in bit/s, or an error if the output cannot serve the stream. If the
// callback is nil, Admit uses the bit rate of the main quality.
func (s *Source) Admit(ctx context.Context, r Request, bitRateOf func(*live.Stream) (int64, error)) (*live.Stream, error) {
	stream, err := s.Find(ctx, r)
	if err != nil {
		return nil, err
	}
	bitRate := BitRate(stream)
	if bitRateOf != nil {
		if bitRate, err = bitRateOf(stream); err != nil {
			return nil, err
		}
	}
	newcomer := Newcomer{Video: r.Stream, BitRate: bitRate, From: r.From, Sender: r.Sender}
	if err := s.Capacity.AdmitNewcomer(r.Query, newcomer); err != nil {
		return nil, err
	}
	if p, ok := s.Lives.(Preloader); ok {
		p.Preload(ctx, stream)
	}
	return stream, nil
}

// Subscription is a live.Viewer that enforces the stream's privacy on every chunk. It is used by
// one goroutine.
type Subscription struct {
	Stream *live.Stream

	source    *Source
	authorize func() error
	viewer    *live.Viewer
	refresh   *time.Ticker
	release   func()
	skipping  bool // chunks were withheld, so playback resumes at a keyframe
}

// Subscribe is like Find, and subscribes to the stream. The caller must close the subscription.
func (s *Source) Subscribe(ctx context.Context, r Request, o live.ViewerOptions) (*Subscription, error) {
	stream, err := s.Find(ctx, r)
	if err != nil {
		return nil, err
	}
	sub := s.Share(stream, o, func() error { return s.Authorize(r) })
	sub.release = s.Count(r)
	return sub, nil
}

// Share subscribes to a stream on behalf of several viewers, whose access the caller must enforce.
// The subscription calls authorize before it returns each chunk, and ends if that fails.
func (s *Source) Share(stream *live.Stream, o live.ViewerOptions, authorize func() error) *Subscription {
	return &Subscription{
		Stream: stream, source: s, authorize: authorize, viewer: stream.Watch(o),
		refresh: time.NewTicker(refreshInterval), release: func() {},
	}
}

// Count includes a viewer in the stream's audience until release is called. Callers of Subscribe do
// not need to call Count.
func (s *Source) Count(r Request) (release func()) {
	if s.OnViewer == nil || r.Transport == "" {
		return func() {}
	}
	return sync.OnceFunc(s.OnViewer(r))
}

// Next waits for the next chunk. It returns io.EOF when the broadcast has ended, and ErrForbidden
// or ErrNotLive when the viewer has lost access to it.
func (s *Subscription) Next(ctx context.Context) (live.Item, error) {
	for ctx.Err() == nil {
		item, ok, err := s.Poll()
		if err != nil {
			return item, err
		}
		if ok {
			return item, nil
		}
		select {
		case <-s.viewer.Ready():
		case <-ctx.Done():
		case <-s.refresh.C:
			if err := s.recheck(); err != nil {
				return live.Item{}, err
			}
		}
	}
	return live.Item{}, ctx.Err()
}

// Poll is like Next, but returns false instead of waiting. Use it to batch writes.
func (s *Subscription) Poll() (live.Item, bool, error) {
	for {
		item, ok, err := s.pollAuthorized()
		if !ok {
			return item, false, err
		}
		// A stream with a safety delay may still be playing media whose recording has been withdrawn.
		// Skip the chunks before the first allowed segment, and then restart at a keyframe.
		firstAllowed, _ := FirstSegment(s.source.Gate, s.Stream.ID())
		if item.Chunk.Segment >= firstAllowed && (!s.skipping || item.Keyframe) {
			item.Restart, s.skipping = item.Restart || s.skipping, false
			return item, true, nil
		}
		s.skipping = true
	}
}

// pollAuthorized returns the next chunk if one is ready and the viewer may still receive it. Once
// per refreshInterval, it also checks that the stream has not been replaced.
func (s *Subscription) pollAuthorized() (live.Item, bool, error) {
	item, ok, err := s.viewer.Next()
	if !ok {
		return live.Item{}, false, err
	}
	select {
	case <-s.refresh.C:
		err = s.recheck()
	default:
		err = s.authorize()
	}
	const streamHasEnded = false
	if err == nil && !s.source.Gate.AdmitEpoch(s.Stream.ID(), item.Chunk.Epoch, streamHasEnded) {
		err = ErrNotLive
	}
	if err != nil {
		return live.Item{}, false, err
	}
	return item, true, nil
}

// recheck returns an error if the stream was replaced or the viewer has lost access. Its lookup
// also keeps this node relaying a stream from another node (see Follower).
func (s *Subscription) recheck() error {
	if current, _ := s.source.Lives.Stream(s.Stream.ID()); current != s.Stream {
		return ErrNotLive
	}
	return s.authorize()
}

// Skips returns how many times the viewer fell behind and skipped to a keyframe.
func (s *Subscription) Skips() int { return s.viewer.Skips() }

// Close ends the subscription. It may be called more than once.
func (s *Subscription) Close() {
	s.refresh.Stop()
	s.viewer.Close()
	s.release()
}
