package publishing

import (
	"errors"
	"maps"
	"slices"
	"sync"
	"time"

	"shoal/internal/network/outage"
	"shoal/internal/storage/publishing/remote"
	"shoal/internal/sys/health"
	"shoal/internal/sys/retry"
)

// The reasons for waiting that arise in this cluster rather than on the remote server.
const (
	reasonBoard      remote.Reason = "board"
	reasonMedia      remote.Reason = "media"
	reasonMissed     remote.Reason = "missed"
	reasonOnlyCopy   remote.Reason = "only_copy"
	reasonRetrieved  remote.Reason = "retrieved"
	reasonUnmatched  remote.Reason = "unmatched"
	reasonHidden     remote.Reason = "trimmed_private"
	reasonSpareLine  remote.Reason = "spare_line"
	reasonJoined     remote.Reason = "joined"
	reasonFreed      remote.Reason = "freed"
	reasonObsolete   remote.Reason = "obsolete"
	reasonIncomplete remote.Reason = "incomplete"
	reasonInternal   remote.Reason = "internal"
)

const (
	minRetryDelay = 500 * time.Millisecond
	maxRetryDelay = 15 * time.Minute
	// maxPromptDelay applies to failures that can end at any moment, and cost the server nothing.
	maxPromptDelay = time.Minute
)

// repeatIntervals has the steps that only look, and the wait between two runs of each. Their failures
// are not reported.
var repeatIntervals = map[step]time.Duration{
	stepChannels:   time.Second,
	stepWatchOnAir: 10 * time.Second,
	stepWatchIdle:  time.Minute,
	stepCompare:    10 * time.Second,
	stepWatchCopy:  10 * time.Second, // at first
}

// promptReasons lists the failures to which maxPromptDelay applies in every step.
var promptReasons = []remote.Reason{reasonBoard, reasonSpareLine, reasonMedia, remote.Processing, remote.ChannelGone}

// activity is what the leader reports about a task.
type activity struct {
	Sending bool          `json:"sending,omitempty"`
	Percent int           `json:"percent,omitempty"`
	Reason  remote.Reason `json:"reason,omitempty"`
	Detail  string        `json:"detail,omitempty"`
}

// attempt is the state of the attempts at one task, or at reaching one server.
type attempt struct {
	activity
	running  bool
	step     step
	revision int // of the destination
	furthest int // the highest Percent
	backoff  retry.Backoff
	retryAt  time.Time
	failures outage.Streak // since the last progress
}

// progress tracks the attempts at tasks. It is safe for concurrent use.
type progress struct {
	mu sync.Mutex
	// entries is indexed by task.key or, for a failure that concerns all its tasks, by destination.
	entries map[string]*attempt
	tasks   []task // those that are needed
	// defects has what is wrong with a finished copy, by task.key. Unlike a failed attempt, a defect
	// outlasts edits of the video and the user's other requests.
	defects map[string]*health.Reason
}

// entry returns the record of the attempts under key. It starts a new record, without any backoff,
// if the step has changed or the user has made a new request, which raises the destination's
// revision.
func (p *progress) entry(key string, s step, revision int) *attempt {
	a := p.entries[key]
	if a == nil || a.step != s || a.revision < revision {
		a = &attempt{step: s, revision: revision, backoff: retry.Backoff{Min: minRetryDelay, Max: maxRetryDelay}}
		p.entries[key] = a
	}
	return a
}

// entriesOf returns the attempts at a task, and those that concern its whole server. The server's
// entry has no step of its own.
func (p *progress) entriesOf(t task) (own, server *attempt) {
	return p.entry(t.key(), t.step, t.to.Revision), p.entry(t.to.ID, stepNone, t.to.Revision)
}

// start marks a task as running, unless it must wait after a failure.
func (p *progress) start(t task) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	own, server := p.entriesOf(t)
	own.running = time.Until(own.retryAt) <= 0 && time.Until(server.retryAt) <= 0
	return own.running
}

