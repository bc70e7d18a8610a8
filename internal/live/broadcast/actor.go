package broadcast

import (
	"cmp"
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
	// disconnectWait is how long a new encoder waits for the previous encoder with the same key to
	// disconnect.
	disconnectWait = 250 * time.Millisecond
	// unknownOutcomeWait is how long a write with an unknown outcome can remain in flight. After
	// this time, the write has either been applied or will never be applied.
	unknownOutcomeWait = 15 * time.Second
	// endedRetention is how long an ended stream stays in memory, so that viewers can play its last
	// seconds and pages notice the end.
	endedRetention = 2 * time.Minute
)

// errActorDropped means that an actor was dropped between lookup and use. The caller starts over.
var errActorDropped = errors.New("stream state was released")

// actor holds the state of one stream on this node, and starts and ends its broadcasts. Its state
// changes only under mu, which is never held during disk or network I/O.
type actor struct {
	id     media.LiveID
	lives  *Lives
	vitals *vitals.Monitor

	// transition is a lock, with capacity 1, that is held while a broadcast is started or ended. It
	// is taken before mu.
	transition  chan struct{}
	cutLimiter  windowLimiter // guarded by transition
	interrupter interrupter

	mu             sync.Mutex
	settings       Live // settings at the time the last encoder connected
	state          State
	stateChangedAt time.Time
	session        *Session // set while Running
	epoch          media.Epoch
	stream         *live.Stream  // nil before the first encoder
	broadcastUUID  string        // UUID of the current or last broadcast
	startedAt      time.Time     // when the broadcast started
	recording      Recording     // nil if not recording
	runLimiter     windowLimiter // limits discontinuities; kept here to survive reconnections
	timer          *time.Timer   // for the grace period, the duration limit or endedRetention
	delivered      mediaTally    // media delivered by ended sessions; see Lives.MediaDeficit
	stopped        bool          // the node is shutting down
	dropped        bool          // the actor was removed from Lives and must not be used
	sourceLost     bool          // the last source disappeared without a clean stop
	lastPresenter  Departure     // see Status.LastPresenter
	isReplacing    bool          // a new source is taking the place of a running one
	playedShow     bool          // the last source was a fallback that played a show
	pausedAt       time.Time     // when the broadcast was last seen paused
	hadNoMedia     bool          // the stream had carried no media when the last encoder connected
	decidedEpoch   media.Epoch   // epoch of the last session that ended here; see initTalkFlag

	dropoutsOf string // the session whose dropouts are being recorded, if any

	departure DisconnectReason // how the last source left; 0 if none has
	restart   *restart         // set while a broadcast of the previous process may be an earlier event

	wasShed atomic.Bool // the last source was disconnected for lack of memory

	checkingRollover atomic.Bool // a goroutine is checking for a rollover
	rolloverRetryAt  time.Time   // earliest time to retry a rollover; owned by that goroutine

	// The remaining fields are used only in a cluster.
	standingIn    bool   // this node holds the broadcast open because its owner is unreachable
	owner         string // the ID of that unreachable node
	abandoned     string // like endedForOwner, but only if the owner is at a venue and the wait for it ran out
	endedForOwner string // the last broadcast that this node ended, for any reason, in place of an unreachable owner
	uncommitted   bool   // the broadcast is not in the register yet
	takenOver     bool   // another node took over, so this node must not end the broadcast
	busy          bool   // a goroutine is settling the claim or reopening the broadcast
}

func newActor(l *Lives, settings *Live) *actor {
	return &actor{
		id: settings.ID, lives: l, settings: *settings, stateChangedAt: time.Now(),
		transition: make(chan struct{}, 1), vitals: vitals.New(), runLimiter: windowLimiter{limit: maxRuns, window: runsWindow},
		cutLimiter: windowLimiter{limit: maxSourceCuts, window: sourceCutsWindow},
	}
}

func (a *actor) status() Status {
	a.mu.Lock()
	s := Status{Live: a.settings, State: a.state, Since: a.stateChangedAt, Session: a.broadcastUUID, Started: a.startedAt}
	s.LastPresenter, s.HandsOver = a.lastPresenter, a.isHandingOver()
	if a.session != nil {
		s.Encoder, s.Protocol = a.session.request.Encoder, a.session.request.Protocol
		s.Fallback, s.SourceName = a.session.request.Fallback, cmp.Or(a.session.presenter, a.session.program)
		s.Scheduled, s.Filler = s.Fallback && a.session.planned, a.session.request.isFiller()
	}
	stream, recording, session := a.stream, a.recording, a.session
	a.mu.Unlock()
	s.HasFallback = s.State == Interrupted && a.lives.HasFallback != nil && a.lives.HasFallback(a.id)
	s.Info = live.Info{Live: a.id}
	if stream != nil {
		s.Info = stream.Info()
	}
	if recording != nil {
		s.Recording = RecordingStatus{On: true, Pause: a.recordingPause(session), Progress: recording.Progress()}
		if s.Recording.Pause == PausedForUnknownTalk {
			s.Recording.Err = errUnknownTalk
		}
	}
	s.Vitals = a.vitals.Report(time.Now())
	return s
}

