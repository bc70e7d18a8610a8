package broadcast

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"shoal/internal/live"
	"shoal/internal/live/vitals"
	"shoal/internal/media"
	"shoal/internal/sys/obs"
)

// Options configures Lives.
type Options struct {
	Config    Config
	Hub       *live.Hub
	Register  Register
	Claims    Claimer
	NewCutter NewCutter
	Recorder  Recorder // nil disables recording
	Log       *slog.Logger
	Metrics   prometheus.Registerer
	// HasFallback reports whether a stream has a fallback, which keeps its broadcast open. May
	// be nil.
	HasFallback func(media.LiveID) bool
	// BreakTimeout returns how long a stream's broadcast stays open without an encoder, even after
	// a clean stop. If it returns 0, only Config.Grace applies. May be nil.
	BreakTimeout func(context.Context, media.LiveID) (time.Duration, error)
	// PausedBroadcast returns the UUID of a stream's broadcast that its owner has paused, or "". A
	// paused broadcast stays open without an encoder. Meanwhile, Register.ByKey must return the
	// stream's rehearsal, and the encoder moves there. It is called for every frame. May be nil.
	PausedBroadcast func(context.Context, media.LiveID) string
	// Rollovers splits long recordings into replays. May be nil.
	Rollovers Rollovers
	// InUnrecordedTalk reports whether a stream is in a talk that must not be recorded. It is called
	// for every frame. May be nil.
	InUnrecordedTalk func(media.LiveID) bool
	// TalkHolds keeps the unrecorded talks that are not committed. May be nil, and needs
	// InUnrecordedTalk.
	TalkHolds TalkHolds
	// NextSegment returns the media sequence number at which a stream without a source would
	// continue. Only Position needs it.
	NextSegment func(context.Context, media.LiveID) (uint64, error)
	// OnAir is called when a broadcast or rehearsal begins or resumes, before its first chunk. It
	// must not block. May be nil.
	OnAir func(Status)

	// Restarts tells a short outage from a long one. If it is nil, every outage counts as short.
	Restarts Restarts

	// Cluster is needed on a single node too. If it is nil, Provisional must not be set, and a source
	// stays connected after its key was revoked.
	Cluster Cluster
	// Provisional accepts encoders without quorum or a working disk. Ownership of their streams is
	// settled later.
	Provisional bool
	// Folder is an existing directory for the journal of uncommitted broadcasts. If it is empty,
	// the journal is kept in memory.
	Folder string
	// SpareFolder, if set, keeps the ends of broadcasts while Folder accepts no writes.
	SpareFolder string
	// Queue reports on the register's writes that wait on this node. May be nil.
	Queue Queue
	// OnUncommittedEnd is called when the end of a broadcast must wait for quorum. May be nil.
	OnUncommittedEnd func(ctx context.Context, id media.LiveID, session string)
	// AtVenue reports whether a node keeps broadcasting while it is cut off from the cluster. It
	// must not block. May be nil.
	AtVenue func(node string) bool
	// Draining reports whether the node is draining and rejects new encoders. May be nil.
	Draining func() bool
	// HasMemory reports whether the node has memory to start a new broadcast or to resume a
	// broadcast that Shed has interrupted. May be nil.
	HasMemory func(media.LiveID) bool
	// SupportsFillers reports whether every node supports filler segments (see
	// live.FillerDuration). While it returns false, no fillers are inserted during breaks, because
	// nodes would number the following segments differently. A nil SupportsFillers counts as true.
	SupportsFillers func() bool
	// Shadows fetches the streams for which this node is the shadow (backup node). May be nil.
	Shadows Shadows
	// Reservations lets encoders reconnect with former keys. May be nil.
	Reservations Reservations
	// Delays reports on safety delays. May be nil.
	Delays Delays
	// InUse reports whether another component feeds or needs a stream. If so, the stream stays in
	// the hub after its actor is dropped. May be nil.
	InUse func(media.LiveID) bool
}

// Lives manages the current and recent broadcasts on this node. It is safe for concurrent use.
type Lives struct {
	Options
	sessionEnds   *prometheus.CounterVec
	broadcastEnds *prometheus.CounterVec

	rolloverCount prometheus.Counter

	mu     sync.Mutex
	actors map[media.LiveID]*actor
	closed bool
	// shadowStates holds the streams of other nodes that this node shadows. orphans maps each
	// stream that is no longer used by an actor or a shadow to the time at which it became unused.
	shadowStates map[media.LiveID]*shadowState
	orphans      map[media.LiveID]time.Time

	openCache openCache
	sourceLog *sourceLog
	keyUses   keyUses

	journal    *journal
	commitLock chan struct{} // lock for committing journaled broadcasts
	mergeLock  chan struct{} // lock for merging recordings

	// workCtx is canceled when Close stops waiting. Ends of broadcasts that are still uncommitted
	// at that point are committed after the next restart.
	workCtx    context.Context
	cancelWork context.CancelFunc
	background sync.WaitGroup // background goroutines and pending timers
}

