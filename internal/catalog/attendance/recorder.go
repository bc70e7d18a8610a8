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
	"shoal/internal/sys/clock"
	"shoal/internal/sys/retry"
)

const (
	sampleInterval = 2 * time.Second
	// saveInterval is long to limit writes to SD cards. It is also how much history is lost if
	// every node loses power.
	saveInterval = 10 * time.Minute
	retryDelay   = 30 * time.Second
	saveTimeout  = 2 * time.Second
	// offlineMinutes is how many minutes of counts a venue's node (a board) collects while it is
	// cut off, before it saves them. Each save then takes an entry in its limited queue of changes.
	offlineMinutes = 30
	// maxSampleGap is the longest time that one sample stands for. A longer gap is a clock step.
	maxSampleGap = 15 * time.Second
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
	// Show, if set, reports whether a stream is a radio station, and names its show at a time.
	Show func(ctx context.Context, video string, at time.Time) (name string, isStation bool, err error)
	// IsLeader reports whether this node is the leader.
	IsLeader func() bool
	// IsOffline, if set, reports whether the leader cannot see this node's viewers, and Proposer
	// queues commands for it.
	IsOffline func() bool
	// Now returns the cluster's time, which is also the source of broadcast timestamps. It defaults
	// to time.Now.
	Now func() time.Time
	Log *slog.Logger
}

// Recorder samples the audience of running broadcasts. Every node keeps the counts in memory until
// they are saved, and only the leader saves them, so no counts are lost when one node fails.
// A venue's board also saves what it has counted without the leader.
type Recorder struct {
	opts         Options
	index        uint64 // state index at which the open sessions were read
	openSessions []catalog.Session
	lastSample   clock.Reading

	mu      sync.Mutex
	unsaved map[string]*batch // by session
}

// batch holds the unsaved counts of one broadcast.
type batch struct {
	video    string
	counts   minutes
	nextSave time.Time // time of the next attempt to save
	ended    bool
	offline  bool // the leader may have missed some of the counts
}

// New returns a Recorder, which samples once Run is called.
func New(o Options) *Recorder {
	if o.Now == nil {
		o.Now = time.Now
	}
	if o.IsOffline == nil {
		o.IsOffline = func() bool { return false }
	}
	return &Recorder{opts: o, unsaved: map[string]*batch{}}
}

// Run samples until ctx ends.
func (r *Recorder) Run(ctx context.Context) error {
	for range retry.Every(ctx, sampleInterval) {
		now := r.opts.Now()
		r.sample(ctx, now)
		r.flush(ctx, now)
	}
	// Save every batch before the node stops.
	now := r.opts.Now()
	for _, b := range r.unsaved {
		b.ended, b.nextSave = true, now
	}
	r.flush(context.WithoutCancel(ctx), now)
	return nil
}

// Counts returns the viewer counts of the broadcast with the given catalog.Session ID, including
// the counts that are not saved yet.
func (r *Recorder) Counts(ctx context.Context, session string) (Counts, error) {
	unsaved := r.pending(session) // read first, or a concurrent save could hide counts
	counts, err := loadCounts(ctx, r.opts.Reader, session, 0)
	for minute, c := range unsaved {
		counts[minute] = max(counts[minute], c.viewers)
	}
	return counts, err
}

