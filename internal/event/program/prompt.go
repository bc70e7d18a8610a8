package program

import (
	"time"

	"shoal/internal/event/talks"
)

// This file decides which button the crew is reminded to press, such as Next talk. An entry has a planned
// start, from the program, and an expected one, which is later by as much as the day runs late. It is
// "due" from its expected start. See docs/design/events.md#prompts.

const (
	// A gap of this length between two entries is a planned break. A longer one is the night.
	minGap, maxGap = 15 * time.Minute, 3 * time.Hour
	// A day that runs late is expected to shorten its breaks, but not below shortestBreak.
	shortestBreak = 15 * time.Minute
	// staleAfter is how long an entry is offered after its expected end.
	staleAfter = 30 * time.Minute
	// settleTime is how long a talk counts as just begun, and a break as nearly over.
	settleTime = 5 * time.Minute
)

// The values of Prompt.Action and Prompt.Urgency.
const (
	actionTalk, actionBreak, actionResume  = "talk", "break", "resume"
	urgencyLow, urgencyNormal, urgencyHigh = "low", "normal", "high"
)

// Prompt asks the crew for a press. It is a guess from the timetable, so it is no problem of the
// stream's health, and nothing acts on it by itself.
type Prompt struct {
	Action   string      `json:"action" enum:"talk,break,resume" doc:"Besides startTalk, break starts the break screen, and resume ends it."`
	Urgency  string      `json:"urgency" enum:"low,normal,high" doc:"With low, the day runs late and the entry is not expected yet. With high, a talk must not be recorded."`
	Talk     talks.Talk  `json:"talk" doc:"The entry that is due. A gap in the program has no ID and no title."`
	Start    *string     `json:"start" doc:"The value for startTalk, which comes first; null if there is nothing to start or finish."`
	Expected time.Time   `json:"expected" doc:"The entry's planned start, plus the time that the day runs late."`
	Until    *time.Time  `json:"until,omitempty" doc:"For a break, when the next talk is expected."`
	Skipped  *talks.Talk `json:"skipped,omitempty" doc:"An earlier talk that was not started: the first that must not be recorded and may be in the running talk's replay, or else the next one."`
}

// room is what a prompt depends on, for a stream that is on the air.
type room struct {
	talks   []talks.Talk
	current *talks.Talk // may be nil
	// last is the index of the last talk that was started, leaving out breaks, or -1.
	last      int
	lastStart time.Time // when that happened; zero if unknown
	isPaused  bool      // viewers see the break screen
}

// A slot is an entry of the program, or a gap that counts as a break.
type slot struct {
	talks.Talk
	isBreak bool
	late    time.Duration // how long after its planned start it is expected
}

func (s slot) expected() time.Time { return s.Start.Add(s.late) }

func (s slot) isStale(now time.Time) bool { return now.After(s.End.Add(s.late + staleAfter)) }

func (s slot) isRefused() bool { return s.DoNotRecord && !s.isBreak }

// followedBy returns the slot of the next entry, which is as late as s unless there is time to spare.
func (s slot) followedBy(t talks.Talk, isBreak bool) slot {
	spare := max(0, t.Start.Sub(s.End))
	if s.isBreak {
		spare += max(0, s.End.Sub(s.Start)-shortestBreak)
	}
	return slot{Talk: t, isBreak: isBreak, late: max(0, s.late-spare)}
}

// slots returns what follows the last started talk.
func (r room) slots() []slot {
	var all []slot
	var previous slot
	if r.last >= 0 {
		previous.Talk = r.talks[r.last]
		previous.late = max(0, r.lastStart.Sub(previous.Start))
	}
	for _, t := range r.talks[r.last+1:] {
		isBreak, gap := t.IsBreak(), t.Start.Sub(previous.End)
		gapIsBreak := gap >= minGap && gap <= maxGap && !isBreak && !previous.isBreak
		if gapIsBreak {
			previous = previous.followedBy(talks.Talk{Start: previous.End, End: t.Start}, true)
			all = append(all, previous)
		}
		previous = previous.followedBy(t, isBreak)
		all = append(all, previous)
	}
	return all
}

// inTalk reports whether a talk is running, as opposed to a break or nothing.
func (r room) inTalk() bool { return r.current != nil && !r.current.IsBreak() }

