package broadcast

import (
	"context"
	"errors"
	"math"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"shoal/internal/live"
	"shoal/internal/live/vitals"
	"shoal/internal/media"
)

const (
	// leaving is how long an encoder waits for the one whose key it has to be gone.
	leaving = 250 * time.Millisecond
	// doubt is how long it takes until a change whose outcome was not known is made, or never will be.
	doubt = 15 * time.Second
	// linger is how long a live that has ended stays in memory: viewers play its last seconds, and pages learn of the end.
	linger = 2 * time.Minute
)

// errForgotten says that an actor was dropped between finding and using it.
var errForgotten = errors.New("stream state was released")

// actor is the one owner of what becomes of a live. All changes of its state go through its lock; none of them waits
// for a disk or a network.
type actor struct {
	id     media.LiveID
	lives  *Lives
	vitals *vitals.Monitor

	// turn is held by whoever begins or ends a broadcast; taken before mu. It has one place.
	turn chan struct{}

	mu        sync.Mutex
	live      Live // as it was when the last encoder came
	state     State
	since     time.Time
	session   *Session // while Running
	epoch     media.Epoch
	stream    *live.Stream // nil before the first encoder
	broadcast string       // UUID of the broadcast; stays after its end
	started   time.Time    // of the broadcast
	recording Recording    // nil if none is made
	runs      meter        // of all sessions, so that an encoder that comes back has no more of them
	timer     *time.Timer  // of what comes next: the end of the grace period, of the longest broadcast, of the memory
	stopped   bool
	forgotten bool
	unused    bool // the stream had carried no media when the last encoder connected

	shed atomic.Bool // the last source was disconnected for lack of memory

	rolling       atomic.Bool // a goroutine is checking for a rollover
	rolloverRetry time.Time   // owned by that goroutine

	// of several nodes
	guarding bool   // the live is another node's, which is lost
	owner    string // that node
	unopened bool   // the register does not know of the broadcast yet
	gone     bool   // another node has the live: nothing is ended here
	busy     bool   // a goroutine settles the live, or opens its broadcast again
	checked  uint64 // the index of the state in which the encoder's key was good; the watch's own
}

func newActor(l *Lives, d *Live) *actor {
	return &actor{
		id: d.ID, lives: l, live: *d, since: time.Now(),
		turn: make(chan struct{}, 1), vitals: vitals.New(), runs: meter{limit: maxRuns, span: runsSpan},
	}
}

func (a *actor) status() Status {
	a.mu.Lock()
	s := Status{Live: a.live, State: a.state, Since: a.since, Session: a.broadcast, Started: a.started}
	if a.session != nil {
		s.Encoder, s.Protocol = a.session.request.Encoder, a.session.request.Protocol
		s.Fallback = a.session.request.Fallback
	}
	stream, recording := a.stream, a.recording
	a.mu.Unlock()
	s.Info = live.Info{Live: a.id}
	if stream != nil {
		s.Info = stream.Info()
	}
	if recording != nil {
		s.Recording = RecordingStatus{true, recording.Progress()}
	}
	s.Vitals = a.vitals.Report(time.Now())
	return s
}

// liveName returns the stream's name for logs. The caller must not hold the lock.
func (a *actor) liveName() string {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.live.Name
}

// mayBegin counts a run that is not the first of its session, and says whether it is one too many.
func (a *actor) mayBegin(now time.Time) bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.runs.pass(1, now)
}

