// Package remote reads another server's live stream: a PeerTube or Shoal watch link, HLS, an
// Icecast stream or its playlist, or an SRT listener. It delivers the media in real time, and knows
// nothing about the broadcast that receives them.
package remote

import (
	"cmp"
	"context"
	"crypto/tls"
	"net/netip"
	"net/url"
	"sync"
	"sync/atomic"

	"shoal/ingest"
	"shoal/ingest/convert"
	"shoal/internal/media"
	"shoal/internal/media/mpegaudio"
	"shoal/internal/sys/budget"
	"shoal/internal/sys/sandbox"
)

// Sink receives a stream, on the goroutine that calls Source.Run.
type Sink interface {
	Announce(ingest.Announcement)
	Packet(ingest.Packet) error
	// SetTitle receives a track's title when the track starts.
	SetTitle(string)
}

// Options configures a Source. Only URL is required.
type Options struct {
	URL *url.URL
	// Username and Password are sent only to URL's host. For SRT, Password is the passphrase.
	Username, Password string
	// TLS replaces the default configuration for URL's host.
	TLS *tls.Config
	// AllowPrivate lets URL name a private address. A public URL can never lead to one.
	AllowPrivate bool
	// MaxHeight (pixels) and MaxBitRate (bit/s) limit the choice of an HLS variant, unless 0.
	MaxHeight, MaxBitRate int
	// Mute means that the sink ignores a video's audio, so a separate audio playlist is not read.
	Mute bool
	// Memory is shared by a node's Sources. Run fails if it has no room for the stream's buffers.
	Memory *budget.Pool
	// IsOwn reports whether a stream belongs to this instance.
	IsOwn func(context.Context, media.LiveID) bool

	Converter *convert.Converter
	// Format returns the format to which Icecast audio is converted in Sandbox, or the zero Format.
	Format  func(context.Context) mpegaudio.Format
	Sandbox *sandbox.Sandbox
}

// Source is a remote stream. It remembers what it has read, so that a later Run does not repeat it.
type Source struct {
	opts    Options
	client  *client
	cursors [2]cursor // of the main HLS playlist and of separate audio
	frames  history   // of an Icecast stream

	// variants are the HLS qualities that the URL has led to. They are kept for the next Run,
	// because their URLs may keep working after the access token in Options.URL has expired.
	variants       []*variant
	isLowerQuality atomic.Bool
}

// New returns a Source. It does not connect.
func New(o Options) *Source {
	return &Source{opts: o, client: newClient(o)}
}

// Addr returns the address of the latest connection.
func (s *Source) Addr() netip.AddrPort { return s.client.dialer.lastAddr() }

// Warning returns a problem that does not stop the running stream, or nil. It has a jobs.Reason.
func (s *Source) Warning() error {
	if s.isLowerQuality.Load() {
		return errLowerQuality
	}
	return nil
}

// isRadio reports whether the URL has delivered an Icecast stream before.
func (s *Source) isRadio() bool { return len(s.frames.hashes) > 0 }

// Run delivers the stream until it stops or ctx ends, and rides out short outages. It returns
// ErrOffline, ErrEnded, an error from the sink, or an error that has a jobs.Reason and no secrets.
// Calls must not overlap.
func (s *Source) Run(ctx context.Context, sink Sink) error {
	if s.opts.URL.Scheme == "srt" {
		return s.runSRT(ctx, sink)
	}
	defer s.client.http.CloseIdleConnections()
	defer s.client.memory.release()
	defer s.isLowerQuality.Store(false)
	var wg sync.WaitGroup
	defer wg.Wait()
	ctx, stop := context.WithCancelCause(ctx)
	defer stop(nil)

	found, err := s.resolve(ctx)
	if err != nil {
		found, err = s.resume(ctx, err)
	}
	if err != nil {
		return err
	}
	s.variants = found.variants
	shared := new(hlsState)
	// The URL was a watch link, and found.video is the API's description of the video. monitor
	// stops this Run when the video is no longer public.
	if found.video != nil {
		// Keep a later Run from resuming these variants. It must ask the API again, because only the
		// API can tell whether the video is still public.
		defer func() { s.variants = nil }()
		wg.Go(func() { stop(s.monitor(ctx, found.video, &shared.title)) })
	}
	if found.audio != nil { // an Icecast stream instead of HLS
		_, err = play(ctx, sink, []reader{newRadioReader(s, found.audio)}, nil)
		return err
	}
	return s.runHLS(ctx, sink, shared)
}