// prompt returns nil if there is nothing to ask for.
func (r room) prompt(now time.Time) *Prompt {
	slots := r.slots()
	due := r.dueSlot(slots, now) // -1 if nothing is due
	if due >= 0 && !slots[due].isBreak {
		return r.talkPrompt(slots, due, now)
	}
	next := nextTalkSlot(slots, due+1)
	isNextPlanned := next >= 0 && !now.Before(slots[next].Start) // its planned start has passed
	// The day may be less late than it seems, and a talk that must not be recorded would then end up in
	// the previous talk's replay. Its prompt therefore appears at its planned start.
	if isNextPlanned && slots[next].isRefused() {
		return r.talkPrompt(slots, next, now)
	}
	// Nothing is due yet, but a break that comes next is offered from its planned start.
	isBreakPlanned := len(slots) > 0 && slots[0].isBreak && !now.Before(slots[0].Start)
	if due < 0 && isBreakPlanned {
		due = 0
	}
	if due >= 0 && !r.isPaused {
		if p := r.breakPrompt(slots, due, now); p != nil {
			return p
		}
	}
	// The next talk is also offered from its planned start, even if it is expected later.
	if isNextPlanned {
		return r.talkPrompt(slots, next, now)
	}
	return r.hiddenTalkPrompt(now)
}

// dueSlot returns the last slot that is expected to have begun, or that the crew has started, or -1.
func (r room) dueSlot(slots []slot, now time.Time) int {
	due := -1
	for i, s := range slots {
		isCurrent := r.current != nil && r.current.ID == s.ID
		// Once the crew has finished a talk, what follows need not wait for its expected end.
		followsFinish := i == 0 && r.current == nil && !now.Before(s.Start)
		if isCurrent || followsFinish || !now.Before(s.expected()) {
			due = i
		}
	}
	return due
}

// nextTalkSlot returns the first slot from an index on that is no break, or -1.
func nextTalkSlot(slots []slot, from int) int {
	for i := from; i < len(slots); i++ {
		if !slots[i].isBreak {
			return i
		}
	}
	return -1
}

// newPrompt returns the part that the prompts for talks and breaks share.
func (r room) newPrompt(action string, slots []slot, i int, now time.Time) *Prompt {
	s := slots[i]
	p := &Prompt{Action: action, Urgency: urgencyNormal, Talk: *withoutAbstract(&s.Talk), Start: &s.ID, Expected: s.expected()}
	// The day runs late and another entry is still running, so this is only an offer.
	if now.Before(p.Expected) && r.current != nil && r.current.ID != s.ID {
		p.Urgency = urgencyLow
	}
	if s.isRefused() {
		p.Urgency = urgencyHigh
	}
	// Name a talk that the crew never started. One that must not be recorded takes precedence if it may
	// have been recorded as part of the running talk.
	for _, earlier := range slots[:i] {
		if earlier.isRefused() && r.inTalk() && !r.current.DoNotRecord {
			p.Skipped, p.Urgency = withoutAbstract(&earlier.Talk), urgencyHigh
			break
		}
		if p.Skipped == nil && !earlier.isBreak && now.Sub(earlier.End) < maxGap {
			p.Skipped = withoutAbstract(&earlier.Talk)
		}
	}
	return p
}

func (r room) talkPrompt(slots []slot, i int, now time.Time) *Prompt {
	if slots[i].isStale(now) {
		return nil
	}
	if r.isPaused {
		return r.newPrompt(actionResume, slots, i, now)
	}
	return r.newPrompt(actionTalk, slots, i, now)
}

func (r room) breakPrompt(slots []slot, i int, now time.Time) *Prompt {
	s := slots[i]
	if s.isStale(now) {
		return nil
	}
	p := r.newPrompt(actionBreak, slots, i, now)
	if next := nextTalkSlot(slots, i); next >= 0 && slots[next].Start.Sub(s.End) <= maxGap {
		p.Until = new(slots[next].expected())
	}
	if r.inTalk() {
		return p
	}
	// The crew may have come back a little early.
	if p.Until != nil && p.Until.Sub(now) < settleTime {
		return nil
	}
	p.Start = nil // no talk is running, so only the break screen is missing
	return p
}

// hiddenTalkPrompt is for a crew that has pressed Next talk, but left the break screen on. That is a
// way to keep an unrecorded talk off the air, so only other talks get the prompt.
func (r room) hiddenTalkPrompt(now time.Time) *Prompt {
	if !r.isPaused || r.current == nil || r.current.DoNotRecord || now.Sub(r.lastStart) > settleTime {
		return nil
	}
	return &Prompt{Action: actionResume, Urgency: urgencyNormal, Talk: *withoutAbstract(r.current), Expected: r.current.Start}
}
