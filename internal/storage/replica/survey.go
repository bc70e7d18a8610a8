package replica

import (
	"context"
	"slices"
	"strings"
	"sync"
	"time"

	"shoal/internal/catalog"
)

const (
	// minSurveyInterval limits the surveys between the steps of a long pass.
	minSurveyInterval = time.Second
	// stallGrace is how long the copying of a recording may fail without any progress.
	stallGrace = time.Minute
	// maxCopyTime is how long a replica may be lacking although no transfer fails. Replays yield
	// to live media on a venue's Internet connection, so they may have to wait for a whole day.
	maxCopyTime = 48 * time.Hour
)

// shortfall is a recording that has fewer replicas than it should.
type shortfall struct {
	session      string
	copies, want int           // existing and wanted replicas; copies is 0 if the recording cannot be played
	since        time.Time     // when a survey first found it
	grace        time.Duration // how long it is no cause for alarm
}

func (s shortfall) isUnplayable() bool { return s.copies == 0 }

// stall is a transfer that has failed, and has received nothing since.
type stall struct {
	since time.Time
	err   error
}

// survey compares the videos with their replicas. It reads only the replicated state and the list of
// local recordings. Run writes it, and the health check reads it.
type survey struct {
	mu         sync.Mutex
	at         time.Time // when the shortfalls were last known to be current
	isDiskAway bool      // the recordings disk is missing or has failed, so there is no survey
	shortfalls map[string]shortfall
	stalls     map[string]stall

	// Only Run's goroutine uses this field.
	inputs passInputs // from which shortfalls was computed
}

func (s *survey) status() (at time.Time, isDiskAway bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.at, s.isDiskAway
}

// noteTransfer records whether the last attempt to fetch a recording has made progress.
func (s *survey) noteTransfer(session string, now time.Time, err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if err == nil {
		delete(s.stalls, session)
		return
	}
	since := now
	if earlier, ok := s.stalls[session]; ok {
		since = earlier.since
	}
	s.stalls[session] = stall{since: since, err: err}
}

// updateSurvey repeats the survey if anything that it depends on has changed. After an error, the
// survey becomes stale, which makes the health check unknown.
func (m *Manager) updateSurvey(ctx context.Context) {
	if err := m.trySurvey(ctx); err != nil {
		m.log.Debug("failed to survey the recordings", "error", err)
	}
}

// trySurvey updates the survey. It does nothing while the recordings disk is unavailable, or if the
// last survey was less than minSurveyInterval ago.
func (m *Manager) trySurvey(ctx context.Context) error {
	s, now := m.survey, m.now()
	isDiskAway := m.store.Err() != nil
	s.mu.Lock()
	s.isDiskAway = isDiskAway
	previous, previousAt := s.shortfalls, s.at
	s.mu.Unlock()
	if isDiskAway || now.Sub(previousAt) < minSurveyInterval {
		return nil
	}
	members, err := m.members(ctx)
	if err != nil {
		return err
	}
	nodes, nodesText := m.nodeStatuses(members)
	local, err := m.store.Sessions()
	if err != nil {
		return err
	}
	inputs := passInputs{index: m.state.Index(), nodes: nodesText, local: strings.Join(local, " "), at: now}
	// Most changes of the replicated state concern no recording, and surveying many recordings
	// takes a while. If there are many and none had a shortfall, a change of the state alone
	// therefore causes a new survey only once per fullPassInterval.
	mayWait := len(local) > batchSize && len(previous) == 0 && now.Sub(s.inputs.at) < fullPassInterval
	isStateDue := inputs.index != s.inputs.index && !mayWait
	found := previous
	if isStateDue || inputs.nodes != s.inputs.nodes || inputs.local != s.inputs.local || previous == nil {
		if found, err = m.findShortfalls(ctx, nodes, local, previous); err != nil {
			return err
		}
		s.inputs = inputs
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.shortfalls, s.at = found, now
	for session := range s.stalls {
		if _, ok := found[session]; !ok {
			delete(s.stalls, session)
		}
	}
	return nil
}

// findShortfalls returns the recordings that have too few replicas, by session. local is the sorted
// list of this node's recordings, and previous is the result of the last survey.
func (m *Manager) findShortfalls(
	ctx context.Context,
	nodes []nodeStatus,
	local []string,
	previous map[string]shortfall,
) (map[string]shortfall, error) {
	found := map[string]shortfall{}
	err := m.eachRecording(ctx, func(r *catalog.Recording, replicas []Replica) {
		_, isLocal := slices.BinarySearch(local, r.Session)
		s, ok := m.shortfallOf(r.Session, nodes, replicas, isLocal || m.store.IsGrowing(r.Session))
		if !ok {
			return
		}
		if s.isUnplayable() && m.hasFiles(r.Session) {
			return // the files are newer than the list
		}
		s.since = m.now()
		// A shortfall keeps its start time, unless the recording has become playable or unplayable
		// since.
		if earlier, ok := previous[r.Session]; ok && earlier.isUnplayable() == s.isUnplayable() {
			s.since, s.grace = earlier.since, min(s.grace, earlier.grace)
		}
		found[r.Session] = s
	})
	return found, err
}

// shortfallOf reports whether a recording is unreachable, or lacks a replica that could be made
// now. The replica of an offline node still counts, but such a node is not expected to get a new
// one, because a venue's node is usually off.
func (m *Manager) shortfallOf(session string, nodes []nodeStatus, replicas []Replica, isLocal bool) (shortfall, bool) {
	s := shortfall{session: session}
	var largest int64
	for _, r := range replicas {
		largest = max(largest, r.Bytes)
	}
	isReachable := isLocal // some of the recording can be played now
	hasSource := false     // a reachable holder has a whole replica from which to copy
	// count adds one holder (a node or the bucket) to the totals. s.want counts the holders that have
	// a whole replica or can receive one now.
	count := func(holder string, isAlive, canReceive bool) {
		r := replicaOn(replicas, holder)
		if holder == m.self && !isLocal {
			r = Replica{} // the files are gone, even if the replica is still registered
		}
		isWhole := isFullSize(r, largest)
		isReachable = isReachable || isAlive && r.Bytes > 0
		hasSource = hasSource || isAlive && isWhole
		if isWhole {
			s.copies++
		}
		if isWhole || canReceive {
			s.want++
		}
	}
	for _, n := range nodes {
		if n.Media {
			count(n.ID, n.alive, n.alive && !n.Draining)
		}
	}
	if m.archive != nil {
		// A replica that the bucket lacks is no shortfall here, because BucketCheck reports failing uploads.
		const isAlive, canReceive = true, false
		count(ArchiveNodeID, isAlive, canReceive)
	}
	if !isReachable {
		s.copies = 0
		// Another node may be about to register the recording, unless this node had the only
		// replica.
		isLostHere := len(replicas) == 1 && replicas[0].Node == m.self
		if len(nodes) > 1 && !isLostHere {
			s.grace = registrationGrace // which also outlasts a restart
		}
		return s, true
	}
	s.want, s.grace = min(s.want, m.cfg.Copies), maxCopyTime
	return s, hasSource && s.copies < s.want
}

// isFullSize reports whether a replica is complete and about as large as the largest one. Replicas
// differ in size by the headers of their runs, so it allows sizeTolerance plus 1 %.
func isFullSize(r Replica, largest int64) bool {
	return r.Complete && r.Bytes+sizeTolerance+largest/100 >= largest
}
