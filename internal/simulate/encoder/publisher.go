package encoder

import (
	"context"
	"fmt"
	"iter"
	"time"

	"shoal/internal/media/amf0"
	"shoal/internal/network/rtmp"
)

// Publisher sends a sequence of packets to an RTMP server in real time. Its fields must be set
// before Run. Each Run uses a new connection.
type Publisher struct {
	URL    string           // rtmp://HOST[:PORT]/live/KEY
	Source iter.Seq[Packet] // such as Clip.Loop(), optionally transformed
	Client rtmp.Options
	Mark   bool // stamp each H.264 and AAC frame with its send time (see encoder/stamp)
	Abort  bool // end with a TCP reset instead of unpublishing

	// Accepted, if set, is called once the server has accepted the stream, before the first packet.
	Accepted func()
	// Sent, if set, is called after each packet with the time just before it was sent, which is
	// also the time in its mark.
	Sent func(p Packet, at time.Time)
}

// Run publishes until the source or ctx ends, then disconnects and returns nil. It returns a
// *rtmp.RefusedError if the server rejects the stream, and otherwise errors from Dial or the
// network.
//
// A packet is never sent before it is due, measured on the monotonic clock from the first packet.
// After a delay, late packets are sent at once, so the stream does not drift.
func (p *Publisher) Run(ctx context.Context) error {
	c, err := rtmp.Dial(ctx, p.URL, p.Client)
	if err != nil {
		return err
	}
	// When ctx ends, give each write a short timeout, so that a blocked Send cannot keep Run from
	// returning.
	stop := context.AfterFunc(ctx, c.PrepareClose)
	defer stop()
	if p.Accepted != nil {
		p.Accepted()
	}
	m := newMarker()
	err = pace(ctx, c.Done(), p.Source, func(packet Packet) error { return p.send(c, m, packet) })
	if p.Abort {
		_ = c.Abort()
		return err
	}
	closeErr := c.Close()
	// A failure to close is reported only if the source ended normally, without cancellation.
	if err == nil && ctx.Err() == nil {
		err = closeErr
	}
	return err
}

func (p *Publisher) send(c *rtmp.Client, m *marker, packet Packet) error {
	now := time.Now()
	t := packet.Tag
	if p.Mark {
		var err error
		if t, err = m.mark(t, now); err != nil {
			return err
		}
	}
	body := t.Data
	if t.Type == Script { // like other encoders, ask the server to keep it for later viewers
		body = append(amf0.Append(nil, "@setDataFrame"), body...)
	}
	if err := c.Send(t.Type, uint32(t.Time), body); err != nil {
		return err
	}
	if p.Sent != nil {
		p.Sent(packet, now)
	}
	return nil
}

// pace calls the send function for each packet when the packet is due. It returns nil when the
// packets run out or ctx ends. If the given channel signals that the connection has closed, pace
// sends the next packet at once, so that the resulting error explains why.
func pace(ctx context.Context, connClosed <-chan struct{}, src iter.Seq[Packet], send func(Packet) error) error {
	start := time.Now()
	timer := time.NewTimer(0)
	defer timer.Stop()
	for p := range src {
		if wait := time.Until(start.Add(p.Due)); wait > 0 {
			timer.Reset(wait)
			select {
			case <-ctx.Done():
			case <-connClosed:
			case <-timer.C:
			}
		}
		if ctx.Err() != nil {
			return nil
		}
		if err := send(p); err != nil {
			if ctx.Err() != nil {
				return nil // errors no longer matter after cancellation
			}
			return fmt.Errorf("publish: %w", err)
		}
	}
	return nil
}