// liveName returns the stream's name for logs. The caller must not hold the lock.
func (a *actor) liveName() string {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.settings.Name
}

// allowRun counts a discontinuity within a session, and reports whether the stream is still within
// maxRuns.
func (a *actor) allowRun(now time.Time) bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.runLimiter.allow(1, now)
}

// lockTransition acquires a.transition.
func (a *actor) lockTransition(ctx context.Context) error {
	select {
	case a.transition <- struct{}{}:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

func (a *actor) unlockTransition() { <-a.transition }

// publish claims the stream for an encoder, and opens a broadcast unless one is open.
func (a *actor) publish(ctx context.Context, settings *Live, r Request) (*Session, error) {
	if err := a.lockTransitionForEncoder(ctx); err != nil {
		return nil, err
	}
	// On success, cutAndUnlock releases a.transition, after any rollover that the new source needs.
	s, err := a.startSession(ctx, settings, r)
	if err != nil {
		a.unlockTransition()
		return nil, err
	}
	a.cutAndUnlock(ctx, s)
	return s, nil
}

// startSession implements publish. It displaces the current source if that is allowed, claims the
// stream, opens or resumes the broadcast, starts the recording and sets the state to Running. The
// caller must hold a.transition.
func (a *actor) startSession(ctx context.Context, settings *Live, r Request) (*Session, error) {
	if err := a.checkStillOnAir(ctx, settings, r.Key); err != nil {
		return nil, err
	}
	if err := a.lives.refreshTalk(ctx, settings); err != nil {
		return nil, err
	}
	// A source that cannot send media yet must not displace the current one. r.previous is set only
	// if the encoder is already sending, and moves between the stream and its rehearsal.
	if r.AwaitsMedia && r.previous == nil {
		if err := a.deferTakeover(ctx, settings); err != nil {
			return nil, err
		}
	}
	doneReplacing := a.beginReplacing()
	defer doneReplacing()
	if err := a.displaceEncoder(ctx, settings, r.Fallback); err != nil {
		return nil, err
	}
	now := time.Now()
	var (
		epoch           media.Epoch
		claimedPosition media.Position
		open            OpenBroadcast

		uncommitted bool

		group errgroup.Group // two independent writes, which can share a disk sync
	)
	group.Go(func() (err error) {
		epoch, claimedPosition, err = a.claim(ctx, settings, r.Fallback)
		return err
	})
	group.Go(func() (err error) {
		open, uncommitted, err = a.beginBroadcast(ctx, settings, now)
		return err
	})
	err := group.Wait()
	if err == nil {
		// The key may have been revoked during the writes.
		_, err = a.lives.Register.ByKey(ctx, r.Key)
	}
	if err != nil {
		a.handleUnknownOpen(&open, err)
		return nil, err
	}
	if uncommitted {
		a.journalUncommitted(&open, epoch)
	}
	stream, startPosition := a.openStream(ctx, claimedPosition)
	// Discontinuity means that the stream has carried media before. If that media belongs to an
	// earlier broadcast, viewers of this one must not get it.
	if startPosition.Discontinuity && (open.created || stream.Info().Ended) {
		startPosition = a.dropPreviousBroadcast(ctx, stream, startPosition)
	}
	s := newSession(a, stream, epoch, r, settings.Limits)
	// s.continues means that the broadcast was already open, and s.resumed that the stream has also
	// carried media. s.omitted has the filler counts that the claim collected from all nodes.
	s.presenter, s.continues, s.firstSegment = settings.Presenter, !open.created, startPosition.Segment
	s.resumed, s.omitted, s.claimedAt = !open.created && startPosition.Discontinuity, claimedPosition.Omitted, now
	s.initTalkFlag(ctx, &open.Live)
	s.cutter = a.lives.NewCutter(a.id, epoch, startPosition, output{s})
	a.startRecording(ctx, &open, stream)

	a.mu.Lock()
	defer a.mu.Unlock()
	if a.stopped {
		return nil, ErrStopping
	}
	if !a.state.IsOpen() {
		a.vitals.ClearHistory()
	}
	a.settings, a.stream, a.epoch, a.session = open.Live, stream, epoch, s
	a.broadcastUUID, a.startedAt = open.Session, open.Start
	a.uncommitted, a.standingIn, a.takenOver = uncommitted, false, false
	a.hadNoMedia = startPosition.PartTarget == 0 // it is 0 until the stream's first media
	a.noteConnection(settings, r, now)
	a.setState(Running)
	a.scheduleDurationLimit()
	a.lives.Log.Info("encoder connected", "live", settings.Name, "epoch", epoch.String(), "protocol", r.Protocol, "encoder", r.Encoder,
		"rehearsal", settings.RehearsalOf != "")
	if a.lives.OnAir != nil {
		a.lives.OnAir(Status{
			Live: a.settings, State: Running, Since: a.stateChangedAt, Session: a.broadcastUUID, Started: a.startedAt,
			FromRehearsal: r.previous != nil, Continues: s.continues,
		})
	}
	return s, nil
}

// noteConnection tells the health monitor about a new source. The caller must hold a.mu.
func (a *actor) noteConnection(settings *Live, r Request, now time.Time) {
	switch limit := lowerLimit(settings.Limits.BitRate, r.MaxBitRate); {
	case r.Fallback: // it must not clear the encoder's health findings
	case r.previous != nil: // the encoder has moved between the stream and its rehearsal
		a.vitals.Continue(r.previous.actor.vitals, limit)
	default:
		a.vitals.Connected(now, limit)
	}
}

func (a *actor) currentSession() (*Session, error) {
	a.mu.Lock()
	defer a.mu.Unlock()
	switch {
	case a.stopped:
		return nil, ErrStopping
	case a.dropped:
		return nil, errActorDropped
	}
	return a.session, nil
}

// beginBroadcast returns the open broadcast, or opens one. The result uncommitted is true if the
// broadcast is not in the register yet.
func (a *actor) beginBroadcast(ctx context.Context, settings *Live, now time.Time) (open OpenBroadcast, uncommitted bool, err error) {
	a.mu.Lock()
	open = OpenBroadcast{Session: a.broadcastUUID, Live: *settings, Start: a.startedAt}
	// The recording settings were fixed when the broadcast started.
	open.Live.Record, open.Live.Keep, open.Live.ReplayPrivacy = a.settings.Record, a.settings.Keep, a.settings.ReplayPrivacy
	open.Live.TalkMark = a.settings.TalkMark
	isOpen := a.state == Running || a.state == Interrupted
	uncommitted = a.uncommitted
	a.mu.Unlock()
	if isOpen {
		return open, uncommitted, nil
	}
	return a.lives.openBroadcast(ctx, settings, now)
}

// openStream finds or creates the stream, and returns the position at which the new epoch starts.
func (a *actor) openStream(ctx context.Context, claimed media.Position) (*live.Stream, media.Position) {
	a.lives.Hub.Pin(a.id) // until the actor is dropped
	stream := a.lives.Hub.Open(a.id, claimed)
	current := stream.Position()
	// cluster returns nil if there are no other nodes.
	if a.lives.cluster() == nil {
		// If the stream is still in memory, its own position is more exact than the position in the
		// claim.
		return stream, current
	}
	if claimed.Segment > current.Segment && claimed.DiscontinuitySequence > current.DiscontinuitySequence {
		// Other nodes have listed segments that this stream never saw. Drop the locally buffered
		// segments, so that no sequence number decreases.
		a.stopRecording(ctx)
		a.lives.finishShadowRecording(ctx, a.id)
		stream.Skip(claimed)
	}
	return stream, maxPosition(stream.Position(), claimed)
}

// dropPreviousBroadcast discards the stream's buffered media and returns the position at which the
// new broadcast starts. It skips one media sequence number. A playlist cannot span a gap, so every
// node that relays the stream discards its copy too, even if it missed the end of the previous
// broadcast or runs an older version.
func (a *actor) dropPreviousBroadcast(ctx context.Context, stream *live.Stream, from media.Position) media.Position {
	a.lives.finishShadowRecording(ctx, a.id)
	from.Segment++
	stream.Skip(from)
	return from
}

// startRecording starts a recording if the stream's settings require it and no recording is
// running. A failure is only logged, so that the stream continues.
func (a *actor) startRecording(ctx context.Context, open *OpenBroadcast, stream *live.Stream) {
	a.mu.Lock()
	isRecording := a.recording != nil
	// A shadow recording, which began as a backup of another node's stream, accepts only that node's
	// epochs. This node is now the ingest node and ends the recording itself, so remove that limit.
	const noEpochLimit = math.MaxUint64
	limitEpoch(a.recording, noEpochLimit)
	a.mu.Unlock()
	if isRecording || !open.Live.Record || a.lives.Recorder == nil {
		return
	}
	r := a.lives.takeShadowRecording(a.id, open.Session)
	limitEpoch(r, noEpochLimit)
	if r == nil {
		var err error
		if r, err = a.lives.Recorder.Record(ctx, stream, &open.Live, open.Session, stream.Position().Segment); err != nil {
			a.lives.Log.Error("failed to start recording", "live", open.Live.Name, "error", err)
			return
		}
	}
	a.mu.Lock()
	a.recording = r
	a.mu.Unlock()
}

func (a *actor) setState(s State) {
	a.state, a.stateChangedAt = s, time.Now()
	a.lives.sourceLog.wake()
	if !s.IsOpen() {
		a.vitals.EndDelivery()
	}
}

// disconnectEncoder disconnects the encoder, if there is one.
func (a *actor) disconnectEncoder() {
	a.mu.Lock()
	s := a.session
	a.mu.Unlock()
	if s != nil {
		s.disconnect()
	}
}

// stop cancels the actor's timer and disconnects its encoder, at shutdown.
func (a *actor) stop() {
	a.mu.Lock()
	a.stopped = true
	a.stopTimer()
	s := a.session
	a.mu.Unlock()
	if s != nil {
		s.disconnect()
	}
}