// New returns a Lives with no broadcasts. o.Config must be valid.
func New(o Options) *Lives {
	if o.Delays == nil {
		o.Delays = noDelays{}
	}
	if o.Queue == nil {
		o.Queue = noQueue{}
	}
	if o.PausedBroadcast == nil {
		o.PausedBroadcast = func(context.Context, media.LiveID) string { return "" }
	}
	f := obs.Must(o.Metrics)
	l := &Lives{
		Options: o,
		sessionEnds: f.CounterVec("shoal_broadcast_sessions_total",
			"Ended encoder sessions, by departure: goodbye (clean stop), lost (connection lost) or expelled (closed by the server).",
			"departure"),
		broadcastEnds: f.CounterVec("shoal_broadcast_ends_total", "Ended broadcasts, by reason.", "reason"),
		rolloverCount: f.Counter("shoal_broadcast_rollovers_total",
			"Recordings that rolled over into a replay while their broadcast continued."),
		sourceLog:    newSourceLog(),
		journal:      newJournal(o.Folder).withSpare(o.SpareFolder),
		commitLock:   make(chan struct{}, 1),
		mergeLock:    make(chan struct{}, 1),
		actors:       map[media.LiveID]*actor{},
		shadowStates: map[media.LiveID]*shadowState{},
		orphans:      map[media.LiveID]time.Time{},
	}
	l.workCtx, l.cancelWork = context.WithCancel(context.Background())
	f.GaugeFunc("shoal_broadcast_lives", "Streams on this node that are live or waiting for their encoder to reconnect.",
		func() float64 { return float64(len(withoutLanguages(l.localStatuses()))) })
	return l
}

// ensureActor finds or creates a stream's actor. It returns false if the node is stopping.
func (l *Lives) ensureActor(settings *Live) (*actor, bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.closed {
		return nil, false
	}
	a := l.actors[settings.ID]
	if a == nil {
		a = newActor(l, settings)
		l.actors[settings.ID] = a
	}
	return a, true
}

func (l *Lives) findActor(id media.LiveID) *actor {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.actors[id]
}

// dropActor removes an actor. It also removes the actor's stream from the hub, unless the stream is
// still in use.
func (l *Lives) dropActor(a *actor) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.actors[a.id] != a {
		return
	}
	delete(l.actors, a.id)
	l.Hub.Unpin(a.id)
	if l.shadowStates[a.id] != nil || l.InUse != nil && l.InUse(a.id) {
		l.orphans[a.id] = time.Now() // sweepOrphans checks it again later
		return
	}
	l.Hub.Remove(a.id)
}

// Publish accepts an encoder and returns its session. It rejects the encoder with ErrUnknownKey,
// ErrKeyInUse, ErrStopping or a *Refusal. Other errors come from the claim or the register.
func (l *Lives) Publish(ctx context.Context, r Request) (*Session, error) {
	for {
		settings, err := l.Register.ByKey(ctx, r.Key)
		connectsWithFormerKey := settings.FormerKey.ID != "" && r.previous == nil
		switch {
		case err != nil:
			return nil, err
		case connectsWithFormerKey && !l.mayReconnect(&settings, &r):
			return nil, ErrUnknownKey
		case l.Draining != nil && l.Draining():
			return nil, errDraining
		case r.previous != nil && settings.ID == r.previous.StreamID():
			return nil, errWithdrawn // a Feed wants to move, but its key belongs to its current stream again
		}
		// A broadcast that was left open before a restart may belong to an earlier event. Decide
		// that before this encoder joins it.
		changed, err := l.judgeBeforeSource(ctx, settings.ID)
		if err != nil {
			return nil, err
		}
		if changed {
			continue // the broadcast may have been ended or paused, so look up the key again
		}
		// This source replaces the current one if the stream's setting or the request says so. The
		// request counts only for a new connection, not for a move to or from the rehearsal.
		winsBySetting := settings.NewestWins && !r.Yield
		winsByRequest := r.Replace && r.previous == nil
		settings.NewestWins = (winsBySetting || winsByRequest) && !connectsWithFormerKey
		a, ok := l.ensureActor(&settings)
		if !ok {
			return nil, ErrStopping
		}
		if l.mustRejectForMemory(ctx, a, &settings, r) {
			a.vitals.Reject(vitals.Rejection{Code: vitals.RejectedMemory}, time.Now())
			return nil, errNoMemory
		}
		a.wasShed.Store(false)
		s, err := a.publish(ctx, &settings, r)
		switch {
		case err == errActorDropped: //nolint:errorlint // it never leaves this package
			continue
		case err != nil:
			a.reportRefusal(err)
			return nil, fmt.Errorf("publish to %s: %w", settings.Name, err)
		}
		return s, nil
	}
}

