package program

import (
	"slices"

	"shoal/internal/event/talks"
)

// findBreaks returns the IDs of the breaks in a stored program.
func findBreaks(all []talks.Talk) []string {
	ids := []string{}
	for _, t := range all {
		if t.IsBreak() {
			ids = append(ids, t.ID)
		}
	}
	return ids
}

// skipBreaks moves s.Next past any breaks, unless a real talk is running. Without one, the room is
// already in a break, so the crew's next press of Next talk is for a speaker.
func (s *snapshot) skipBreaks() {
	isInTalk := s.Now != nil && !slices.Contains(s.breaks, s.Now.ID)
	if s.Next == nil || isInTalk {
		return
	}
	next := slices.IndexFunc(s.Talks, func(t talks.Talk) bool { return t.ID == s.Next.ID })
	s.Next = nil
	for i := next; i < len(s.Talks) && s.Next == nil; i++ {
		if !slices.Contains(s.breaks, s.Talks[i].ID) {
			s.Next = &s.Talks[i]
		}
	}
}
