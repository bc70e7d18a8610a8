// Package rtp turns the RTP packets of one sender into ingest packets. It reorders packets, drops
// video that packet loss has made undecodable, derives decode times and puts the tracks on one
// clock.
//
// It does no network I/O and runs no timers. RTSP, pulled cameras and WHIP use it.
package rtp

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/bluenviron/gortsplib/v4/pkg/format"
	"github.com/pion/rtcp"
	"github.com/pion/rtp"

	"shoal/ingest"
	"shoal/ingest/convert"
	"shoal/internal/live/vitals"
	"shoal/internal/media"
)

// keyframeRequestInterval limits how often Options.OnKeyframeNeeded is called.
const keyframeRequestInterval = 500 * time.Millisecond

// maxMalformed is how many unreadable packets a track may send without a usable frame in between.
// The limit for video is high, because one loss makes the rest of a large keyframe unreadable.
var maxMalformed = [...]int{media.Video: 4000, media.Audio: 100}

// ErrMalformed reports a sender whose packets do not match the format that it declared.
var ErrMalformed = errors.New("too many consecutive malformed RTP packets")

// Sink is the part of ingest.Session that a Receiver uses.
type Sink interface {
	Announce(ingest.Announcement)
	Packet(ingest.Packet) error
}

// Options configures a Receiver. The callbacks are optional and are called from WriteRTP.
type Options struct {
	// Converter is required for G.711 and PCM.
	Converter *convert.Converter
	// ReorderDelay is how long the receiver waits for a missing packet. Use 0 if packets arrive in
	// order.
	ReorderDelay time.Duration
	// OnKeyframeNeeded is called twice a second while video waits for a keyframe.
	OnKeyframeNeeded func()
	// OnLoss is called with the number of packets that never arrived.
	OnLoss func(packets int)
}

// Receiver handles at most one audio track and one video track, which may have simulcast layers.
// Its methods and those of its tracks must not be called concurrently.
type Receiver struct {
	// Tracks has one track for each format given to NewReceiver, followed by the tracks from
	// AddLayer.
	Tracks []*Track

	ctx  context.Context
	opts Options
	sync synchronizer
}

// Track is one RTP stream. Its "media time" is its own timeline, which starts at 0 with its first
// packet.
type Track struct {
	receiver     *Receiver
	kind         media.Kind
	format       format.Format
	detector     *detector // nil without EnableFormatDetection
	layer        *layer    // nil without simulcast
	reorder      reorderer
	depacketizer depacketizer
	clock        clock

	lost                bool // a packet was lost since the last one with a payload
	malformedCount      int  // malformed packets since the last frame
	lastKeyframeRequest time.Time

	// Owned by the synchronizer.
	hasOffset bool
	offset    time.Duration // offset from media time to the session's clock
	lastDTS   time.Duration // decode time of the last frame, in media time
}

// depacketizer turns one track's packets, in order, into calls of Track.observe and Track.send.
type depacketizer interface {
	write(p *rtp.Packet, pts int64, afterLoss bool, at time.Time) error
	// reordered reports whether timestamps are expected to go backwards.
	reordered() bool
	close()
}

// NewReceiver announces the formats to sink. The context bounds audio conversion, so it must last
// as long as the session. The caller must close the Receiver before it closes the session.
func NewReceiver(ctx context.Context, sink Sink, formats []format.Format, opts Options) (*Receiver, error) {
	r := &Receiver{ctx: ctx, opts: opts, sync: synchronizer{sink: sink}}
	for _, f := range formats {
		if err := r.addTrack(f); err != nil {
			r.Close()
			return nil, err
		}
	}
	r.announce(vitals.Mismatch{}) // no problem with the audio is known yet
	return r, nil
}

func (r *Receiver) announce(m vitals.Mismatch) {
	r.sync.sink.Announce(ingest.Announcement{Video: r.sync.video != nil, Audio: r.sync.audio != nil, AudioMismatch: m})
}

func (r *Receiver) addTrack(f format.Format) error {
	t := &Track{receiver: r, kind: kindOf(f), reorder: reorderer{delay: r.opts.ReorderDelay}}
	slot := &r.sync.audio
	if t.kind == media.Video {
		slot = &r.sync.video
	}
	isUnsupported, isDuplicate := t.kind == 0, *slot != nil
	if isUnsupported || isDuplicate || f.ClockRate() <= 0 {
		return fmt.Errorf("unsupported or duplicate track %s", nameOf(f))
	}
	if err := t.setFormat(f); err != nil {
		return err
	}
	*slot, r.Tracks = t, append(r.Tracks, t)
	return nil
}

