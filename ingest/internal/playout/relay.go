package playout

import (
	"cmp"
	"context"
	"errors"
	"io"
	"sync"
	"sync/atomic"
	"time"

	"shoal/ingest"
	"shoal/ingest/icecast"
	"shoal/ingest/internal/remote"
	"shoal/internal/media"
	"shoal/internal/sys/retry"
)

const (
	// relayQueueLength holds the frames that arrive while the player ends a track.
	relayQueueLength = 256
	// connectTime is how long a relay may take to deliver audio before it counts as failed.
	connectTime                  = 10 * time.Second
	minRetryDelay, maxRetryDelay = 2 * time.Second, 30 * time.Second
)

var errNoAudio = errors.New("the stream sends no audio")

// Origin is a stream to relay.
type Origin struct {
	// ID changes if the relay must connect again.
	ID string
	// Options must include Format.
	Options remote.Options
}

// Frame is one MP3 or ADTS frame of a relayed stream.
type Frame struct {
	Codec media.Codec
	Data  []byte
	Title string
}

// Relay reads an Origin in the background, and reconnects until it is closed.
type Relay struct {
	Origin
	// Frames delivers the audio in real time and in the station's format.
	Frames <-chan Frame

	frames  chan Frame
	started time.Time
	cancel  context.CancelFunc
	running sync.WaitGroup
	err     atomic.Pointer[error]
	title   atomic.Value // string
}

// StartRelay connects to an origin after a delay. The failure argument is the error that ended an
// earlier Relay, or nil. Err returns it until the new Relay has an error of its own.
func StartRelay(ctx context.Context, o Origin, failure error, delay time.Duration) *Relay {
	r := &Relay{Origin: o, frames: make(chan Frame, relayQueueLength), started: time.Now()}
	r.Frames = r.frames
	r.title.Store("")
	r.err.Store(&failure)
	ctx, r.cancel = context.WithCancel(ctx)
	r.running.Go(func() {
		source, backoff := remote.New(o.Options), retry.Backoff{Min: minRetryDelay, Max: maxRetryDelay}
		for err := retry.Sleep(ctx, delay); err == nil; err = backoff.Wait(ctx) {
			began := time.Now()
			readErr := r.read(ctx, source)
			r.err.Store(&readErr)
			// After a connection that has lasted a while, retry with the shortest delay again.
			if time.Since(began) > maxRetryDelay {
				backoff.Reset()
			}
		}
	})
	return r
}

// Close disconnects.
func (r *Relay) Close() {
	r.cancel()
	r.running.Wait()
}

// Ready reports whether audio is waiting. r may be nil.
func (r *Relay) Ready() bool { return r != nil && len(r.frames) > 0 }

// Err explains why the relay is not Ready. It is nil while the first connection is being made.
func (r *Relay) Err() error {
	if err := *r.err.Load(); err != nil {
		return err
	}
	if time.Since(r.started) < connectTime {
		return nil
	}
	return errNoAudio
}

// read handles one connection. The source's audio is written to a pipe as MP3 or ADTS frames,
// whatever protocol has carried it. icecast.Demux reads the pipe as if it were an Icecast source,
// and converts the audio to the station's format.
func (r *Relay) read(ctx context.Context, source *remote.Source) error {
	in, out := io.Pipe()
	var codec media.Codec
	var demuxer sync.WaitGroup
	demuxer.Go(func() {
		in.CloseWithError(icecast.Demux(ctx, in, icecast.DemuxOptions{
			Converter: r.Options.Converter, Format: r.Options.Format(ctx), Sandbox: r.Options.Sandbox, SetTitle: func(string) {},
			Packet: func(p ingest.Packet) error {
				if p.Codec != nil { // not a frame, but the parameters of the following ones
					codec = p.Codec
					return nil
				}
				select {
				case r.frames <- Frame{Codec: codec, Data: p.Data, Title: r.title.Load().(string)}:
					return nil
				case <-ctx.Done():
					return ctx.Err()
				}
			},
		}))
	})
	defer demuxer.Wait()
	defer out.Close()
	// The source writes its frames into the pipe, from which the demuxer above reads them.
	return cmp.Or(source.Run(ctx, &relaySink{relay: r, out: out}), remote.ErrEnded)
}

// relaySink writes a source's audio frames to out, and passes its titles to the relay.
type relaySink struct {
	relay  *Relay
	framer Framer
	out    io.Writer
}

func (s *relaySink) Announce(ingest.Announcement) {}

func (s *relaySink) SetTitle(title string) { s.relay.title.Store(title) }

func (s *relaySink) Packet(p ingest.Packet) error {
	frames, err := s.framer.Frames(p)
	if len(frames) > 0 {
		_, err = s.out.Write(frames)
	}
	return err
}
