package replica

import (
	"cmp"
	"fmt"
	"slices"
	"time"
)

// faultKind says what is wrong with a recording. The worst kind comes first.
type faultKind int

const (
	faultMissing      faultKind = iota // no reachable holder has it
	faultDamaged                       // this node's files are damaged or short
	faultTooFewCopies                  // it should have been copied by now
)

// fault is something that is wrong with a video's recording.
type fault struct {
	kind    faultKind
	session string
	detail  string // in English
}

// faults returns what the verifier and the survey have found, worst first, and when the survey was
// last current. It reads only memory.
func (m *Manager) faults() (all []fault, surveyedAt time.Time) {
	for session, found := range m.verifier.allDamaged() {
		all = append(all, fault{kind: faultDamaged, session: session, detail: found.damage.Error()})
	}
	s, now := m.survey, m.now()
	s.mu.Lock()
	defer s.mu.Unlock()
	for session, short := range s.shortfalls {
		isOverdue := now.Sub(short.since) >= short.grace
		stalled, isStalled := s.stalls[session]
		f := fault{kind: faultTooFewCopies, session: session, detail: fmt.Sprintf("%d of %d copies", short.copies, short.want)}
		switch {
		case short.copies == 0 && isOverdue:
			f.kind, f.detail = faultMissing, "no reachable server has its files"
		case short.copies > 0 && isStalled && now.Sub(stalled.since) >= stallGrace:
			f.detail += ": " + stalled.err.Error()
		case !isOverdue:
			continue
		}
		all = append(all, f)
	}
	slices.SortFunc(all, func(a, b fault) int { return cmp.Or(cmp.Compare(a.kind, b.kind), cmp.Compare(a.session, b.session)) })
	return all, s.at
}