// setFormat starts or replaces the track's decoder.
func (t *Track) setFormat(f format.Format) error {
	next, err := newDepacketizer(t.receiver.ctx, t, f)
	if err != nil {
		if _, ok := errors.AsType[*ParametersError](err); !ok {
			err = &ParametersError{t.kind, err}
		}
		return err
	}
	if t.depacketizer != nil {
		t.depacketizer.close()
		t.receiver.sync.discard(t.kind)
	}
	t.format, t.depacketizer, t.malformedCount = f, next, 0
	t.setRate(f.ClockRate())
	return nil
}

// setRate changes the clock rate. The media time so far may be wrong, so the synchronizer computes
// the track's offset again.
func (t *Track) setRate(rate int) {
	if uint32(rate) != t.clock.rate {
		t.clock, t.hasOffset = newClock(rate), false
	}
}

// Close sends the media that is still held and stops audio conversion.
func (r *Receiver) Close() {
	for _, t := range r.Tracks {
		// A time in the future ends every wait for a missing packet.
		_ = t.drain(time.Now().Add(r.opts.ReorderDelay)) // the session ends either way
		t.depacketizer.close()
	}
	_ = r.sync.release()
}

// WriteRTP takes ownership of a packet that arrived at the given time. An error ends the session.
// The error comes from the sink or the converter, or is a *ParametersError, an *UnsupportedError,
// ErrFrameSize or ErrMalformed.
func (t *Track) WriteRTP(p *rtp.Packet, at time.Time) error {
	if t.detector != nil {
		ok, err := t.admit(p, at)
		if err != nil {
			return err
		}
		if !ok {
			return nil
		}
	}
	t.reorder.push(receivedPacket{p, at})
	// The receiver has no timers, so every packet also ends the other tracks' waits that have
	// expired.
	for _, t := range t.receiver.Tracks {
		if err := t.drain(at); err != nil {
			return err
		}
	}
	return nil
}

// WriteRTCP reads a sender report and ignores other packets.
func (t *Track) WriteRTCP(p rtcp.Packet) {
	if sr, ok := p.(*rtcp.SenderReport); ok {
		t.clock.setReport(senderReport{sr.NTPTime, sr.RTPTime})
	}
}

// SetStart sets the RTP timestamp that this track had at a moment common to all tracks. RTSP's
// RTP-Info header provides such timestamps. They align the tracks until sender reports arrive.
func (t *Track) SetStart(timestamp uint32) { t.clock.startStamp = &timestamp }

// drain depacketizes the packets that the reorder buffer is ready to release.
func (t *Track) drain(now time.Time) error {
	for {
		received, lost, ok := t.reorder.pop(now)
		if !ok {
			return nil
		}
		if onLoss := t.receiver.opts.OnLoss; lost > 0 && onLoss != nil {
			onLoss(lost)
		}
		t.lost = t.lost || lost > 0
		if len(received.packet.Payload) == 0 {
			continue // padding
		}
		if err := t.depacketize(received); err != nil {
			return err
		}
	}
}

// depacketize passes the next packet in sequence, which must have a payload, to the depacketizer.
func (t *Track) depacketize(received receivedPacket) error {
	if t.detector != nil {
		if err := t.detectFormat(received); err != nil {
			return err
		}
	}
	pts := t.clock.unwrap(received.packet.Timestamp, received.at, t.receiver.sync.start, t.depacketizer.reordered())
	if err := t.depacketizer.write(received.packet, pts, t.lost, received.at); err != nil {
		return err
	}
	t.lost = false
	if t.malformedCount > maxMalformed[t.kind] {
		return ErrMalformed
	}
	return nil
}

func (t *Track) countMalformed() { t.malformedCount++ }

func (t *Track) requestKeyframe(at time.Time) {
	if request := t.receiver.opts.OnKeyframeNeeded; request != nil && at.Sub(t.lastKeyframeRequest) >= keyframeRequestInterval {
		t.lastKeyframeRequest = at
		request()
	}
}

// observe records the arrival of a whole frame.
func (t *Track) observe(dts int64, at time.Time) {
	t.malformedCount = 0
	t.receiver.sync.observe(t, dts, at)
}

// send passes on a packet whose timestamps are in the track's media time.
func (t *Track) send(p ingest.Packet) error {
	p.Kind = t.kind
	return t.receiver.sync.send(t, p)
}
