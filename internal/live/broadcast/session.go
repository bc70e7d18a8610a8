package broadcast

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"shoal/internal/live"
	"shoal/internal/media"
)

// ErrExpelled means that the server has ended the session, for example because another encoder took
// over or the node is stopping.
var ErrExpelled = errors.New("the encoder session has ended")

// ErrBitRate means that the encoder exceeded the stream's bit rate limit.
var ErrBitRate = errors.New("the bit rate exceeds this instance's limit: lower it in the encoder")

// ErrTooManyDiscontinuities means that the encoder's media has too many discontinuities.
var ErrTooManyDiscontinuities = errors.New("the encoder's timestamps or settings change too often: " +
	"restart it and send only one stream with this stream key")

// DisconnectReason is the reason why an encoder disconnected.
type DisconnectReason uint8

// The reasons for a disconnect.
const (
	CleanStop DisconnectReason = iota + 1 // such as RTMP's FCUnpublish or deleteStream
	Lost                                  // the connection broke or timed out
	Expelled                              // by the server: a violation, a takeover or shutdown
)

// String returns the name used in metrics and logs.
func (d DisconnectReason) String() string {
	switch d {
	case CleanStop:
		return "goodbye"
	case Lost:
		return "lost"
	case Expelled:
		return "expelled"
	}
	return "unknown"
}

// Session is one encoder's connection to a stream. Begin, Unit and Close must be called from one
// goroutine.
type Session struct {
	actor            *actor
	stream           *live.Stream
	cutter           Cutter
	epoch            media.Epoch
	request          Request // with its Key cleared
	key              string
	keyCheckedIndex  uint64       // the state index at which key was last valid; owned by the watcher
	formerKey        FormerKey    // set once key has been replaced; owned by the watcher
	hasStopped       *atomic.Bool // the encoder has left on purpose; shared by the sessions of a Feed
	presenter        string       // the presenter who logged in with key, if any
	program          string       // the program that the fallback is playing; guarded by the actor's mutex
	planned          bool         // the fallback is playing as scheduled; guarded by the actor's mutex
	delivered        mediaTally
	bitRateLimiter   windowLimiter
	alternateLimiter windowLimiter // limits the total bit rate of the alternate video tracks
	firstSegment     uint64        // the number of the first segment
	continues        bool          // the broadcast was already open
	nextSegment      uint64        // the last chunk's segment number plus one
	omitted          media.Omitted // filler counts that the claim collected from all nodes
	claimedAt        time.Time     // when the claim began
	closed           bool          // Close has been called
	begun            bool          // Begin has been called
	resumed          bool          // the broadcast was already open, and the stream has carried media
	flushing         bool          // Flush is running
	paused           bool          // the encoder has moved to the rehearsal for a break
	run              media.Begin   // the current run
	talk             talkFlag
	// skippingSince is set while the session drops its media, because a break began between two
	// keyframes. Its Feed clears it.
	skippingSince time.Time

	inDropout      atomic.Bool // this fallback is not recorded, because a show's source may return
	pendingSwitch  atomic.Pointer[epochSwitch]
	lastUnitNanos  atomic.Int64 // when the last unit came, in nanoseconds after openedAt
	receivedNanos  atomic.Int64 // the duration of the media so far
	draining       atomic.Bool  // a user has ended the broadcast; see drain
	openedAt       time.Time
	disconnectOnce *sync.Once
	done           chan struct{} // closed when the server ends the session
	ended          chan struct{} // closed when the session has ended

	writeMu sync.Mutex // held while the session adds to the stream
	evicted bool       // the stream no longer accepts the session's media
}

