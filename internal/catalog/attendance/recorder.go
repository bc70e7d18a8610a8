package attendance

import (
	"context"
	"errors"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"time"

	"shoal/cluster/state"
	"shoal/internal/catalog"
	"shoal/internal/sys/retry"
)

const (
	sampleInterval = 2 * time.Second
	// saveInterval is long to limit writes to SD cards. It is also how much history is lost if
	// every node loses power.
	saveInterval = 10 * time.Minute
	retryDelay   = 30 * time.Second
	saveTimeout  = 2 * time.Second
	// maxAge is how long counts that cannot be saved stay in memory.
	maxAge = 24 * time.Hour
)

// Options holds the dependencies of a Recorder.
type Options struct {
	Proposer state.Proposer
	Reader   state.Reader
	// Sessions returns the running broadcasts.
	Sessions func(context.Context) ([]catalog.Session, error)
	// Viewers returns a stream's viewers on all nodes.
	Viewers func(video string) int
	// IsLeader reports whether this node is the leader.
	IsLeader func() bool
	// Now returns the cluster's time, which is also the source of broadcast timestamps. It defaults
	// to time.Now.
	Now func() time.Time
	Log *slog.Logger
}

// Recorder samples the audience of running broadcasts. Every node keeps the counts in memory until
// they are saved, and only the leader saves them, so no counts are lost when one node fails.
type Recorder struct {
	opts         Options
	index        uint64 // state index at which the open sessions were read
	openSessions []catalog.Session

	mu      sync.Mutex
	unsaved map[string]*batch // by session
}

// batch holds the unsaved counts of one broadcast.
type batch struct {
	counts   Counts
	nextSave time.Time // time of the next attempt to save
	ended    bool
}

// New returns a Recorder, which samples once Run is called.
func New(o Options) *Recorder {
	if o.Now == nil {
		o.Now = time.Now
	}
	return &Recorder{opts: o, unsaved: map[string]*batch{}}
}

// Run samples until ctx ends.
func (r *Recorder) Run(ctx context.Context) error {
	for range retry.Every(ctx, sampleInterval) {
		r.sample(ctx, r.opts.Now())
		r.flush(ctx, r.opts.Now())
	}
	// Pass a future time, so that every batch is due and is saved before the node stops.
	r.flush(context.WithoutCancel(ctx), r.opts.Now().Add(saveInterval))
	return nil
}

// Counts returns the viewer counts of the broadcast with the given catalog.Session ID, including
// the counts that are not saved yet.
func (r *Recorder) Counts(ctx context.Context, session string) (Counts, error) {
	unsaved := r.pending(session) // read first, or a concurrent save could hide counts
	counts, err := loadCounts(ctx, r.opts.Reader, session, 0)
	for minute, viewers := range unsaved {
		counts[minute] = max(counts[minute], viewers)
	}
	return counts, err
}

// pending returns a copy of a broadcast's unsaved counts.
func (r *Recorder) pending(session string) Counts {
	r.mu.Lock()
	defer r.mu.Unlock()
	if b := r.unsaved[session]; b != nil {
		return maps.Clone(b.counts)
	}
	return nil
}

// sample records the current viewers of every running broadcast. If a broadcast has ended, its
// counts are scheduled to be saved immediately.
func (r *Recorder) sample(ctx context.Context, now time.Time) {
	if index := r.opts.Reader.Index(); index != r.index {
		if open, err := r.opts.Sessions(ctx); err == nil { // otherwise the next sample tries again
			r.index, r.openSessions = index, open
		}
	}
	viewers := map[string]int{}
	for _, s := range r.openSessions {
		viewers[s.UUID] = r.opts.Viewers(s.Video)
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	for session, n := range viewers {
		if n == 0 {
			continue
		}
		if r.unsaved[session] == nil {
			r.unsaved[session] = &batch{counts: Counts{}, nextSave: now.Add(saveInterval)}
		}
		counts := r.unsaved[session].counts
		counts[minuteOf(now)] = max(counts[minuteOf(now)], n)
	}
	for session, b := range r.unsaved {
		if _, running := viewers[session]; !running && !b.ended {
			b.ended, b.nextSave = true, now
		}
	}
}

// flush saves the batches that are due, and drops the counts that are saved or older than maxAge.
func (r *Recorder) flush(ctx context.Context, now time.Time) {
	r.mu.Lock()
	batches := maps.Clone(r.unsaved)
	r.mu.Unlock()
	for session, b := range batches { // only this goroutine modifies a batch
		// A wait longer than saveInterval means that the clock was set back.
		if wait := b.nextSave.Sub(now); wait > 0 && wait <= saveInterval {
			continue
		}
		lastSaved, err := r.save(ctx, session, b.counts)
		if err != nil && !errors.Is(err, state.ErrNotYet) {
			r.opts.Log.Debug("failed to save audience history", "session", session, "error", err)
		}
		lastSaved = max(lastSaved, minuteOf(now.Add(-maxAge)))
		r.mu.Lock()
		maps.DeleteFunc(b.counts, func(minute int64, _ int) bool { return minute <= lastSaved })
		if b.nextSave = now.Add(retryDelay); len(b.counts) == 0 {
			delete(r.unsaved, session)
		}
		r.mu.Unlock()
	}
}

// save proposes the counts if this node is the leader. On any other node, it checks which of the
// counts the leader has saved. It returns the last minute that is in the replicated state.
func (r *Recorder) save(ctx context.Context, session string, counts Counts) (lastSaved int64, err error) {
	ctx, cancel := context.WithTimeout(ctx, saveTimeout)
	defer cancel()
	minutes := slices.Sorted(maps.Keys(counts))
	if !r.opts.IsLeader() {
		saved, err := loadCounts(ctx, r.opts.Reader, session, minutes[0])
		for minute, viewers := range saved {
			if viewers >= counts[minute] { // a lower count was saved before the minute was over
				lastSaved = max(lastSaved, minute)
			}
		}
		return lastSaved, err
	}
	cmd := saveCounts{Session: session}
	for _, minute := range minutes {
		cmd.Counts = append(cmd.Counts, [2]int64{minute, int64(counts[minute])})
	}
	if _, err := r.opts.Proposer.Propose(ctx, cmd); err != nil {
		return 0, err
	}
	return minutes[len(minutes)-1], nil
}