// take waits for the turn.
func (a *actor) take(ctx context.Context) error {
	select {
	case a.turn <- struct{}{}:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

func (a *actor) give() { <-a.turn }

// publish claims the live for an encoder, and opens a broadcast if none is open.
func (a *actor) publish(ctx context.Context, d *Live, r Request) (*Session, error) {
	if err := a.take(ctx); err != nil {
		return nil, err
	}
	defer a.give()
	if err := a.checkReleased(ctx, d, r.Key); err != nil {
		return nil, err
	}
	if err := a.clearTheWay(ctx, d, r.Fallback); err != nil {
		return nil, err
	}
	now := time.Now()
	var (
		epoch media.Epoch
		at    media.Position
		open  Open

		unopened bool

		both errgroup.Group // two writes that do not depend on each other, and share their way to the disk
	)
	both.Go(func() (err error) {
		epoch, at, err = a.claim(ctx, d, r.Fallback)
		return err
	})
	both.Go(func() (err error) {
		open, unopened, err = a.begin(ctx, d, now)
		return err
	})
	err := both.Wait()
	if err == nil {
		// The key may have been taken back while we were waiting for the disk.
		_, err = a.lives.Register.ByKey(ctx, r.Key)
	}
	if err != nil {
		a.unsettled(&open, err)
		return nil, err
	}
	if unopened {
		if err := a.noteUnopened(&open, epoch); err != nil {
			return nil, err
		}
	}
	stream, from := a.open(ctx, at)
	if from.Discontinuity && (open.created || stream.Info().Ended) {
		from = a.dropPreviousBroadcast(ctx, stream, from)
	}
	s := newSession(a, stream, epoch, r, d.Limits)
	s.resumed = !open.created && from.Discontinuity
	s.cutter = a.lives.Cut(a.id, epoch, from, output{s})
	a.record(ctx, &open, stream)

	a.mu.Lock()
	defer a.mu.Unlock()
	if a.stopped {
		return nil, ErrStopping
	}
	a.live, a.stream, a.epoch, a.session = open.Live, stream, epoch, s
	a.broadcast, a.started = open.Session, open.Start
	a.unopened, a.guarding, a.gone = unopened, false, false
	a.unused = from.PartTarget == 0 // set by the first chunk
	if !r.Fallback {                // the findings about the encoder stay visible
		a.vitals.Connected(now, lowerLimit(d.Limits.BitRate, r.MaxBitRate))
	}
	a.become(Running)
	a.endLater()
	a.lives.Log.Info("encoder connected", "live", d.Name, "epoch", epoch.String(), "protocol", r.Protocol, "encoder", r.Encoder,
		"rehearsal", d.RehearsalOf != "")
	if a.lives.OnAir != nil && d.RehearsalOf == "" {
		a.lives.OnAir(Status{Live: a.live, State: Running, Since: a.since, Session: a.broadcast, Started: a.started})
	}
	return s, nil
}

// clearTheWay deals with an encoder that is there already.
func (a *actor) clearTheWay(ctx context.Context, d *Live, fallback bool) error {
	if fallback {
		return a.admitFallback(ctx)
	}
	old, err := a.incumbent()
	if err != nil {
		return err
	}
	settled := func() bool {
		return old == nil || old.request.Fallback || d.NewestWins || old.silent() >= a.lives.Config.Takeover
	}
	if !settled() {
		// An encoder that was cut off and is back at once may be here before the end of its old connection is.
		old.wait(ctx, leaving)
		if old, err = a.incumbent(); err != nil {
			return err
		}
	}
	switch {
	case !settled():
		return ErrKeyInUse
	case old != nil:
		a.lives.Log.Warn("encoder replaced by a new connection", "live", d.Name, "silent", old.silent().Round(time.Second))
		old.evict(ctx, leaving) // what it has not cut yet belongs before us
	}
	return nil
}

func (a *actor) incumbent() (*Session, error) {
	a.mu.Lock()
	defer a.mu.Unlock()
	switch {
	case a.stopped:
		return nil, ErrStopping
	case a.forgotten:
		return nil, errForgotten
	}
	return a.session, nil
}

// begin gives the open broadcast, or opens one. unopened says that the register does not know of it yet.
func (a *actor) begin(ctx context.Context, d *Live, now time.Time) (open Open, unopened bool, err error) {
	a.mu.Lock()
	open = Open{Session: a.broadcast, Live: *d, Start: a.started}
	open.Live.Record, open.Live.Keep = a.live.Record, a.live.Keep // as it was decided when it began
	going := a.state == Running || a.state == Interrupted
	unopened = a.unopened
	a.mu.Unlock()
	if going {
		return open, unopened, nil
	}
	return a.lives.begin(ctx, d, now)
}

// open finds or makes the stream, and says where its numbers go on.
func (a *actor) open(ctx context.Context, at media.Position) (*live.Stream, media.Position) {
	stream := a.lives.Hub.Open(a.id, at)
	now := stream.Position()
	if a.lives.cluster() == nil {
		// A stream that is still in memory knows better than the claims where it stands.
		return stream, now
	}
	if at.Segment > now.Segment && at.DiscontinuitySequence > now.DiscontinuitySequence {
		// Others have listed what this stream has not seen. Nothing of what it lists can stay, and no count may go back.
		a.finish(ctx)
		a.lives.abandon(ctx, a.id)
		stream.Skip(at)
	}
	return stream, ahead(stream.Position(), at)
}

// dropPreviousBroadcast discards the stream's buffered media and returns the position at which the
// new broadcast starts. It skips one media sequence number. A playlist cannot span a gap, so every
// node that relays the stream discards its copy too, even if it missed the end of the previous
// broadcast or runs an older version.
func (a *actor) dropPreviousBroadcast(ctx context.Context, stream *live.Stream, from media.Position) media.Position {
	a.lives.abandon(ctx, a.id)
	from.Segment++
	stream.Skip(from)
	return from
}

// record begins a recording if there is to be one and none is made. Better a live without a recording than none.
func (a *actor) record(ctx context.Context, o *Open, stream *live.Stream) {
	a.mu.Lock()
	running := a.recording != nil
	limitEpoch(a.recording, math.MaxUint64) // the ingest node ends its recording itself
	a.mu.Unlock()
	if running || !o.Live.Record || a.lives.Recorder == nil {
		return
	}
	r := a.lives.shadowed(a.id, o.Session)
	limitEpoch(r, math.MaxUint64)
	if r == nil {
		var err error
		if r, err = a.lives.Recorder.Record(ctx, stream, &o.Live, o.Session, stream.Position().Segment); err != nil {
			a.lives.Log.Error("failed to start recording", "live", o.Live.Name, "error", err)
			return
		}
	}
	a.mu.Lock()
	a.recording = r
	a.mu.Unlock()
}

// left is called once by a session that ends, after its last chunk.
func (a *actor) left(s *Session, d Departure) {
	a.lives.count.WithLabelValues(d.String()).Inc()
	fallback := s.FallbackFollows()
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.session != s {
		return // another encoder has taken over
	}
	now := time.Now()
	a.session = nil
	a.vitals.Departed(now, d != Lost)
	a.lives.Log.Info("encoder disconnected", "live", a.live.Name, "epoch", s.epoch.String(), "departure", d.String(),
		"lasted", now.Sub(a.since).Round(time.Second))
	s.stream.Interrupt(s.epoch)
	a.become(Interrupted)
	switch {
	case a.stopped, a.gone:
	case a.live.RehearsalOf != "":
		a.endSoon(0, goodbye)
	case fallback:
		a.endSoon(max(a.lives.Config.Grace, fallbackGrace), lost)
	case d == Goodbye:
		a.endSoon(0, goodbye)
	default:
		a.endSoon(a.lives.Config.Grace, lost)
	}
}

// unsettled is called when an encoder is not let in although its broadcast may have been opened: somebody has to end it.
func (a *actor) unsettled(open *Open, why error) {
	a.mu.Lock()
	defer a.mu.Unlock()
	var no *Refusal
	switch {
	case a.stopped, a.state == Running, a.state == Interrupted:
	case a.lives.cluster() != nil: // whoever guards the live ends it
	case open.Session != "":
		a.wait(open)
	case !errors.As(why, &no):
		a.after(doubt, a.settle)
	}
}

// settle looks whether a broadcast was opened after all whose opening seemed to fail.
func (a *actor) settle() {
	left, err := a.lives.Register.Left(a.lives.working)
	a.mu.Lock()
	defer a.mu.Unlock()
	switch {
	case a.stopped, a.state == Running, a.state == Interrupted:
	case err != nil:
		a.after(doubt, a.settle)
	default:
		for i := range left {
			if left[i].Live.ID == a.id {
				a.wait(&left[i])
			}
		}
	}
}

// recover takes up a broadcast that was open when the process began.
func (a *actor) recover(o *Open) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.wait(o)
	a.lives.Log.Info("recovered open broadcast; waiting for the encoder to reconnect", "live", a.live.Name, "grace", a.lives.Config.Grace)
}

// wait takes up a broadcast as if its encoder had been lost now. The caller has the lock.
func (a *actor) wait(o *Open) {
	a.live, a.unused = o.Live, false
	a.broadcast, a.started = o.Session, o.Start
	a.become(Interrupted)
	a.endSoon(a.patience(), lost)
}

func (a *actor) become(s State) { a.state, a.since = s, time.Now() }

// expel sends the encoder away, if one is there.
func (a *actor) expel() {
	a.mu.Lock()
	s := a.session
	a.mu.Unlock()
	if s != nil {
		s.expel()
	}
}

func (a *actor) stop() {
	a.mu.Lock()
	a.stopped = true
	a.stopTimer()
	s := a.session
	a.mu.Unlock()
	if s != nil {
		s.expel()
	}
}
