package capture

import (
	"context"
	"time"

	"shoal/ingest"
	"shoal/internal/live/broadcast"
)

// Listen captures a sound card without publishing it, so that another source can use its audio. It
// runs until ctx ends or the card fails. It calls emit with each frame, which is stereo AAC-LC at
// 48 kHz, and the time at which the card recorded it.
func (svc *Service) Listen(ctx context.Context, s Setting, emit func(frame []byte, at time.Time)) error {
	return withReason(svc.Capturer.Run(ctx, s, listener(emit).target()))
}

// listener adapts Listen's callback to ingest.Session, so that a capture delivers its frames to the
// callback instead of a broadcast.
type listener func(frame []byte, at time.Time)

// target returns a Target that publishes to l. With wantsAge, Packet.Delay holds each packet's age
// (see ageOf), from which listener.Packet computes the recording time. The value of Departure does
// not matter, because listener.Close ignores it.
func (l listener) target() Target {
	return Target{
		Open:      func(context.Context) (ingest.Session, error) { return l, nil },
		Departure: func() broadcast.DisconnectReason { return broadcast.Lost },
		wantsAge:  true,
	}
}

// A listener has no broadcast to announce or close. Only the capture can end it, so Done returns a
// nil channel, which is never ready.
func (listener) Announce(ingest.Announcement)     {}
func (listener) Close(broadcast.DisconnectReason) {}
func (listener) Done() <-chan struct{}            { return nil }

// Packet passes a frame to the callback. It skips the packet that declares the codec, because the
// format is always the same.
func (l listener) Packet(p ingest.Packet) error {
	isFrame := p.Codec == nil
	if isFrame {
		recordedAt := p.Arrival.Add(-p.Delay)
		l(p.Data, recordedAt)
	}
	return nil
}

// timestampZero returns the system time that is timestamp 0 for an ffmpeg that started at origin.
// It is a whole second, because inputArgs passes it to ffmpeg in seconds. It lies at least one
// second before origin, so a packet that is stamped slightly before origin still has a positive
// timestamp.
func timestampZero(origin time.Time) time.Time { return time.Unix(origin.Unix()-1, 0) }

// ageOf returns how long before its arrival a packet was recorded. The origin is when ffmpeg
// started.
func ageOf(p ingest.Packet, origin time.Time) time.Duration {
	// ffmpeg's FLV timestamps have 31 bits, so they return to 0 after about 25 days.
	const wrap = 1 << 31 * time.Millisecond
	age := p.Arrival.Sub(timestampZero(origin)) - time.Duration(p.Time)*time.Millisecond
	// Each time that the timestamp wraps, age grows by wrap. Remove those multiples.
	return age - age.Round(wrap)
}
