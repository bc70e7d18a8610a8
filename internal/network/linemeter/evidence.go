package linemeter

import "time"

// This file decides whether viewers suffer from the node's own Internet connection (the "line") or
// only from their own links. The idea is that a full line hurts many viewers at once.
//
// A "witness" is a viewer who has played well before, at its "usual" rate. A viewer is "behind" if
// its data is waiting most of the time, and "delayed" if its round-trip time shows an unusual queue
// in some router. A witness "starves" if it is behind and receives less than its usual rate.

const (
	// minStarved is the number of witnesses who must starve at once, because two links often falter
	// together by chance. One witness fewer is enough if there is also a weaker sign: a new viewer
	// who arrived within arrivalSpan and is behind, or a witness who is delayed but still keeps up.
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
		witnesses, delayed, delayedAndStarved int
		hasWeakerSign                         bool
	)
	for _, v := range a {
		if !v.isWitness() {
			hasWeakerSign = hasWeakerSign || v.isBehind() && now.Sub(v.arrivedAt) < arrivalSpan
			continue
		}
		witnesses++
		// Count the witness as delayed only if it does not receive a burst, which could be filling
		// its own link.
		if !v.isDelayed(v.recent) || v.recent.rate > maxBurstFactor*v.usualRate {
			continue
		}
		delayed++
		if v.isStarved() {
			delayedAndStarved++
		} else if !v.isBehind() {
			hasWeakerSign = true
		}
	}
	// TCP shares a full queue unevenly, so only some of the witnesses in it may starve.
	mostAreDelayed := 4*delayed >= 3*witnesses // at least three quarters
	starved := a.starved()
	switch {
	case a.contradicts(starved):
		return noHarm
	case mostAreDelayed && delayedAndStarved >= minStarved:
		return clearHarm
	case mostAreDelayed && delayedAndStarved == minStarved-1 && hasWeakerSign:
		return likelyHarm
	case delayed == witnesses && witnesses >= minStarved && delayedAndStarved > 0 && hasWeakerSign:
		return likelyHarm // BBR congestion control may let one connection bear the whole shortage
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

// contradicts reports whether so many viewers are doing well that a full line cannot be what
// starves the given witnesses. It is also true if none starves. A viewer with a much lower rate than
// the starved ones proves nothing, because a router with fair queuing lets small flows pass even on
// a full line.
func (a audience) contradicts(starved audience) bool {
	var meanStarvedRate float64
	for _, v := range starved {
		meanStarvedRate += v.recent.rate / float64(len(starved))
	}
	// Count the viewers who do well on at least 80% of that mean rate. One such viewer for every
	// three starved witnesses is too many.
	undisturbed := 0
	for _, v := range a {
		if v.isUndisturbed() && v.recent.rate >= 0.8*meanStarvedRate {
			undisturbed++
		}
	}
	return 3*undisturbed >= len(starved)
}

// sharesQueue reports whether at least three quarters of the witnesses that received data in w were
// delayed, or had data waiting in every sample. It returns false if those witnesses together
// received much more than usual, because their own burst, such as a keyframe, then explains the
// delay.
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
