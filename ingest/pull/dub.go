package pull

import (
	"time"

	"shoal/ingest"
	"shoal/internal/live/broadcast"
	"shoal/internal/live/vitals"
	"shoal/internal/media"
	"shoal/internal/media/codec"
)

const (
	// audioTimeout is how long a video frame waits for the audio that goes with it.
	audioTimeout = time.Second
	// maxQueued limits the packets of each track. It holds 21 s of audio.
	maxQueued = 1024
	// dubTimescale makes a tick a microsecond.
	dubTimescale = uint32(time.Second / time.Microsecond)
)

// cardCodec is the format of SoundCards.Listen: stereo AAC-LC at 48 kHz. Parsing it cannot fail.
var cardCodec, _ = codec.ParseAAC([]byte{0x11, 0x90})

// dubber is a session that adds a sound card's audio to a camera's video.
//
// The two devices have their own clocks, so both tracks are moved to the node's: the audio by
// package capture, and the video by cameraClock. Only video packets cause output. A camera that
// stops therefore stops the stream, while the normalizer replaces missing audio with silence.
type dubber struct {
	ingest.Session
	origin time.Time     // time 0 of the output
	offset time.Duration // added to the audio's times
	audio  chan cardFrame

	clock     cameraClock
	video     []ingest.Packet // frames that wait for audio
	nextAudio *cardFrame      // taken from the channel, but later than the video so far
	started   bool            // a video frame has been sent
	videoTime time.Duration   // of the last frame sent
}

var _ ingest.Rejecter = (*dubber)(nil)

type cardFrame struct {
	data []byte
	time time.Duration
}

func newDubber(s ingest.Session, origin time.Time, offset time.Duration) *dubber {
	return &dubber{Session: s, origin: origin, offset: offset, audio: make(chan cardFrame, maxQueued)}
}

// addAudio queues a frame, or drops it if the camera has stalled. Any goroutine may call it.
func (d *dubber) addAudio(data []byte, recorded time.Time) {
	select {
	case d.audio <- cardFrame{data: data, time: recorded.Sub(d.origin) + d.offset}:
	default:
	}
}

// Announce adds the audio track.
func (d *dubber) Announce(a ingest.Announcement) {
	a.Audio = true
	d.Session.Announce(a)
}

// Reject implements ingest.Rejecter.
func (d *dubber) Reject(r vitals.Rejection) {
	if rejecter, ok := d.Session.(ingest.Rejecter); ok {
		rejecter.Reject(r)
	}
}

// Packet accepts a video packet, and sends whatever is ready of both tracks.
func (d *dubber) Packet(p ingest.Packet) error {
	if isFrame := p.Codec == nil; isFrame {
		d.clock.observe(media.TicksToDuration(p.DTS, p.Timescale), p.Arrival.Sub(d.origin))
	}
	d.video = append(d.video, p)
	// A negative offset pairs each frame with audio that is recorded later, so the video waits
	// longer.
	return d.release(p.Arrival, audioTimeout+max(-d.offset, 0))
}

// Close sends the remaining video and closes the session.
func (d *dubber) Close(reason broadcast.DisconnectReason) {
	_ = d.release(time.Now(), 0) // the session may have ended already
	d.Session.Close(reason)
}

// release sends the video that has its audio or has waited for timeout. The first frame always
// waits, because many cameras begin with a burst of old frames, which would mislead the clock.
func (d *dubber) release(now time.Time, timeout time.Duration) error {
	for len(d.video) > 0 {
		p := d.video[0]
		if d.started && p.Codec == nil {
			until := d.clock.convert(media.TicksToDuration(p.DTS, p.Timescale))
			if err := d.sendAudio(until, now); err != nil {
				return err
			}
		}
		// If nextAudio is set, it is later than this video frame, so all of the frame's audio has
		// been sent. Otherwise the frame waits for more audio.
		canWait := now.Sub(p.Arrival) < timeout && len(d.video) < maxQueued
		if d.nextAudio == nil && canWait {
			return nil
		}
		d.video[0] = ingest.Packet{} // frees the frame
		d.video = d.video[1:]
		if err := d.sendVideo(p, now); err != nil {
			return err
		}
	}
	return nil
}

func (d *dubber) sendVideo(p ingest.Packet, now time.Time) error {
	if p.Codec != nil { // codec parameters take the time of the last frame
		return d.send(p, d.videoTime, 0, now)
	}
	d.videoTime = d.clock.convert(media.TicksToDuration(p.DTS, p.Timescale))
	if !d.started {
		// The broadcast needs an audio track from the start, even if the card is unplugged.
		d.started = true
		if err := d.send(ingest.Packet{Kind: media.Audio, Codec: cardCodec}, d.videoTime, 0, now); err != nil {
			return err
		}
	}
	return d.send(p, d.videoTime, media.TicksToDuration(p.PTS-p.DTS, p.Timescale), now)
}

// sendAudio sends the audio up to a time. Afterwards, nextAudio is nil if some is still missing.
func (d *dubber) sendAudio(until time.Duration, now time.Time) error {
	for d.nextAudio != nil || len(d.audio) > 0 {
		if d.nextAudio == nil {
			d.nextAudio = new(<-d.audio)
		}
		frame := d.nextAudio
		if frame.time > until {
			break
		}
		d.nextAudio = nil
		// Delay keeps the normalizer from mistaking very late audio for a jump of its clock.
		p := ingest.Packet{Kind: media.Audio, Data: frame.data, Delay: max(d.videoTime-frame.time, 0)}
		if err := d.send(p, frame.time, 0, now); err != nil {
			return err
		}
	}
	return nil
}

func (d *dubber) send(p ingest.Packet, decodeTime, reorderDelay time.Duration, now time.Time) error {
	p.Timescale = dubTimescale
	p.DTS = decodeTime.Microseconds()
	p.PTS = (decodeTime + reorderDelay).Microseconds()
	p.Arrival = now
	return d.Session.Packet(p)
}
