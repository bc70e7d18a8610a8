package delivery

import (
	"slices"
	"sync"
	"time"

	"shoal/federation/activitypub"
	"shoal/federation/follows"
	"shoal/internal/catalog"
)

// The scheduler decides which remote inbox is sent what next. This file uses these terms:
//
//   - The change log is the numbered list of public changes, such as a new video. An inbox is
//     subscribed if it belongs to a follower, and its cursor is the number of the last entry that
//     it has received. The audience is the list of subscribed inboxes.
//   - A direct activity is a message for one inbox only, such as the Accept of a Follow.
//   - A checkpoint saves cursors and failures in the replicated state. Progress is dirty, or
//     uncommitted, until a checkpoint has saved it.
//   - A host or inbox is lost when it has failed for a week (lostAfter). It is then retried daily.
//   - An extra attempt is a retry that comes before the backoff has ended, for example because an
//     admin asked for it.

const (
	// maxRefusals is how many times a reachable inbox may refuse a message, over about an hour,
	// before the message is skipped. This keeps one message from blocking the rest forever.
	maxRefusals = 8
	// maxCheckpointEntries limits the number of cursors in one checkpoint. The same limit applies
	// separately to failure records.
	maxCheckpointEntries = 1000
)

// The indexes of scheduler.queues.
const (
	healthyQueue   = 0
	unhealthyQueue = 1
)

// scheduler is the leader's in-memory delivery schedule for all inboxes. It does no I/O and is safe
// for concurrent use.
type scheduler struct {
	random func() float64

	mu             sync.Mutex
	logPosition    int64 // latest position in the change log
	hosts          map[string]*host
	inboxes        map[string]*inbox
	turns          uint64         // counts the items handed out; see inbox.lastTurn
	queues         [2][]*host     // queues of hosts with work: healthy, then unhealthy
	lastResponse   time.Time      // time of the last response from any host
	runningStreams []catalog.News // entries of running streams that failing inboxes may have missed

	// Progress that is not yet committed, in addition to inbox.dirty and failureState.dirty.
	dirtySince         time.Time // time of the oldest uncommitted change, or zero
	uncommittedInboxes int       // number of inboxes whose first cursor is not committed
	removedInboxes     []string
	finishedDirect     []int64  // IDs of finished direct activities
	recovered          []string // hosts and inboxes whose failure records must be deleted
}

// host is a remote host with one or more inboxes.
type host struct {
	name        string
	inboxes     map[string]*inbox
	failure     failureState // set if the host is unreachable or asks for a delay
	pausedUntil time.Time    // end of a pause caused by a local problem
	slow        bool         // its last response was slow
	queued      bool
	busy        bool // a worker is delivering to it
	queueIndex  int  // index in scheduler.queues of the queue that last held the host
}

// unhealthy reports whether the host is slow or failing, so that a request may tie up a worker.
func (h *host) unhealthy() bool { return h.slow || h.failure.failures > 0 }

// inbox is a remote inbox that receives public changes or has queued direct activities.
type inbox struct {
	url        string
	host       *host
	follows    []string // names of the local actors that it follows
	dialect    activitypub.Dialect
	subscribed bool  // it receives public changes
	seen       int64 // its cursor: the last change log entry that it has received
	// caughtUpSeq is the value of seen when the inbox was last fully caught up. The inbox may have
	// missed an entry between the two, because a video's entry moves to the end of the log when the
	// video changes.
	caughtUpSeq int64
	committed   bool    // a cursor is committed, though it may be stale
	dirty       bool    // the cursor needs to be committed
	direct      []int64 // IDs of its queued direct activities
	failure     failureState
	// refusals counts the refusals of the next log entry [0] and of the next direct activity [1].
	refusals           [2]int
	skipForwardedUntil time.Time // the inbox gets no forwarded activities before this time
	lastTurn           uint64    // value of scheduler.turns when it was last served
	rekeying           rekeying  // progress in announcing a replaced signing key; see rekey.go
}

// item is one unit of delivery work. If directID is set, the item is the direct activity with that
// ID. Otherwise the item is the first change log entry after the cursor. The other fields are
// copied from the inbox and the scheduler, so that a worker can read them without the lock.
type item struct {
	inbox         string
	follows       []string
	dialect       activitypub.Dialect
	directID      int64
	cursor        int64
	caughtUpSeq   int64
	logPosition   int64
	skipForwarded bool      // skip forwarded activities
	rekeying      *rekeying // not a copy: the worker updates the inbox's own value
}

// refusalIndex returns the item's index in inbox.refusals: 0 for a change log entry, and 1 for a
// direct activity.
func (i *item) refusalIndex() int {
	if i.directID > 0 {
		return 1
	}
	return 0
}