// pending returns a copy of a broadcast's unsaved counts.
func (r *Recorder) pending(session string) minutes {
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
	reading := clock.Read(func() time.Time { return now })
	// The leader corrects the stored dates after a jump of its clock, so it moves its unsaved
	// counts too.
	if step := reading.StepSince(r.lastSample); step != 0 && r.opts.IsLeader() {
		r.followStep(step, now)
	}
	r.refreshOpenSessions(ctx)
	elapsed := now.Sub(r.lastSample.Wall)
	if elapsed < 0 || elapsed > maxSampleGap {
		elapsed = sampleInterval
	}
	r.lastSample = reading
	offline := r.opts.IsOffline()
	viewers := map[string]int{}
	for _, s := range r.openSessions {
		viewers[s.UUID] = r.opts.Viewers(s.Video)
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, s := range r.openSessions {
		n := viewers[s.UUID]
		if n == 0 {
			continue
		}
		if r.unsaved[s.UUID] == nil {
			r.unsaved[s.UUID] = &batch{video: s.Video, counts: minutes{}, nextSave: now.Add(saveInterval)}
		}
		r.unsaved[s.UUID].addSample(minuteOf(now), n, elapsed)
	}
	for session, b := range r.unsaved {
		b.offline = b.offline || offline
		if _, running := viewers[session]; !running && !b.ended {
			b.ended, b.nextSave = true, now
		}
	}
}

// refreshOpenSessions reloads the running broadcasts if the replicated state has changed.
func (r *Recorder) refreshOpenSessions(ctx context.Context) {
	index := r.opts.Reader.Index()
	if index == r.index {
		return
	}
	open, err := r.opts.Sessions(ctx)
	if err != nil {
		return // the next sample tries again
	}
	r.index, r.openSessions = index, open
}

// addSample updates a minute's peak and watch time with viewers who have watched for elapsed.
func (b *batch) addSample(minute int64, viewers int, elapsed time.Duration) {
	c := b.counts[minute]
	c.viewers = max(c.viewers, viewers)
	c.watched += time.Duration(viewers) * elapsed
	b.counts[minute] = c
}

// followStep moves the unsaved counts after a step (a jump) of the clock. It delays saving them, so
// that package redate can move the saved ones first.
func (r *Recorder) followStep(step time.Duration, now time.Time) {
	offset := int64(step / time.Minute)
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, b := range r.unsaved {
		moved := minutes{}
		for minute, c := range b.counts {
			c.movedBy += offset
			moved[minute+offset] = c
		}
		b.counts = moved
		b.nextSave = now.Add(retryDelay)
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
		// While the node is offline, a running broadcast waits until it has over offlineMinutes of
		// counts.
		if b.ended || len(b.counts) > offlineMinutes || !r.opts.IsOffline() {
			r.flushBatch(ctx, session, b, now)
		}
	}
}

// flushBatch saves a batch, drops the counts that are saved or too old, and schedules the next
// attempt.
func (r *Recorder) flushBatch(ctx context.Context, session string, b *batch, now time.Time) {
	due := maps.Clone(b.counts)
	if !b.ended {
		delete(due, minuteOf(now)) // its watch time is still growing
	}
	// A follower normally only checks what the leader has saved. It saves the counts itself if it
	// was offline, because the leader could not see its viewers then.
	propose := b.offline || r.opts.IsLeader()
	lastSaved, err := r.save(ctx, b.video, session, due, propose)
	if err != nil && !errors.Is(err, state.ErrNotYet) {
		r.opts.Log.Debug("failed to save audience history", "session", session, "error", err)
	}
	// Counts older than maxAge are dropped as if they had been saved.
	lastSaved = max(lastSaved, minuteOf(now.Add(-maxAge)))

	r.mu.Lock()
	defer r.mu.Unlock()
	b.nextSave = now.Add(saveInterval)
	if err == nil {
		b.offline = false // the leader now has the counts that it had missed
	}
	for minute := range due {
		if minute <= lastSaved {
			delete(b.counts, minute)
		} else {
			b.nextSave = now.Add(retryDelay)
		}
	}
	if len(b.counts) == 0 {
		delete(r.unsaved, session)
	}
}

// save proposes the counts if propose is true. Otherwise it writes nothing, and only checks which
// of them the leader has saved. It returns the last minute that is in the replicated state.
func (r *Recorder) save(ctx context.Context, video, session string, counts minutes, propose bool) (lastSaved int64, err error) {
	if len(counts) == 0 {
		return 0, nil
	}
	ctx, cancel := context.WithTimeout(ctx, saveTimeout)
	defer cancel()
	sorted := slices.Sorted(maps.Keys(counts))
	if !propose {
		saved, err := loadCounts(ctx, r.opts.Reader, session, sorted[0])
		for minute, viewers := range saved {
			if viewers >= counts[minute].viewers { // a lower count was saved before the minute was over
				lastSaved = max(lastSaved, minute)
			}
		}
		return lastSaved, err
	}
	shows, err := r.shows(ctx, video, sorted, counts)
	if err != nil {
		return 0, err
	}
	cmd := saveCountsV2{Session: session, Shows: shows}
	for _, minute := range sorted {
		c := counts[minute]
		seconds := c.watched.Round(time.Second) / time.Second
		cmd.Counts = append(cmd.Counts, [3]int64{minute, int64(c.viewers), int64(seconds)})
	}
	// During a rolling upgrade, Newest falls back to the older command.
	if _, err := state.Newest(ctx, r.opts.Proposer, cmd, cmd.withoutWatchTime()); err != nil {
		return 0, err
	}
	return sorted[len(sorted)-1], nil
}