func newSession(a *actor, stream *live.Stream, epoch media.Epoch, r Request, limits Limits) *Session {
	key, previous := r.Key, r.previous
	r.Key, r.previous = "", nil
	s := &Session{
		actor:          a,
		stream:         stream,
		epoch:          epoch,
		request:        r,
		key:            key,
		bitRateLimiter: windowLimiter{limit: limits.BitRate * int64(bitRateWindow/time.Second), window: bitRateWindow},
		done:           make(chan struct{}),
		ended:          make(chan struct{}),
		disconnectOnce: new(sync.Once),
		hasStopped:     new(atomic.Bool),
	}
	if previous != nil {
		// The encoder has moved here from another session, and still waits on that Done channel.
		s.done, s.disconnectOnce, s.hasStopped = previous.done, previous.disconnectOnce, previous.hasStopped
	}
	s.alternateLimiter = s.bitRateLimiter
	s.openedAt = time.Now()
	return s
}

// Done returns a channel that is closed when the server ends the session. The caller must then stop
// receiving, pass on the media that it holds until that fails, and call Close.
func (s *Session) Done() <-chan struct{} { return s.done }

// Name returns the stream's name, for logs.
func (s *Session) Name() string { return s.actor.liveName() }

// Begin starts a run: a sequence of units (frames) with the same tracks and continuous timestamps.
func (s *Session) Begin(b media.Begin) error {
	if s.refusesMedia() {
		return ErrExpelled
	}
	if s.begun && !s.actor.allowRun(time.Now()) {
		return fmt.Errorf("more than %d discontinuities in %v: %w", maxRuns, runsWindow, ErrTooManyDiscontinuities)
	}
	s.begun = true
	s.actor.lives.Log.Info("media started", "live", s.Name(), "epoch", s.epoch.String(), "reason", b.Reason, "tracks", len(b.Tracks))
	s.actor.vitals.Begin(b, time.Now())
	s.run = b
	if s.awaitsKeyframe() {
		return nil
	}
	// If this node has claimed the stream again, the new run starts in the new epoch.
	pending := s.pendingSwitch.Load()
	if pending != nil {
		if err := s.switchEpoch(pending); err != nil {
			return err
		}
	}
	// The stream already has media, and the new timestamps must not overlap it.
	if s.resumed || pending != nil {
		b.NotBefore = timelineEnd(s.stream)
	}
	if err := s.cutter.Begin(b); err != nil {
		return fmt.Errorf("start segmenter: %w", err)
	}
	return nil
}

// Unit accepts the next audio or video frame.
func (s *Session) Unit(u media.Unit) error {
	// The last frames, which Flush passes on, are accepted even after the server has ended the
	// session.
	if s.refusesMedia() && !s.flushing {
		return ErrExpelled
	}
	now := time.Now()
	s.lastUnitNanos.Store(int64(now.Sub(s.openedAt)))
	s.countReceived(&u)
	// Final padding and a backlog that is drained arrive faster than real time, so they count
	// neither for the health report nor against the bit rate limit.
	isMetered := !s.flushing && !s.draining.Load()
	if isMetered {
		s.actor.vitals.Unit(&u, now)
	}
	// A repeated frame comes from the server, not from the encoder, so it does not count either.
	// Frames that waited for late audio come in a burst, so each counts at the time of its arrival.
	if isMetered && !u.Repeat && !s.bitRateLimiter.allow(int64(len(u.Payload))*8, cmp.Or(u.Arrival, now)) {
		return fmt.Errorf("more than %d bits in %v: %w", s.bitRateLimiter.limit, bitRateWindow, ErrBitRate)
	}
	if s.awaitsKeyframe() {
		return nil
	}
	u.Unrecorded = s.isUnrecorded(now) || s.inDropout.Load()
	if err := s.cutter.Unit(u); err != nil {
		return fmt.Errorf("segment media: %w", err)
	}
	return nil
}

// awaitsKeyframe reports whether the session is dropping its media until the next keyframe.
func (s *Session) awaitsKeyframe() bool { return !s.skippingSince.IsZero() }