func newScheduler(now time.Time, random func() float64) *scheduler {
	return &scheduler{random: random, lastResponse: now, hosts: map[string]*host{}, inboxes: map[string]*inbox{}}
}

// load restores the progress that an earlier leader committed.
func (s *scheduler) load(cursors []cursor, direct []directActivity, failures map[string]failureState, now time.Time) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, activity := range direct {
		s.ensureInbox(activity.inbox) // refresh adds the direct activities
	}
	for _, c := range cursors {
		in := s.ensureInbox(c.URL)
		in.subscribed, in.committed, in.seen, in.caughtUpSeq = true, true, c.Seen, c.Even
	}
	for subject, failure := range failures {
		// Time past the scheduled attempt does not count as failing, because nothing was tried.
		failingUntilNow := now.Sub(failure.failingSince)
		failingUntilNextAttempt := failure.nextAt.Sub(failure.failingSince)
		failure.lost = min(failingUntilNow, failingUntilNextAttempt) >= lostAfter
		switch h, in := s.hosts[subject], s.inboxes[subject]; {
		case h != nil:
			h.failure = failure
		case in != nil:
			in.failure = failure
		default:
			// The host or inbox is no longer used, so the next checkpoint deletes its record.
			s.recovered = append(s.recovered, subject)
			s.markDirty(now)
		}
	}
}

// ensureInbox returns the inbox for url, creating it if needed. An invalid URL gets the host "".
func (s *scheduler) ensureInbox(url string) *inbox {
	in := s.inboxes[url]
	if in == nil {
		name := activitypub.HostOf(url)
		h := s.hosts[name]
		if h == nil {
			h = &host{name: name, inboxes: map[string]*inbox{}}
			s.hosts[name] = h
		}
		in = &inbox{url: url, host: h}
		s.inboxes[url], h.inboxes[url] = in, in
	}
	return in
}

// markDirty records that there is uncommitted progress.
func (s *scheduler) markDirty(now time.Time) {
	if s.dirtySince.IsZero() {
		s.dirtySince = now
	}
}

// refresh updates the audience and the log position, and queues new direct activities. The cursor
// of a new inbox starts at logEnd, the latest position in the change log.
func (s *scheduler) refresh(audience []follows.Receiver, direct []directActivity, logEnd int64, now time.Time) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.logPosition = logEnd
	for _, activity := range direct {
		in := s.ensureInbox(activity.inbox)
		in.direct = append(in.direct, activity.id)
	}
	inAudience := make(map[string]bool, len(audience))
	for _, r := range audience {
		inAudience[r.Inbox] = true
		in := s.ensureInbox(r.Inbox)
		in.follows, in.dialect = r.Locals, r.Dialect
		if !in.subscribed {
			s.subscribe(in, logEnd, now)
		}
	}
	for url, in := range s.inboxes {
		if in.subscribed && !inAudience[url] {
			s.unsubscribe(in, now)
		}
		s.removeIfUnused(in, now)
	}
}

// subscribe adds an inbox to the audience. Its first cursor must be committed before its host is
// sent anything (see dueInbox).
func (s *scheduler) subscribe(in *inbox, logEnd int64, now time.Time) {
	in.subscribed = true
	in.seen, in.caughtUpSeq = logEnd, logEnd
	in.committed, in.dirty = false, true
	s.uncommittedInboxes++
	s.markDirty(now)
}

// unsubscribe removes an inbox from the audience, so the next checkpoint deletes its cursor.
func (s *scheduler) unsubscribe(in *inbox, now time.Time) {
	if !in.committed {
		s.uncommittedInboxes--
	}
	in.subscribed, in.follows = false, nil
	in.committed, in.dirty = false, false
	s.removedInboxes = append(s.removedInboxes, in.url)
	s.markDirty(now)
}

// setLogPosition updates the log position without changing the audience.
func (s *scheduler) setLogPosition(logEnd int64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.logPosition = logEnd
}

// removeIfUnused removes an inbox that is not subscribed and has no direct activities. It also
// removes the host if this was the host's last inbox.
func (s *scheduler) removeIfUnused(in *inbox, now time.Time) {
	alreadyRemoved := s.inboxes[in.url] != in
	if in.subscribed || len(in.direct) > 0 || alreadyRemoved {
		return
	}
	delete(s.inboxes, in.url)
	delete(in.host.inboxes, in.url)
	s.forgetFailure(in.url, &in.failure, now)
	if h := in.host; len(h.inboxes) == 0 {
		delete(s.hosts, h.name)
		s.forgetFailure(h.name, &h.failure, now)
	}
}

