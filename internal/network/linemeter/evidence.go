package linemeter

import "time"

const (
	// A witness is a viewer who has played well before, so that its trouble is evidence about the
	// line. It starves if it falls behind and receives less than it used to. minStarved is the
	// number of witnesses who must starve at once, because two links often falter together. The
	// last of them may be replaced by a weaker sign: a newcomer who arrived within arrivalSpan and
	// is behind too, or a witness who keeps up although its data always passes a queue.
	minStarved  = 3
	arrivalSpan = 10 * time.Second

	// queueSpan is how long the witnesses must share a queue to confirm a speed.
	queueSpan = 600 * time.Millisecond
	// A witness who receives more than maxBurstFactor times its usual rate may fill its own link.
	maxBurstFactor = 1.15
)

// audience is the viewers who are watching, in the order of their arrival.
type audience []*viewer

// harm is the strength of the evidence that the line is starving viewers who played well before.
type harm int

const (
	noHarm harm = iota
	// likelyHarm must last for some seconds, because lossy links often falter together for a moment.
	likelyHarm
	// clearHarm comes with a queue that nearly all witnesses share.
	clearHarm
)

// harm weighs the current state of the viewers. docs/design/limits.md has the rules as a table.
func (a audience) harm(now time.Time) harm {
	var (
		witnesses, delayed, starvedInQueue int
		hasWeakerSign                      bool
	)
	for _, v := range a {
		if !v.isWitness() {
			hasWeakerSign = hasWeakerSign || v.isBehind() && now.Sub(v.arrivedAt) < arrivalSpan
			continue
		}
		witnesses++
		if !v.isDelayed(v.recent) || v.recent.rate > maxBurstFactor*v.usualRate {
			continue
		}
		delayed++
		if v.isStarved() {
			starvedInQueue++
		} else if !v.isBehind() {
			hasWeakerSign = true
		}
	}
	// TCP shares a full queue unevenly, so only some of the witnesses in it may starve.
	sharesQueue := 4*delayed >= 3*witnesses // at least three quarters are delayed
	starved := a.starved()
	switch {
	case a.contradicts(starved):
		return noHarm
	case sharesQueue && starvedInQueue >= minStarved:
		return clearHarm
	case sharesQueue && starvedInQueue == minStarved-1 && hasWeakerSign:
		return likelyHarm
	case delayed == witnesses && witnesses >= minStarved && starvedInQueue > 0 && hasWeakerSign:
		return likelyHarm // BBR may let one connection bear the whole shortage
	case len(starved) >= minStarved && 3*len(starved) >= 2*witnesses:
		return likelyHarm // two thirds of the witnesses starve, with or without a queue
	}
	return noHarm
}

func (a audience) starved() (starved audience) {
	for _, v := range a {
		if v.isStarved() {
			starved = append(starved, v)
		}
	}
	return starved
}

// contradicts reports whether too many viewers are doing well for the victims to be behind a queue
// that all share. A viewer who needs little does not count, because a fair router lets it pass.
func (a audience) contradicts(victims audience) bool {
	var victimRate float64
	for _, v := range victims {
		victimRate += v.recent.rate / float64(len(victims))
	}
	// Count the viewers who do well on at least 80% of the victims' mean rate. One such viewer for
	// every three victims is too many.
	undisturbed := 0
	for _, v := range a {
		if v.isUndisturbed() && v.recent.rate >= 0.8*victimRate {
			undisturbed++
		}
	}
	return 3*undisturbed >= len(victims)
}

// sharesQueue reports whether most witnesses are delayed by traffic that is not their own. A
// keyframe does not qualify, because it makes them receive more than usual.
func (a audience) sharesQueue(w window) bool {
	var (
		witnesses, delayed int
		rate, usualRate    float64
	)
	for _, v := range a {
		if !v.isWitness() {
			continue
		}
		s := w.summarize(&v.history)
		if s.rate == 0 {
			continue
		}
		witnesses++
		if v.isDelayed(s) || s.backlogged == 1 {
			delayed++
			rate += s.rate
			usualRate += v.usualRate
		}
	}
	return delayed > 0 && 4*delayed >= 3*witnesses && rate <= maxBurstFactor*usualRate
}
