package linemeter

import (
	"math"
	"slices"
	"time"
)

const (
	// Harm is evidence that the line makes viewers fall behind. Likely harm must last for harmDelay
	// before the line counts as congested. Clear harm counts clearHarmWeight times as much.
	harmDelay       = 2500 * time.Millisecond
	clearHarmWeight = 5
	// A speed is tested again after retestDelay, and expires after expiryTimeout. The aim is to
	// admit a waiting newcomer within 45 s, and the newcomer's page needs 10 s of those to notice
	// the expiry.
	retestDelay   = 25 * time.Second
	expiryTimeout = 35 * time.Second
	// rateSpan is the period over which the line's rate is measured.
	rateSpan = time.Second
	// retestShare is the fraction of the speed that pages and downloads get in addition for that test.
	retestShare = 0.25
	// A full line confirms a speed with a rate from minMatch to maxMatch times that speed. A rate above
	// refuteFactor times that speed refutes it.
	minMatch, maxMatch = 0.85, 1.12
	refuteFactor       = 1.25
	// speedSmoothing is the weight of a sample that corrects the speed.
	speedSmoothing = 0.1
	// Throttling has failed if nobody has caught up after trialTime, on a line that is used to less than
	// maxTrialUse.
	trialTime   = 4 * time.Second
	maxTrialUse = 0.75
)

// estimator decides whether the line is full, and how fast it is. It does no I/O. It takes the rate
// of a congested line as the line's speed, which expires unless new evidence confirms it. A witness
// is a viewer who has played well before, so that its trouble is evidence about the line.
type estimator struct {
	total history // of all traffic on the line

	lastSpeed   float64   // see Reading.LastSpeed
	confirmedAt time.Time // zero while lastSpeed limits nobody
	concludedAt time.Time // when congestion was found while no speed was known
	congestedAt time.Time // when congestion was last found
	canConfirm  bool      // lastSpeed was measured with the present audience, and not refuted
	isTentative bool      // see Reading.Tentative
	isRetesting bool      // see Reading.Retesting

	harmedFor   time.Duration // weighted; at most harmDelay
	isCongested bool
	throttle    throttle
}

// speed returns the line's speed while the evidence for it is fresh, and 0 otherwise.
func (e *estimator) speed() float64 {
	if e.confirmedAt.IsZero() {
		return 0
	}
	return e.lastSpeed
}

// update weighs the evidence after a sample.
func (e *estimator) update(t *timeline, a audience, p Policy) {
	now := t.now
	isHarmed := e.weighHarm(a.harm(now), t.durations[t.index(0)])
	e.isCongested = isHarmed || a.isCompeting(t, p.ViewerBitRate)

	w := t.latest(rateSpan)
	rate := w.summarize(&e.total).rate
	// Acknowledgments come in steps, which matters on a very slow line.
	uncertainty := bitRate(ackBytes, w.duration) * math.Sqrt(float64(len(a)))
	switch {
	case e.hasThrottledInVain(t, a):
		for _, v := range a {
			v.dismiss()
		}
		e.discard()
	case e.isCongested:
		e.conclude(rate, isHarmed, now)
		e.confirm(a, p, now)
	case e.lastSpeed > 0 && rate-uncertainty > refuteFactor*e.lastSpeed:
		e.lastSpeed = rate // the line is clearly faster than was measured
		e.discard()
	case e.isFullAgain(t, a):
		e.confirm(a, p, now)
	case len(a) == 0:
		e.discard()
	case now.Sub(e.confirmedAt) >= expiryTimeout:
		e.expire()
	case now.Sub(e.confirmedAt) >= retestDelay && !e.isRetesting:
		e.isRetesting = true
		e.throttle.releaseFirst()
	}
	if e.speed() > 0 && rate-uncertainty > e.lastSpeed {
		e.lastSpeed += (rate - e.lastSpeed) * speedSmoothing
	}
	isFull := e.speed() > 0 && rate >= minMatch*e.speed()
	for _, v := range a {
		v.review(t, isFull)
	}
	if !p.Throttles {
		e.throttle.stop()
	}
	e.throttle.adjust(a, e.speed(), p.ViewerBitRate, now)
}