// mustRejectForMemory reports whether the node lacks the memory for an encoder's stream.
//
// Memory is checked for a new stream, and for one that was disconnected for lack of memory
// (wasShed). It is not checked for an encoder that moves to or from its rehearsal (r.previous),
// because one stream replaces the other. Nor is it checked for a new language, which is only audio.
func (l *Lives) mustRejectForMemory(ctx context.Context, a *actor, settings *Live, r Request) bool {
	isNewStream := !a.isOpen() && settings.LanguageOf == ""
	needsMemory := r.previous == nil && (isNewStream || a.wasShed.Load())
	lacksMemory := needsMemory && l.HasMemory != nil && !l.HasMemory(settings.ID)
	// A broadcast that is open on another node is accepted despite the lack of memory.
	return lacksMemory && l.responsibleNode(ctx, settings.ID) == ""
}

// End disconnects the encoder and ends the broadcast, which keeps all media that has reached this
// machine. It returns once the end and the replay are committed. If ctx ends first, the work
// continues in the background. End returns ErrNotRunning if there is no broadcast, and a
// RemoteNodeError if another node is responsible for it.
func (l *Lives) End(ctx context.Context, id media.LiveID) error {
	return l.end(ctx, id, ReasonEndedByUser)
}

// EndAutomatically is End for when nobody has pressed End stream. A talk that must not be recorded
// then continues in the next broadcast.
func (l *Lives) EndAutomatically(ctx context.Context, id media.LiveID) error {
	return l.end(ctx, id, ReasonAutomatic)
}

func (l *Lives) end(ctx context.Context, id media.LiveID, reason EndReason) error {
	// If this node still plays an unreachable node's broadcast with a safety delay, it must take that
	// broadcast over before it can end it.
	if err := l.takeOverEarly(ctx, id); err != nil {
		return err
	}
	a := l.findActor(id)
	if a == nil || !a.isOpen() {
		if node := l.responsibleNode(ctx, id); node != "" {
			return RemoteNodeError{node}
		}
	}
	if a == nil {
		return ErrNotRunning
	}
	l.mu.Lock()
	if l.closed {
		l.mu.Unlock()
		return ErrStopping
	}
	l.background.Add(1)
	l.mu.Unlock()
	// Once started, the end must complete even if the caller gives up.
	done := make(chan error, 1)
	go func() {
		defer l.background.Done()
		err := a.end(l.workCtx, reason)
		if err == nil {
			err = l.checkEndSaved(id)
		}
		done <- err
	}()
	select {
	case err := <-done:
		if errors.Is(err, ErrSuperseded) || errors.Is(err, ErrNotRunning) {
			// Another node may have just taken over.
			if node := l.responsibleNode(ctx, id); node != "" {
				return RemoteNodeError{node}
			}
		}
		// The stream was taken over, but no other node runs it now, so nothing is left to end.
		if errors.Is(err, ErrSuperseded) {
			return nil
		}
		return err
	case <-ctx.Done():
		return fmt.Errorf("wait for the end of a broadcast: %w", ctx.Err())
	}
}

// Expel disconnects a stream's encoder, if there is one, for example after its key was revoked. The
// broadcast stays open and waits for another encoder. Expel returns a RemoteNodeError if another
// node is responsible for the stream.
func (l *Lives) Expel(ctx context.Context, id media.LiveID) error {
	a := l.findActor(id)
	if a == nil || !a.isOpen() {
		if node := l.responsibleNode(ctx, id); node != "" {
			return RemoteNodeError{node}
		}
	}
	if a != nil {
		a.disconnectEncoder()
	}
	return nil
}

// Close rejects new encoders, disconnects the current ones and finishes the recordings. It waits
// for broadcasts that are already ending, but only until ctx is done. Running broadcasts are
// interrupted, not ended, and resume after a restart.
func (l *Lives) Close(ctx context.Context) {
	l.PrepareStop()
	l.mu.Lock()
	l.closed = true
	actors := make([]*actor, 0, len(l.actors))
	for _, a := range l.actors {
		actors = append(actors, a)
	}
	l.mu.Unlock()
	for _, a := range actors {
		a.stop()
	}
	done := make(chan struct{})
	go func() {
		for _, a := range actors {
			a.finishRecording(ctx)
		}
		l.pruneShadows(ctx, nil) // stop shadowing all streams
		l.background.Wait()
		l.journal.retrySave()
		close(done)
	}()
	select {
	case <-done:
	case <-ctx.Done():
		l.cancelWork()
		<-done
	}
	l.cancelWork()
}
