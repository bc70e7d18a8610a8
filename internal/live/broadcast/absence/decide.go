// Package absence decides what becomes of a broadcast that was still open when its node stopped.
// The node may have been off for ten seconds or for a week, and may have no clock to tell which.
// The package also stores the evidence: when and how each broadcast's source was last seen.
package absence

import "time"

const (
	// maxOutage is how long a broadcast survives an outage that nobody chose, even if its stream
	// waits less long for a source. A talk continues for the same time.
	maxOutage = 30 * time.Minute
	// promptReturn is how soon after the start an encoder that kept retrying is back. One that comes
	// later was started by a person.
	promptReturn = 5 * time.Minute
	// clockWait is how long a time server gets to answer before the decision is made without it.
	clockWait = 30 * time.Second
)

// Policy holds the settings of a stream that the decision depends on.
type Policy struct {
	// Permanent is set if the stream can have another broadcast. A one-time stream cannot.
	Permanent bool
	// Rehearses is set if a new source stays private until the owner chooses Go live.
	Rehearses bool
	// Unattended is set if the stream returns to the air without Go live.
	Unattended bool
	// Automated is set if a calendar or a fallback decides when the broadcast ends.
	Automated bool
	// Wait is how long the stream waits for a lost source.
	Wait time.Duration
}

// Situation is what a node knows about a broadcast that was open when the node started.
type Situation struct {
	Policy
	Source Source
	// Absent is how long the source had already been gone when the node stopped.
	Absent time.Duration
	// Downtime is how long the node was off.
	Downtime Estimate
	// Waited is how long the node has been running again without the source.
	Waited time.Duration
	// OnBreak is set if the owner has paused the broadcast, which keeps any source private.
	OnBreak bool
	// Connecting is set if a source is about to join the broadcast.
	Connecting bool
}

// Action is the result of Decide.
type Action string

// The actions.
const (
	Continue Action = "continue" // the broadcast stays open, and a source may join it
	End      Action = "end"      // the broadcast ends, and the next source starts afresh
	Pause    Action = "pause"    // the broadcast takes a break, so the source feeds only the preview
	Withhold Action = "withhold" // the broadcast continues, and its replay becomes private
)

// Decide returns what to do now. Its result can change as time passes or the clock is confirmed.
func Decide(s Situation) Action {
	switch {
	case s.Automated, s.Unattended && !s.Permanent:
		return Continue // nobody would bring the stream back after an end
	case s.OnBreak && (!s.Permanent || !s.Rehearses):
		return Continue // an end would close the stream for good, or put its source on the air
	case s.Downtime.Certain && s.isOverdue():
		return End
	case s.Downtime.Certain, s.OnBreak, s.Unattended, s.looksLikePowerCut():
		// It is probably the same event. If not, a break keeps the source private anyway, and an
		// unattended stream is meant to be on the air.
		return Continue

	// From here on, the downtime is only a guess, and a source may belong to a new event.
	case s.Permanent && (s.Connecting || s.Waited >= clockWait):
		return End // a wrong guess costs only a second replay
	case !s.Connecting:
		return Continue // waiting does no harm without a source, and the clock may yet be confirmed
	case s.Rehearses:
		return Pause // a one-time stream must not lose its link and key on a guess
	}
	return Withhold // the source goes on the air anyway, but the replay may mix two events
}

// isOverdue reports whether the source has been away for too long, if Downtime is right.
//
// After a clean stop, the stream's own wait applies. After an unplanned loss or during a break, at
// least maxOutage applies, and the time since the restart does not count.
func (s Situation) isOverdue() bool {
	away := s.Absent + s.Downtime.Duration
	if s.Source == Stopped && !s.OnBreak {
		return away+s.Waited > s.Wait
	}
	return away > max(s.Wait, maxOutage)
}

// looksLikePowerCut reports whether the node stopped in the middle of the broadcast, and nothing
// suggests that this was long ago.
func (s Situation) looksLikePowerCut() bool {
	return s.Source == Sending && s.Absent+s.Waited <= promptReturn && !s.isOverdue()
}