// resume is called when the URL that the user entered has failed with entryErr. If a variant from
// an earlier Run is still live, resume returns the earlier variants. That helps because the entered
// URL's access token is often needed only to start playback, and expires long before the variants'
// URLs do.
func (s *Source) resume(ctx context.Context, entryErr error) (target, error) {
	for _, v := range leaves(s.variants) {
		limited, cancel := context.WithTimeout(ctx, 2*probeTimeout)
		text, _, err := s.loadPlaylist(limited, v, 0)
		cancel()
		if list, _ := parsePlaylist(text); len(list.segments) > 0 && !list.ended {
			return target{variants: s.variants}, nil
		}
		// The entered URL's refusal may only mean that its token has expired. Report the
		// unreachable playlist instead, which is a temporary error.
		if hasReason(err, reasonUnreachable) && isDenied(entryErr) {
			entryErr = partError(reasonPlaylist, "the media playlist", err)
		}
	}
	return target{}, entryErr
}

// runHLS plays the stream until none of its variants works.
func (s *Source) runHLS(ctx context.Context, sink Sink, shared *hlsState) error {
	selector := newSelector(s)
	for {
		current, _ := selector.state()
		var readers []reader
		for i := range current.playlists {
			readers = append(readers, newHLSReader(s, selector, i, len(current.playlists), shared))
		}
		final, err := play(ctx, sink, readers, selector.run)
		s.client.memory.release()
		if final {
			return err
		}
		// After errNewLayout, the selector has already chosen the next variant.
		if err != errNewLayout && !selector.replace(ctx) {
			return cmp.Or(context.Cause(ctx), err)
		}
	}
}

// play sends the readers' media to the sink until they or supervise, which may be nil, fail. It
// always returns an error, which is final if another variant would not help.
func play(ctx context.Context, sink Sink, readers []reader, supervise func(context.Context) error) (final bool, err error) {
	var wg sync.WaitGroup
	defer wg.Wait()
	// When reading ends, the downloads stop but the pacer still sends what is queued. When playing
	// ends, both stop.
	playing, stopPlaying := context.WithCancelCause(ctx)
	defer stopPlaying(nil)
	reading, stopReading := context.WithCancelCause(playing)
	defer stopReading(nil)

	// After a failure, the media that is already buffered is still played, unless access is denied.
	onFailure := func(err error) {
		if isDenied(err) {
			stopPlaying(err)
		}
		stopReading(err)
	}
	if supervise != nil {
		wg.Go(func() { onFailure(supervise(reading)) })
	}
	p := pacer{sink: sink}
	for _, r := range readers {
		p.inputs = append(p.inputs, &input{queue: r.output()})
		wg.Go(func() {
			defer close(r.output().batches)
			err := r.read(reading)
			if err == ErrEnded { // the other reader may not have reached the end yet
				return
			}
			onFailure(err)
			if !r.output().hadFrames { // do not start a broadcast with half of the stream
				stopPlaying(context.Cause(reading))
			}
		})
	}
	if err := p.run(playing); err != nil && playing.Err() == nil {
		// The pacer or the sink has failed. Another variant can help only if the media was
		// malformed.
		return !hasReason(err, reasonFormat), err
	}
	err = cmp.Or(context.Cause(playing), context.Cause(reading), ErrEnded)
	return ctx.Err() != nil || isDenied(err), err
}

// reader downloads media into a queue.
type reader interface {
	output() *queue
	// read always returns an error.
	read(context.Context) error
}