// Close flushes the cutter and ends the session. Later calls do nothing.
func (s *Session) Close(d DisconnectReason) {
	if s.closed {
		return
	}
	s.closed = true
	if s.closedErr() != nil {
		d = Expelled
	}
	if err := s.cutter.Close(); err != nil && !errors.Is(err, live.ErrStaleEpoch) && !errors.Is(err, ErrExpelled) {
		s.actor.lives.Log.Error("failed to flush final segment", "live", s.Name(), "error", err)
	}
	s.actor.sessionEnded(s, d)
	close(s.ended)
}

// closedErr returns ErrExpelled if the server has ended the session.
func (s *Session) closedErr() error {
	select {
	case <-s.done:
		return ErrExpelled
	default:
		return nil
	}
}

// wait waits for the session to close, for at most d or until ctx ends.
func (s *Session) wait(ctx context.Context, d time.Duration) {
	timer := time.NewTimer(d)
	defer timer.Stop()
	select {
	case <-s.ended:
	case <-timer.C:
	case <-ctx.Done():
	}
}

// silence returns the time since the last unit, or since the session opened if there was none.
func (s *Session) silence() time.Duration {
	return time.Since(s.openedAt) - time.Duration(s.lastUnitNanos.Load())
}

// disconnect closes Done, which tells the protocol's server to drop the encoder.
func (s *Session) disconnect() { s.disconnectOnce.Do(func() { close(s.done) }) }

// evict disconnects the encoder and gives it up to d to flush its last media. Later media is
// dropped, because the caller is about to end the stream or pass it to another encoder.
func (s *Session) evict(ctx context.Context, d time.Duration) {
	s.disconnect()
	s.wait(ctx, d)
	s.writeMu.Lock()
	defer s.writeMu.Unlock()
	s.evicted = true
}

// write calls add, which changes the stream in memory, unless the session was evicted.
func (s *Session) write(add func() error) error {
	s.writeMu.Lock()
	defer s.writeMu.Unlock()
	if s.evicted {
		return ErrExpelled
	}
	return add()
}

// output is the cutter's Output. It writes to the stream and reports the stream's position.
type output struct{ *Session }

// Begin implements Output.
func (o output) Begin(i *media.Init) error {
	i.IsLocal = true
	if o.request.isFiller() { // a fallback without a scheduled show; unrelated to the filler segments below
		i.Reason = media.ReasonFallback
	}
	// The stream has an earlier init if this session resumes a broadcast or this is not its first
	// run.
	if o.resumed || i.Index > 0 {
		reuseInit(i, o.stream.Info().Init)
	}
	// Filler segments show black during a break. i.Fillers is how many of them precede this run,
	// and must not be lower than the number that any node has listed. local has this node's count, and
	// o.omitted that of all nodes. i.CountsFillers allows fillers after this run.
	local := o.stream.Position().Omitted
	canFill := o.actor.lives.SupportsFillers
	i.Fillers, i.CountsFillers = max(o.omitted.Fillers, local.Fillers), canFill == nil || canFill()
	// A node with 0.7.0 would repeat a frame of the fallback's video, even after that video is withdrawn.
	if o.request.Fallback && i.Track(media.Video) != nil {
		i.CountsFillers = false
	}
	// This is the first run after a break, so the fillers of that break must be added.
	if o.resumed && i.Index == 0 {
		i.Fillers = max(i.Fillers, o.stream.FillersOnReconnect())
		if local.Away == 0 { // Away is the break's length so far, so this node has not seen the break itself
			i.Fillers = max(i.Fillers, live.FillersSince(o.omitted, time.Since(o.claimedAt)))
		}
	}
	o.omitted.Away = 0 // the break is over, also for later epochs of this session
	return o.write(func() error { return o.stream.Begin(i) })
}

// Append implements Output. At each new segment it updates the claim's position and checks for a
// rollover.
func (o output) Append(c *media.Chunk) error {
	if err := o.write(func() error { return o.stream.Append(c) }); err != nil {
		return err
	}
	o.delivered.add(c)
	if n := c.Segment + 1; n != o.nextSegment {
		o.nextSegment = n
		o.actor.lives.Claims.Reached(o.actor.id, o.stream.Position())
		o.actor.checkRollover()
	}
	return nil
}
