package recorder

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"shoal/internal/live"
	"shoal/internal/media"
	"shoal/internal/storage/recording"
)

// The recorder polls the stream's windows, which hold the recent segments of each rendition in
// memory, and writes the new segments to disk. The stream never waits for it. While writing fails
// (a fault), segments may leave memory unwritten, and then count as lost. "Unrecorded" media is
// different: it is left out on purpose. A view is a snapshot of all renditions' windows.

// Progress is the current state of a recording.
type Progress struct {
	Bytes    int64         // size of the recording's directory
	Duration time.Duration // total duration of the main rendition's complete segments
	Lost     time.Duration // media that could not be written
	Err      error         // why recording is paused, or nil

	HasFallback bool // some of the media is from the stream's fallback
	// Unrecorded is the duration of the main rendition's segments that were left out on purpose.
	Unrecorded time.Duration

	// Received is the duration of the main rendition's complete segments that the stream has had for
	// this recorder. It keeps growing while the disk hangs. Synced is how much of that is safe from a
	// power failure. Neither counts unrecorded media, breaks or the directory's earlier contents.
	//
	// With a healthy disk, Received exceeds Synced by at most 13 s: the 10 s between two syncs,
	// one segment and one poll.
	Received, Synced time.Duration
	// Unreceived is the part of Lost that never fully arrived on this node, so that the disk is not
	// to blame. That happens if the stream comes from another node, which records it too. This
	// media does not count in Received.
	Unreceived time.Duration
	// Writing is how long the recorder has been waiting for the disk, or 0.
	Writing time.Duration
}

// Summary describes a finished recording.
type Summary struct {
	recording.Summary               // covers the whole directory
	Lost              time.Duration // main-rendition media that this recorder lost
	Unreceived        time.Duration // the part of Lost that is not the disk's; see Progress
	Err               error         // the last fault that may have lost media, or nil
}

// Recorder records one live stream. It is safe for concurrent use.
type Recorder struct {
	stream  *live.Stream
	dir     string
	cfg     Config
	onFault func(error)

	stop     chan struct{} // closed by Stop
	stopOnce sync.Once
	done     chan struct{} // closed when the goroutine has ended

	maxEpoch       atomic.Pointer[uint64] // set by LimitEpoch; nil means no limit
	handedOver     atomic.Pointer[uint64] // first segment that another recording has; nil if none
	finalView      atomic.Pointer[view]   // set by Stop
	firstUnwritten atomic.Uint64          // the first segment that has yet to be written

	// Owned by the run goroutine.
	writers           []*renditionWriter  // in the order of Stream.Renditions
	languageWriters   []*renditionWriter  // for interpreters' audio; see Languages
	resumedRenditions []media.RenditionID // renditions that the directory already had
	base              recording.Summary   // the directory's earlier contents
	fault             error               // the current fault, or nil
	lastFault         error               // the latest fault, even if resolved
	openErr           error               // why the directory is unavailable, or nil
	checkAt           time.Time           // time of the next checkFiles

	gaps atomic.Int32 // see Gaps

	mu        sync.Mutex
	progress  Progress
	seen      time.Duration // the main window's Recordable (total duration) when progress was updated
	busySince time.Time     // when the running use of the disk began, or zero
	summary   Summary
	finishErr error
}

// Record starts recording a stream into dir, on a goroutine that runs until Finish. It creates dir
// if necessary and keeps its contents. It fails if dir cannot be created or read, unless
// cfg.Storage is set. In that case it also returns within a second if the disk hangs.
//
// onFault, if not nil, is called with the error when writing starts to fail, and with nil on
// recovery. During a fault, the stream continues and the recorder retries. onFault runs on the
// recorder's goroutine and must not block.
func Record(stream *live.Stream, dir string, cfg Config, onFault func(error)) (*Recorder, error) {
	r := &Recorder{stream: stream, dir: dir, cfg: cfg, onFault: onFault, stop: make(chan struct{}), done: make(chan struct{})}
	// With cfg.Storage, the goroutine opens the directory instead (see openStorage).
	if cfg.Storage == nil {
		const repair = false
		if err := r.open(repair); err != nil {
			return nil, err
		}
	}
	r.addWriters(r.view())
	// The first writer is always the main rendition's. Note how much media precedes the recording,
	// so that it is not counted as lost later.
	mainWindow := cmp.Or(stream.Window(media.Main), new(live.Window))
	r.writers[0].lastRecordableBeforeNext = r.writers[0].recordableBeforeNext(mainWindow)
	r.updateProgress()
	cfg.Metrics.addRunning(1)
	opened := make(chan struct{})
	go r.run(opened, stream.Retain(&r.firstUnwritten))
	select {
	case <-opened:
	case <-time.After(openWait):
	}
	return r, nil
}

