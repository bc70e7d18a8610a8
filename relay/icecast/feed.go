package icecast

import (
	"errors"
	"fmt"
	"time"

	"shoal/internal/media"
	"shoal/internal/media/audiopipe"
	"shoal/internal/sys/ffmpeg"
	"shoal/internal/sys/retry"
	"shoal/relay"
)

// A feed collects audio in blocks, which are short runs of frames, and publishes them to its ring.
// The ring is a buffer of recent blocks from which all listeners read. A new listener first gets a
// burst of recent audio (burstDuration) that fills the receiver's buffer. An epoch is a number that
// increases when a new encoder connection takes over the stream.

const (
	// sendInterval is the time between writes to a listener. Receivers buffer much more than this,
	// so the added latency does not matter.
	sendInterval = 500 * time.Millisecond
	// silenceDelay is how long audio may be missing before silence replaces it. It is shorter than
	// burstDuration, so that receivers' buffers do not empty, and longer than the pauses that occur
	// normally, because audio arrives in whole Ogg pages and LL-HLS parts.
	silenceDelay = 4 * time.Second
	// offAirTimeout is how long listeners stay connected after the last audio of an ended stream.
	// It covers the gap between one presenter and the next.
	offAirTimeout = 30 * time.Second
	// idleTimeout is how long an unused or failed feed is kept, so that reconnecting clients cannot
	// make the node start ffmpeg more often than this.
	idleTimeout = 10 * time.Second
)

var errNoConverter = errors.New("this stream's audio must be converted for radio players")

// feed produces a stream's audio in one fixed format, for all listeners of that format. It converts
// the audio if the source sends a different format.
type feed struct {
	feedKey
	server *Server
	codec  media.Codec
	ring   *ring
	ready  chan struct{} // closed when the first blocks, if any, are in the ring

	// Guarded by the server's mutex.
	listenerCount int
	lastLeftAt    time.Time

	// Owned by run.
	reader      windowReader
	converter   *converter  // nil while the source's frames pass through
	sourceCodec media.Codec // codec of the last chunk
	epoch       media.Epoch // epoch of the last chunk
	segment     uint64      // segment number of the last chunk
	pending     []block     // not yet published to the ring
	lastAudioAt time.Time
	filledUntil time.Time // audio or silence has been sent up to this time
}

func newFeed(s *Server, key feedKey, c media.Codec) *feed {
	now := time.Now()
	return &feed{
		feedKey: key, server: s, codec: c, ring: newRing(), ready: make(chan struct{}),
		reader: windowReader{source: s.opts.Source, id: key.stream}, lastAudioAt: now, filledUntil: now,
	}
}

// run publishes audio every sendInterval until the feed fails, has no listeners for idleTimeout, or
// the server stops. It then removes the feed from the server.
func (f *feed) run() {
	s := f.server
	defer s.remove(f)
	err := f.publishNext()
	close(f.ready)
	tick := time.NewTicker(sendInterval)
	defer tick.Stop()
	for err == nil && !s.removeIfIdle(f) {
		select {
		case <-tick.C:
			err = f.publishNext()
		case <-s.ctx.Done():
			err = errStopping
			f.ring.publish(nil, err)
		}
	}
	if f.converter != nil {
		f.converter.stop()
	}
	if errors.Is(err, errConversion) && s.ctx.Err() == nil {
		s.opts.Log.Warn("cannot convert audio for radio listeners", "live", f.stream, "error", err)
		// Keep the failed feed for a while, so that reconnecting clients do not restart ffmpeg at once.
		_ = retry.Sleep(s.ctx, idleTimeout)
	}
}

// publishNext publishes the stream's new audio, or silence if the audio is overdue. After an error,
// the ring has ended.
func (f *feed) publishNext() error {
	chunks, isLive := f.reader.next(f.server.ctx)
	err := f.addChunks(chunks)
	now := time.Now()
	switch sinceAudio := now.Sub(f.lastAudioAt); {
	case len(f.pending) > 0:
		f.lastAudioAt, f.filledUntil = now, now
	case !isLive && sinceAudio >= offAirTimeout:
		err = relay.ErrNotLive
	case sinceAudio >= silenceDelay:
		f.addSilence(now)
	}
	title, _ := f.server.opts.Titles.Get(f.stream)
	metadata := icyMetadata(title)
	for i := range f.pending {
		f.pending[i].title = metadata
	}
	f.ring.publish(f.pending, err)
	f.pending = nil
	return err
}

// addChunks appends the chunks' audio to the pending blocks, through the converter if there is one.
func (f *feed) addChunks(chunks []audioChunk) error {
	for _, c := range chunks {
		if err := f.updateConverter(c); err != nil {
			return err
		}
		f.segment = c.Segment
		if f.converter != nil {
			f.converter.add(c.Chunk)
			continue
		}
		b := f.blockFor(c.Length())
		for sample := range c.Samples() {
			b.data = audiopipe.AppendFrame(b.data, f.format, sample.Payload)
		}
	}
	if f.converter == nil {
		return nil
	}
	err := f.converter.flush()
	f.addConverted()
	return err
}

// updateConverter replaces the converter if the chunk comes from a new encoder connection or has
// different codec parameters. No converter is used if the source already has the feed's format.
func (f *feed) updateConverter(c audioChunk) error {
	if f.sourceCodec != nil && c.Epoch == f.epoch && audiopipe.SameParameters(c.codec, f.sourceCodec) {
		return nil
	}
	if f.converter != nil {
		f.converter.finish()
		f.addConverted()
		f.converter = nil
	}
	f.sourceCodec, f.epoch = c.codec, c.Epoch
	source := audiopipe.FormatOf(c.codec)
	if source == f.format {
		return nil
	}
	err := ffmpeg.Check()
	if err == nil {
		f.converter, err = startConverter(f.server, c.codec, f.format)
	}
	// If no converter could start but the codec is the same, the frames pass through unchanged. Most
	// decoders can handle a new sample rate.
	if err != nil && source.Codec != f.format.Codec {
		return fmt.Errorf("%w, but %w", errNoConverter, err)
	}
	return nil
}

func (f *feed) addConverted() {
	for _, frame := range f.converter.takeFrames() {
		b := f.blockFor(frame.duration)
		b.data = append(b.data, frame.data...)
	}
}

// addSilence appends silent frames that cover the time from f.filledUntil to the given time.
func (f *feed) addSilence(until time.Time) {
	frame := audiopipe.AppendFrame(nil, f.format, f.codec.Silence())
	rate := uint32(f.format.SampleRate)
	duration := media.TicksToDuration(f.codec.FrameTicks(rate), rate)
	for ; f.filledUntil.Before(until); f.filledUntil = f.filledUntil.Add(duration) {
		b := f.blockFor(duration)
		b.data = append(b.data, frame...)
	}
}

// blockFor returns the pending block to which the caller must append audio of duration d. Blocks
// stay short, because a new listener's initial burst consists of whole blocks.
func (f *feed) blockFor(d time.Duration) *block {
	if n := len(f.pending); n == 0 || f.pending[n-1].epoch != f.epoch || f.pending[n-1].duration >= 2*sendInterval {
		f.pending = append(f.pending, block{epoch: f.epoch, segment: f.segment})
	}
	b := &f.pending[len(f.pending)-1]
	b.duration += d
	return b
}