// weighHarm adds a sample's evidence, and reports whether it suffices.
func (e *estimator) weighHarm(h harm, elapsed time.Duration) bool {
	switch h {
	case clearHarm:
		e.harmedFor += clearHarmWeight * elapsed
	case likelyHarm:
		e.harmedFor += elapsed
	case noHarm:
		e.harmedFor -= elapsed
	}
	e.harmedFor = min(max(e.harmedFor, 0), harmDelay)
	return e.harmedFor == harmDelay
}

// conclude takes the rate of a congested line as its speed. The speed is tentative if the only
// evidence is a competing crowd, in which nobody had played well.
func (e *estimator) conclude(rate float64, isHarmed bool, now time.Time) {
	if e.confirmedAt.IsZero() {
		e.concludedAt = now
		e.isTentative = true
	}
	if isHarmed {
		e.isTentative = false
	}
	switch {
	case len(e.throttle.viewers) == 0, now.Sub(e.congestedAt) >= recentSpan:
		e.lastSpeed = rate // nobody is throttled, or the congestion is new, so take the rate as it is
	case rate >= minMatch*e.lastSpeed: // a lower rate may be the effect of throttling
		e.lastSpeed += (rate - e.lastSpeed) * speedSmoothing
	}
	e.congestedAt = now
	e.canConfirm = true
}

// confirm restarts the speed's expiry, and throttles the viewers for whom it has no room. The speed
// stops being tentative once it has held with a viewer who arrived after it was measured.
func (e *estimator) confirm(a audience, p Policy, now time.Time) {
	e.confirmedAt = now
	e.isRetesting = false
	if len(a) > 0 && a[len(a)-1].arrivedAt.After(e.concludedAt) {
		e.isTentative = false
	}
	e.throttle.start(a, e.lastSpeed, p.ViewerBitRate, now)
}

// isFullAgain reports whether the line holds data back at the speed that was measured before, and
// delays the witnesses with it.
func (e *estimator) isFullAgain(t *timeline, a audience) bool {
	if !e.canConfirm {
		return false
	}
	w := t.latest(queueSpan)
	total := w.summarize(&e.total)
	isSameSpeed := total.rate >= minMatch*e.lastSpeed && total.rate <= maxMatch*e.lastSpeed
	// Once the speed has expired, a backlog alone confirms it only while viewers share peer to
	// peer. Their mesh is too fragile to wait until viewers starve.
	mayTest := e.speed() > 0 || slices.ContainsFunc(a, func(v *viewer) bool { return v.isSharing })
	wasAlwaysBacklogged := total.backlogged == 1 // data was waiting in 100% of the samples
	holdsBack := mayTest && wasAlwaysBacklogged || len(a.starved()) >= minStarved-1
	return isSameSpeed && holdsBack && a.sharesQueue(w)
}

// hasThrottledInVain reports whether the viewers who kept their rate have gained nothing, which shows
// that their own links are at fault.
func (e *estimator) hasThrottledInVain(t *timeline, a audience) bool {
	if len(e.throttle.viewers) == 0 || t.now.Sub(e.throttle.since) < trialTime {
		return false
	}
	if t.latest(recentSpan).summarize(&e.total).rate >= maxTrialUse*e.lastSpeed {
		return false
	}
	return !slices.ContainsFunc(a, func(v *viewer) bool { return !v.isThrottled && !v.isBehind() })
}

// discard is like expire, but only new harm can then bring a speed back.
func (e *estimator) discard() {
	e.canConfirm = false
	e.expire()
}

func (e *estimator) expire() {
	e.confirmedAt = time.Time{}
	e.isRetesting = false
	e.isCongested = false
	e.throttle.stop()
}
