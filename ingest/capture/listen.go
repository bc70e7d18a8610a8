package capture

import (
	"context"
	"time"

	"shoal/ingest"
	"shoal/internal/live/broadcast"
)

// Listen captures a sound card for another source, until ctx ends or the card fails. It calls emit
// with each frame, which is stereo AAC-LC at 48 kHz, and the time at which the card recorded it.
func (svc *Service) Listen(ctx context.Context, s Setting, emit func(frame []byte, at time.Time)) error {
	return withReason(svc.Capturer.Run(ctx, s, listener(emit).target()))
}

// listener is the session behind Listen.
type listener func(frame []byte, at time.Time)

func (l listener) target() Target {
	return Target{
		Open:      func(context.Context) (ingest.Session, error) { return l, nil },
		Departure: func() broadcast.DisconnectReason { return broadcast.Lost },
		wantsAge:  true,
	}
}

func (listener) Announce(ingest.Announcement)     {}
func (listener) Close(broadcast.DisconnectReason) {}
func (listener) Done() <-chan struct{}            { return nil }

func (l listener) Packet(p ingest.Packet) error {
	if p.Codec == nil {
		l(p.Data, p.Arrival.Add(-p.Delay))
	}
	return nil
}

// timestampZero returns the system time that is timestamp 0 for an ffmpeg that started at origin.
// inputArgs passes it to ffmpeg as the input offset.
func timestampZero(origin time.Time) time.Time { return time.Unix(origin.Unix()-1, 0) }

// ageOf returns how long before its arrival a packet was recorded.
func ageOf(p ingest.Packet, origin time.Time) time.Duration {
	const wrap = 1 << 31 * time.Millisecond // of ffmpeg's FLV timestamps, after 25 days
	age := p.Arrival.Sub(timestampZero(origin)) - time.Duration(p.Time)*time.Millisecond
	// Each time that the timestamp wraps, age grows by wrap. Remove those multiples.
	return age - age.Round(wrap)
}
