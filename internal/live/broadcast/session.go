package broadcast

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"shoal/internal/live"
	"shoal/internal/media"
)

// ErrExpelled says that the session is over: another encoder has the live, or the node stops.
var ErrExpelled = errors.New("the encoder session has ended")

// ErrBitRate says that an encoder has sent more than its live may.
var ErrBitRate = errors.New("the bit rate exceeds this instance's limit: lower it in the encoder")

// ErrRestless says that an encoder's media begin anew all the time.
var ErrRestless = errors.New("the encoder's timestamps or settings change too often: restart it and send only one stream with this stream key")

// Departure is how an encoder went away.
type Departure uint8

// The ways to go.
const (
	Goodbye  Departure = iota + 1 // it said that it ends (RTMP FCUnpublish, deleteStream, closeStream)
	Lost                          // the connection broke or fell silent
	Expelled                      // we closed it: it broke a rule, another took over, or the node stops
)

// String is the departure as metrics and logs name it.
func (d Departure) String() string {
	switch d {
	case Goodbye:
		return "goodbye"
	case Lost:
		return "lost"
	case Expelled:
		return "expelled"
	}
	return "unknown"
}

// Session is one encoder's time on a live, in one epoch. Begin, Unit and Close are called from one goroutine.
type Session struct {
	actor    *actor
	stream   *live.Stream
	cutter   Cutter
	epoch    media.Epoch
	request  Request // without the key
	key      string
	meter    meter
	extra    meter  // of the alternate video tracks together
	segment  uint64 // of the last chunk
	closed   bool
	begun    bool
	resumed  bool
	flushing bool
	run      media.Begin   // that is in force
	shift    time.Duration // of its clock, where the cutter has begun in the middle of it

	next    atomic.Pointer[succession]
	heard   atomic.Int64 // when the last unit came, in nanoseconds after opened
	opened  time.Time
	expelMe *sync.Once
	done    chan struct{}
	left    chan struct{} // closed when the session has ended

	writing sync.Mutex // held while the session adds to the stream
	evicted bool       // the stream no longer accepts the session's media
}

func newSession(a *actor, stream *live.Stream, epoch media.Epoch, r Request, limits Limits) *Session {
	key, previous := r.Key, r.previous
	r.Key, r.previous = "", nil
	s := &Session{
		actor: a, stream: stream, epoch: epoch, request: r, key: key, meter: meter{limit: limits.BitRate * int64(meterSpan/time.Second), span: meterSpan},
		done: make(chan struct{}), left: make(chan struct{}), expelMe: new(sync.Once),
	}
	if previous != nil {
		s.done, s.expelMe = previous.done, previous.expelMe
	}
	s.extra = s.meter
	s.opened = time.Now()
	return s
}

// Done is closed when the session is over before its encoder is: whoever feeds it then closes it.
func (s *Session) Done() <-chan struct{} { return s.done }

// Name is what the session publishes to, for logs.
func (s *Session) Name() string { return s.actor.liveName() }

// Begin takes the start of a run of units.
func (s *Session) Begin(b media.Begin) error {
	if err := s.over(); err != nil {
		return err
	}
	if s.begun && !s.actor.mayBegin(time.Now()) {
		return fmt.Errorf("more than %d discontinuities in %v: %w", maxRuns, runsSpan, ErrRestless)
	}
	s.begun = true
	s.actor.lives.Log.Info("media started", "live", s.Name(), "epoch", s.epoch.String(), "reason", b.Reason, "tracks", len(b.Tracks))
	s.actor.vitals.Begin(b, time.Now())
	s.run, s.shift = b, 0
	if n := s.next.Load(); n != nil {
		if err := s.succeed(n); err != nil {
			return err
		}
	}
	if s.resumed {
		b.NotBefore = timelineEnd(s.stream)
	}
	if err := s.cutter.Begin(b); err != nil {
		return fmt.Errorf("start segmenter: %w", err)
	}
	return nil
}

// Unit takes the next unit.
func (s *Session) Unit(u media.Unit) error {
	if err := s.over(); err != nil && !s.flushing {
		return err
	}
	now := time.Now()
	s.heard.Store(int64(now.Sub(s.opened)))
	if !s.flushing {
		s.actor.vitals.Unit(&u, now)
	}
	if !s.flushing && !u.Repeat && !s.meter.pass(int64(len(u.Payload))*8, now) {
		return fmt.Errorf("more than %d bits in %v: %w", s.meter.limit, meterSpan, ErrBitRate)
	}
	if n := s.next.Load(); n != nil && s.turns(&u, n, now) {
		if err := s.turn(&u, n); err != nil {
			return err
		}
	}
	if !s.move(&u) {
		return nil
	}
	if err := s.cutter.Unit(u); err != nil {
		return fmt.Errorf("segment media: %w", err)
	}
	return nil
}

// Close ends the session; what was not cut yet is cut. Only the first call counts.
func (s *Session) Close(d Departure) {
	if s.closed {
		return
	}
	s.closed = true
	if s.over() != nil {
		d = Expelled
	}
	if err := s.cutter.Close(); err != nil && !errors.Is(err, live.ErrEpoch) && !errors.Is(err, ErrExpelled) {
		s.actor.lives.Log.Error("failed to flush final segment", "live", s.Name(), "err", err)
	}
	s.actor.left(s, d)
	close(s.left)
}

func (s *Session) over() error {
	select {
	case <-s.done:
		return ErrExpelled
	default:
		return nil
	}
}

// wait returns when the session has ended, at the latest after d or when ctx ends.
func (s *Session) wait(ctx context.Context, d time.Duration) {
	timer := time.NewTimer(d)
	defer timer.Stop()
	select {
	case <-s.left:
	case <-timer.C:
	case <-ctx.Done():
	}
}

func (s *Session) silent() time.Duration { return time.Since(s.opened) - time.Duration(s.heard.Load()) }

func (s *Session) expel() { s.expelMe.Do(func() { close(s.done) }) }

// evict expels the encoder and gives it up to d to flush its last media. Anything later is dropped,
// because the caller goes on to end the stream or to pass it to another encoder.
func (s *Session) evict(ctx context.Context, d time.Duration) {
	s.expel()
	s.wait(ctx, d)
	s.writing.Lock()
	defer s.writing.Unlock()
	s.evicted = true
}

// write calls add, which changes the stream in memory, unless the session was evicted.
func (s *Session) write(add func() error) error {
	s.writing.Lock()
	defer s.writing.Unlock()
	if s.evicted {
		return ErrExpelled
	}
	return add()
}

// output is what a session's cutter writes to: the stream, with an eye on how far its numbers get.
type output struct{ *Session }

// Begin passes an init on.
func (o output) Begin(i *media.Init) error {
	if o.resumed || i.Index > 0 {
		reuseInit(i, o.stream.Info().Init)
	}
	return o.write(func() error { return o.stream.Begin(i) })
}

// Append passes a chunk on, and tells the claims about a new segment.
func (o output) Append(c *media.Chunk) error {
	if err := o.write(func() error { return o.stream.Append(c) }); err != nil {
		return err
	}
	if n := c.Segment + 1; n != o.segment {
		o.segment = n
		o.actor.lives.Claims.Reached(o.actor.id, o.stream.Position())
		o.actor.checkRollover()
	}
	return nil
}