// forgetFailure makes the next checkpoint delete the failure record of a removed host or inbox.
func (s *scheduler) forgetFailure(subject string, failure *failureState, now time.Time) {
	if failure.failures > 0 || failure.dirty {
		s.recovered = append(s.recovered, subject)
		s.markDirty(now)
	}
}

// enqueueDue queues the hosts that have work due. It returns the number of inboxes with pending
// work and the number of failing inboxes.
func (s *scheduler) enqueueDue(now time.Time) (waiting, failing int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, h := range s.hosts {
		s.enqueueIfDue(h, now)
		for _, in := range h.inboxes {
			if in.pending(s.logPosition) {
				waiting++
			}
			if h.failure.failures > 0 || in.failure.failures > 0 {
				failing++
			}
		}
	}
	return waiting, failing
}

// enqueueIfDue queues a host for a worker, unless the host has a worker, is already queued or has
// no work due. The caller must hold s.mu.
func (s *scheduler) enqueueIfDue(h *host, now time.Time) {
	if h.busy || h.queued || s.dueInbox(h, now) == nil {
		return
	}
	h.queued = true
	i := queueFor(h)
	s.queues[i] = append(s.queues[i], h)
}

// queueFor returns the index in scheduler.queues for h.
func queueFor(h *host) int {
	if h.unhealthy() {
		return unhealthyQueue
	}
	return healthyQueue
}

// pending reports whether the inbox has anything to receive. logEnd is the end of the change log.
func (in *inbox) pending(logEnd int64) bool {
	return len(in.direct) > 0 || in.subscribed && in.seen < logEnd
}

// dueInbox returns the least recently served inbox of h that has work due, or nil. A host gets
// nothing while the first cursor of one of its inboxes is uncommitted, because a new leader would
// start that inbox at a later position.
func (s *scheduler) dueInbox(h *host, now time.Time) *inbox {
	if tooEarly(now, h.pausedUntil) {
		return nil
	}
	var best *inbox
	for _, in := range h.inboxes {
		if in.subscribed && !in.committed {
			return nil
		}
		urgent := s.missesStream(in) // an inbox that is missing a running stream is retried sooner
		inBackoff := tooEarly(now, h.failure.nextAttempt(urgent)) || tooEarly(now, in.failure.nextAttempt(urgent))
		if in.pending(s.logPosition) && !inBackoff && (best == nil || in.lastTurn < best.lastTurn) {
			best = in
		}
	}
	return best
}

// acquireHost dequeues a host and marks it busy, or returns nil. Healthy hosts come first, and
// unhealthy hosts are taken only if allowUnhealthy is true.
func (s *scheduler) acquireHost(allowUnhealthy bool) (h *host, unhealthy bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for i := range s.queues {
		isUnhealthyQueue := i == unhealthyQueue
		if len(s.queues[i]) > 0 && (!isUnhealthyQueue || allowUnhealthy) {
			h = s.queues[i][0]
			s.queues[i] = s.queues[i][1:]
			h.queued, h.busy, h.queueIndex = false, true, i
			return h, isUnhealthyQueue
		}
	}
	return nil, false
}

// releaseHost releases a host and requeues it if it has more work due.
func (s *scheduler) releaseHost(h *host, now time.Time) {
	s.mu.Lock()
	defer s.mu.Unlock()
	h.busy = false
	if s.hosts[h.name] == h { // the host may have been removed during the delivery
		s.enqueueIfDue(h, now)
	}
}

// nextItem returns the next item to deliver to h.
func (s *scheduler) nextItem(h *host, now time.Time) (item, bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	in := s.dueInbox(h, now)
	// A host that has become unhealthy must give up its worker, which was allotted to a healthy
	// host.
	becameUnhealthy := h.queueIndex == healthyQueue && h.unhealthy()
	if in == nil || becameUnhealthy {
		return item{}, false
	}
	s.turns++
	in.lastTurn = s.turns
	work := item{
		inbox:         in.url,
		follows:       in.follows,
		dialect:       in.dialect,
		cursor:        in.seen,
		caughtUpSeq:   in.caughtUpSeq,
		logPosition:   s.logPosition,
		skipForwarded: now.Before(in.skipForwardedUntil),
	}
	work.rekeying = &in.rekeying
	if len(in.direct) > 0 {
		work.directID = in.direct[0]
	}
	return work, true
}

// followerInboxes returns the healthy inboxes that follow one of the named local actors.
func (s *scheduler) followerInboxes(names []string) (urls []string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, in := range s.inboxes {
		if in.subscribed && !in.host.unhealthy() && in.failure.failures == 0 && followsAny(names, in.follows) {
			urls = append(urls, in.url)
		}
	}
	slices.Sort(urls)
	return urls
}