// advance records an upload's position, and clears the reported failure of its server if that
// server's wait is over. If the upload has got further than ever before, both backoffs are reset,
// so that it is retried promptly after the next failure.
func (p *progress) advance(t task, percent int) {
	p.mu.Lock()
	defer p.mu.Unlock()
	own := p.entries[t.key()]
	if own == nil || !own.running || own.step != t.step {
		return
	}
	server := p.entry(t.to.ID, stepNone, t.to.Revision)
	own.activity = activity{Sending: true, Percent: percent}
	if time.Until(server.retryAt) <= 0 {
		server.activity = activity{}
	}
	if percent > own.furthest {
		own.furthest = percent
		own.backoff.Reset()
		server.backoff.Reset()
		own.failures, server.failures = outage.Streak{}, outage.Streak{}
	}
}

// finish records a task's result, and reports whether it has failed for a new reason.
func (p *progress) finish(t task, err error) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	own, server := p.entriesOf(t)
	own.running, own.Sending = false, false
	if interval := repeatIntervals[t.step]; interval > 0 { // its failure must not delay other tasks
		if t.step == stepWatchCopy { // check less and less often, because a conference has dozens of copies
			interval = max(interval, own.backoff.Next())
		}
		own.retryAt = time.Now().Add(interval)
		return false
	}
	failure, ok := errors.AsType[*remote.Error](err)
	if ok && (failure.Reason == remote.Unreachable || failure.Reason == remote.RateLimited) {
		isNew := server.fail(failure)
		// The whole server must wait. A task that keeps failing waits a little longer, so that the
		// server's other tasks get a turn first. The backoff starts at minRetryDelay, which is
		// subtracted, so that only repeated failures add to the wait.
		extraWait := min(own.backoff.Next(), maxPromptDelay) - minRetryDelay
		own.retryAt = server.retryAt.Add(extraWait)
		return isNew
	}
	if time.Until(server.retryAt) <= 0 {
		// The server was not the problem this time and its wait is over, so forget its failures.
		delete(p.entries, t.to.ID)
	}
	if err == nil {
		delete(p.entries, t.key())
		return false
	}
	if !ok {
		failure = &remote.Error{Reason: reasonInternal, Detail: err.Error()}
	}
	p.defects[t.key()] = defectReasons[failure.Reason] // nil if another attempt may succeed
	return own.fail(failure)
}

// fail records a failure and sets the time of the next attempt. It reports whether the reason
// differs from that of the previous failure.
func (a *attempt) fail(failure *remote.Error) (isNew bool) {
	delay := a.backoff.Next()
	// The steps up to stepLive are urgent, such as removals and restrictions, and are retried
	// sooner.
	if a.step <= stepLive || slices.Contains(promptReasons, failure.Reason) {
		delay = min(delay, maxPromptDelay)
	}
	a.retryAt = time.Now().Add(max(delay, failure.RetryAfter))
	isNew = a.Reason != failure.Reason
	a.Reason, a.Detail = failure.Reason, failure.Detail
	a.failures = a.failures.After(failure)
	return isNew
}

// retain forgets the attempts at tasks that are no longer needed, and the defects of copies that have
// been repaired or are being replaced.
func (p *progress) retain(tasks []task) {
	needed, unrepaired := map[string]bool{}, map[string]bool{}
	for _, t := range tasks {
		// A copy keeps its defect while its next step is one that finds defects, or comes before
		// those.
		unrepaired[t.key()] = slices.Contains(stepsWithDefect, t.step)
		needed[t.key()], needed[t.to.ID] = true, true
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	p.tasks = tasks
	maps.DeleteFunc(p.entries, func(key string, _ *attempt) bool { return !needed[key] })
	maps.DeleteFunc(p.defects, func(key string, _ *health.Reason) bool { return !unrepaired[key] })
}

func (p *progress) snapshot() map[string]activity {
	p.mu.Lock()
	defer p.mu.Unlock()
	all := map[string]activity{}
	for key, a := range p.entries {
		if a.activity != (activity{}) {
			all[key] = a.activity
		}
	}
	return all
}
