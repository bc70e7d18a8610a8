package replica

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"shoal/internal/sys/health"
)

// fault is something that is wrong with a video's recording.
type fault struct {
	reason  *health.Reason
	session string
	detail  string // in English
}

// faults returns the damage that the verifier has found in the files, and the missing replicas that
// the survey has counted. The most serious come first. It reads only memory.
func (m *Manager) faults() []fault {
	all := m.survey.overdue(m.now())
	for session, found := range m.verifier.allDamaged() {
		all = append(all, fault{reason: replayDamaged, session: session, detail: found.damage.Error()})
	}
	rank := map[*health.Reason]int{replayMissing: 0, replayDamaged: 1, copiesMissing: 2}
	slices.SortFunc(all, func(a, b fault) int { return cmp.Or(rank[a.reason]-rank[b.reason], cmp.Compare(a.session, b.session)) })
	return all
}

// overdue returns a fault for each recording that has had too few replicas for longer than its
// grace period, or whose transfer has been failing for stallGrace.
func (s *survey) overdue(now time.Time) (all []fault) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for session, short := range s.shortfalls {
		isOverdue := now.Sub(short.since) >= short.grace
		stalled, isStalled := s.stalls[session]
		f := fault{reason: copiesMissing, session: session, detail: fmt.Sprintf("%d of %d copies", short.copies, short.want)}
		switch {
		case short.copies == 0 && isOverdue:
			f.reason, f.detail = replayMissing, "no reachable server has its files"
		case short.copies > 0 && isStalled && now.Sub(stalled.since) >= stallGrace:
			f.detail += ": " + stalled.err.Error()
		case !isOverdue:
			continue
		}
		all = append(all, f)
	}
	return all
}