// openStorage opens cfg.Storage, if it is set.
func (r *Recorder) openStorage() {
	if r.cfg.Storage == nil {
		return
	}
	defer r.useDisk()()
	const repair = false
	r.openErr = r.open(repair)
	r.updateProgress()
}

// useDisk marks the recorder as waiting for the disk, until done is called.
func (r *Recorder) useDisk() (done func()) {
	unwatch := func() {}
	if r.cfg.Watch != nil {
		unwatch = r.cfg.Watch()
	}
	r.setBusySince(time.Now())
	return func() {
		r.setBusySince(time.Time{})
		unwatch()
	}
}

func (r *Recorder) setBusySince(t time.Time) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.busySince = t
}

// run closes opened after its first use of the disk, and polls the stream's windows until Stop is called.
// It then calls release, so that the stream no longer keeps segments in memory for this recorder.
func (r *Recorder) run(opened chan<- struct{}, release func()) {
	defer close(r.done)
	defer release()
	defer r.cfg.Metrics.addRunning(-1)
	r.openStorage()
	close(opened)
	timer := time.NewTimer(0)
	defer timer.Stop()
	// Start in fast mode, which polls on every change: an encoder may start or resume by sending a
	// file as fast as it can.
	mode := pollMode{onChange: true, wasIdle: true, measuredSince: time.Now()}
	for {
		changed := r.stream.Changed()
		now := time.Now()
		const final = false
		mode.update(now, r.poll(now, final))
		// A nil channel leaves only the timer. Fast polling is useless while nothing can be
		// written.
		canWrite := r.openErr == nil
		if !canWrite || !mode.onChange {
			changed = nil
		}
		nextPoll := now.Truncate(pollInterval).Add(pollInterval)
		timer.Reset(nextPoll.Sub(now))
		select {
		case <-changed:
		case <-timer.C:
		case <-r.stop:
			r.finish()
			return
		}
		// The select above picks at random among ready cases, so give stop priority.
		select {
		case <-r.stop:
			r.finish()
			return
		default:
		}
	}
}

// addWriters adds a renditionWriter for each rendition that has appeared since the last call.
func (r *Recorder) addWriters(v view) {
	for _, rendition := range v[min(len(r.writers), len(v)):] {
		id := rendition.id
		r.writers = append(r.writers, &renditionWriter{
			id:     id,
			dir:    r.dir,
			cfg:    &r.cfg,
			hasGap: slices.Contains(r.resumedRenditions, id),
		})
	}
}

// poll polls every rendition and returns the longest duration of new media in any rendition.
func (r *Recorder) poll(now time.Time, final bool) (newMedia time.Duration) {
	defer r.useDisk()()
	r.checkFiles(now, final)
	v := r.view()
	r.addWriters(v)
	for i, rendition := range v {
		rw, w, skipped := r.writers[i], rendition.window, rendition.skipped
		// If the stream's segment numbers have jumped, first record what remains from before the
		// jump.
		if skipped != nil && skipped.Last().Number >= rw.nextSegment {
			r.pollWindow(rw, skipped, now, final)
		}
		newMedia = max(newMedia, r.pollWindow(rw, w, now, final))
	}
	r.pollLanguages(now, final)
	r.updateProgress()
	return newMedia
}

// pollWindow records one window of a rendition, and returns the duration of its new media.
func (r *Recorder) pollWindow(rw *renditionWriter, w *live.Window, now time.Time, final bool) time.Duration {
	// Ignore a window from beyond LimitEpoch, and keep using the previous one.
	if w != nil && r.isPastLimit(w.Last().Init.Epoch) {
		w = rw.window
	}
	if w == nil {
		return 0
	}
	defer func() { rw.lastRecordableBeforeNext = rw.recordableBeforeNext(w) }()
	if r.openErr != nil {
		rw.follow(w)
		return 0
	}
	return rw.poll(w, now, final)
}

// updateProgress updates the progress, and calls r.onFault when a fault starts or ends.
func (r *Recorder) updateProgress() {
	main := r.writers[0]
	window := cmp.Or(main.window, r.stream.Window(media.Main), new(live.Window))
	p := Progress{
		Bytes:       r.base.Bytes,
		Duration:    r.base.Duration,
		Lost:        main.lost,
		HasFallback: r.base.HasFallback || main.hasFallback,
		Unrecorded:  main.unrecorded,
		Synced:      main.synced,
		Unreceived:  main.unreceived,
		Received:    main.synced + main.unsynced + main.lost - main.unreceived + main.unwritten(window),
	}
	gaps := 0
	for _, rw := range r.writers {
		gaps += rw.gaps
	}
	fault := r.openErr
	for _, rw := range r.allWriters() {
		bytes, duration := rw.progress()
		p.Bytes += bytes
		if rw.id == media.Main {
			p.Duration += duration
		}
		if fault == nil {
			fault = rw.fault
		}
	}
	r.gaps.Store(int32(gaps))
	p.Err = fault
	// The stream keeps the segments from firstUnwritten on in memory for this recorder.
	if fault == nil {
		r.firstUnwritten.Store(max(main.nextSegment, r.cfg.From))
	} else {
		// Ask for none, because a full or failed disk must not tie up scarce memory.
		r.firstUnwritten.Store(math.MaxUint64)
	}
	r.mu.Lock()
	r.progress, r.seen = p, window.Recordable
	r.mu.Unlock()
	r.setFault(fault)
}

