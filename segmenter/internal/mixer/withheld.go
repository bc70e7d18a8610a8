package mixer

import "time"

// interpreterLag is how far an interpreter may trail the speaker. For that long after an unrecorded
// talk, they may still be translating it, so the original audio takes their place.
const interpreterLag = 10 * time.Second

// withheldPeriod is when the interpreters' audio may belong to the latest unrecorded talk. The zero
// value is empty.
type withheldPeriod struct{ from, until time.Time }

// extend notes that an unrecorded talk was running at the given time.
func (p *withheldPeriod) extend(at time.Time) {
	// An earlier talk's period is kept for as long as a segment in it may be waiting to be mixed.
	if at.Sub(p.until) > stallTimeout+maxWait {
		p.from = at
	}
	p.until = at.Add(interpreterLag)
}

func (p *withheldPeriod) contains(t time.Time) bool { return !t.Before(p.from) && t.Before(p.until) }