// setFault records the current fault, or nil, and calls r.onFault when a fault starts or ends.
func (r *Recorder) setFault(fault error) {
	previous := r.fault
	r.fault = fault
	if fault != nil {
		r.lastFault = fault
	}
	hasStartedOrEnded := (previous == nil) != (fault == nil)
	if hasStartedOrEnded && r.onFault != nil {
		r.onFault(fault)
	}
}

// LimitEpoch pauses recording while the stream is in an epoch after n, which may belong to the next
// broadcast. An epoch is the media from one encoder connection. The provisional epochs that build
// on n also count as later. If the limit is raised, the recorder catches up from the stream's memory.
func (r *Recorder) LimitEpoch(n uint64) { r.maxEpoch.Store(&n) }

func (r *Recorder) isPastLimit(e media.Epoch) bool {
	limit := r.maxEpoch.Load()
	if limit == nil {
		return false
	}
	// A provisional epoch has the N of the epoch that it builds on, and a P above 0.
	return e.N > *limit || (e.N == *limit && e.P > 0)
}

// HandOver declares that another recording has the segments from number n onwards, so that Finish
// does not count them as lost.
func (r *Recorder) HandOver(n uint64) { r.handedOver.Store(&n) }

// Progress returns the state of the recording as of the last poll, apart from Received, which is
// current. It never waits for the disk.
func (r *Recorder) Progress() Progress {
	r.mu.Lock()
	p, seen := r.progress, r.seen
	if !r.busySince.IsZero() {
		p.Writing = time.Since(r.busySince)
	}
	r.mu.Unlock()
	if w := r.stream.Window(media.Main); w != nil {
		p.Received += max(0, w.Recordable-seen)
	}
	return p
}

// Gaps returns how often a rendition has continued after missing segments.
func (r *Recorder) Gaps() int { return int(r.gaps.Load()) }

// finish records what remains in the windows and closes the files.
func (r *Recorder) finish() {
	const final = true
	r.poll(time.Now(), final)
	defer r.useDisk()()
	errs := []error{r.openErr}
	for _, rw := range r.allWriters() {
		errs = append(errs, rw.finish(r.handedOver.Load()))
		if rw.filesFailed {
			errs = append(errs, rw.fault)
		}
	}
	err := errors.Join(errs...)
	s := Summary{Lost: r.writers[0].lost, Unreceived: r.writers[0].unreceived, Err: r.lastFault}
	if err != nil {
		s.Err = err
	}
	rec, openErr := recording.Open(r.dir)
	if openErr == nil {
		s.Summary = rec.Summary()
	} else if r.openErr != nil {
		openErr = nil // err names the cause
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.summary, r.finishErr = s, errors.Join(err, openErr)
	r.progress = Progress{Bytes: s.Bytes, Duration: s.Duration, Lost: s.Lost, Err: r.finishErr, HasFallback: s.HasFallback}
	r.progress.Synced, r.progress.Unreceived = r.writers[0].synced, s.Unreceived
	r.progress.Received = r.progress.Synced + s.Lost - s.Unreceived
	r.seen = math.MaxInt64 // keeps Progress from adding later media to Received
}

// Stop is like Finish, but does not wait. Media that the stream receives afterwards is not recorded.
func (r *Recorder) Stop() {
	r.stopOnce.Do(func() {
		r.finalView.Store(new(viewOf(r.stream)))
		close(r.stop)
	})
}

// Finish records the rest of the stream, syncs it to disk and stops the recorder. Call it after the
// stream has been ended or interrupted, because an open segment is not recorded.
//
// If the disk hangs until ctx ends, Finish returns the context's error. The goroutine then exits
// once the disk responds, and Finish may be called again. After any other error, the last seconds
// of media may be missing, but the summary is still valid.
func (r *Recorder) Finish(ctx context.Context) (Summary, error) {
	r.Stop()
	select {
	case <-r.done:
	case <-ctx.Done():
		return Summary{}, fmt.Errorf("finish recording: %w", ctx.Err())
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.finishErr != nil {
		return r.summary, fmt.Errorf("finish recording: %w", r.finishErr)
	}
	return r.summary, nil
}
