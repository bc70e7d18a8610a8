package linemeter

import (
	"math"
	"slices"
	"time"
)

// This file estimates the speed of the "line", the node's Internet connection. That speed can be
// measured only while the line is full.
//
// A "witness" is a viewer who has played well before. "Harm" is evidence that witnesses now fall
// behind because of the line. Enough harm makes the line count as "congested", and its rate at that
// moment is taken as its speed. Viewers for whom that speed has no room are then throttled.
//
// A speed must be "confirmed" again and again by signs that the line is still full. After
// retestDelay without a confirmation, a "retest" lets a little more traffic through to provoke one.
// After expiryTimeout, the speed "expires" and limits nobody, although lastSpeed remembers it.

const (
	// Harm is evidence that the line makes viewers fall behind. Likely harm must last for harmDelay
	// before the line counts as congested. Clear harm counts clearHarmWeight times as much.
	harmDelay       = 2500 * time.Millisecond
	clearHarmWeight = 5
	// An unconfirmed speed is retested after retestDelay, and expires after expiryTimeout. A new
	// viewer who was refused should be admitted within 45 s, and that viewer's page needs 10 s to
	// notice the expiry, which leaves 35 s.
	retestDelay   = 25 * time.Second
	expiryTimeout = 35 * time.Second
	// rateSpan is the period over which the line's rate is measured.
	rateSpan = time.Second
	// retestShare is the extra bit rate that pages and downloads get during a retest, as a fraction
	// of the speed.
	retestShare = 0.25
	// A full line confirms a speed with a rate from minMatch to maxMatch times that speed. A rate above
	// refuteFactor times that speed refutes it.
	minMatch, maxMatch = 0.85, 1.12
	refuteFactor       = 1.25
	// speedSmoothing is the weight of a sample that corrects the speed.
	speedSmoothing = 0.1
	// Throttling has failed if, for trialTime, no unthrottled viewer has caught up although the
	// line carries less than the fraction maxTrialUse of its speed.
	trialTime   = 4 * time.Second
	maxTrialUse = 0.75
)

// estimator decides whether the line is full, and how fast it is. It does no I/O.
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
	helpedAt    time.Time // when throttling was last seen to help
}

// speed returns the line's speed while the evidence for it is fresh, and 0 otherwise.
func (e *estimator) speed() float64 {
	if e.confirmedAt.IsZero() {
		return 0
	}
	return e.lastSpeed
}

// update weighs the evidence after a sample, and sets, confirms or drops the speed. It then reviews
// which viewers still count as witnesses, and adjusts the throttling.
func (e *estimator) update(t *timeline, a audience, p Policy) {
	now := t.now
	elapsed := t.durations[t.index(0)] // the time that the latest sample covers
	isHarmed := e.weighHarm(a.harm(now), elapsed)
	// The line is also congested if a crowd of new viewers competes for it, without any witnesses.
	e.isCongested = isHarmed || a.isCompeting(t, p.ViewerBitRate)

	w := t.latest(rateSpan)
	rate := w.summarize(&e.total).rate
	// Bytes are counted when they are acknowledged, in steps of about ackBytes, so each viewer's
	// rate may be off by one step. That matters on a very slow line. The viewers' errors are
	// independent, so their sum grows with the square root of their number.
	uncertainty := bitRate(ackBytes, w.duration) * math.Sqrt(float64(len(a)))
	if e.isThrottlingHelpful(t, a) {
		e.helpedAt = now
	}
	switch {
	case e.hasThrottledInVain(now):
		// The viewers' own links are slow, not the line, so they no longer count as witnesses.
		for _, v := range a {
			v.dismiss()
		}
		e.discard()
	case e.isCongested:
		e.conclude(rate, isHarmed || a.disturbsWitnesses(), now)
		e.confirm(a, p, now)
	case e.lastSpeed > 0 && rate-uncertainty > refuteFactor*e.lastSpeed:
		e.lastSpeed = rate // the line is clearly faster than was measured
		e.discard()
	case e.isFullAgain(t, a):
		e.confirm(a, p, now)
	case len(a) == 0:
		// Nobody is watching any more.
		e.discard()
	case now.Sub(e.confirmedAt) >= expiryTimeout:
		e.expire()
	case now.Sub(e.confirmedAt) >= retestDelay && !e.isRetesting:
		// Start a retest, in which one throttled viewer gets its full rate back.
		e.isRetesting = true
		e.throttle.releaseFirst()
	}
	// If the line carries somewhat more than its supposed speed, move the speed toward that rate.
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

// conclude takes the rate of a congested line as its speed. The speed is tentative if no witnesses
// are affected, so that the only evidence is a competing crowd in which nobody had played well.
func (e *estimator) conclude(rate float64, affectsWitnesses bool, now time.Time) {
	if e.confirmedAt.IsZero() {
		e.concludedAt = now
		e.isTentative = true
	}
	if affectsWitnesses {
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
	// The audience is in order of arrival, so its last viewer is the newest.
	if len(a) > 0 && a[len(a)-1].arrivedAt.After(e.concludedAt) {
		e.isTentative = false
	}
	e.throttle.start(a, e.lastSpeed, p.ViewerBitRate, now)
}

// isFullAgain reports whether there is evidence to confirm lastSpeed, which is weaker than what a
// new measurement needs. The line must run at about that speed, it must hold data back, and most
// witnesses must be delayed by a shared queue.
func (e *estimator) isFullAgain(t *timeline, a audience) bool {
	if !e.canConfirm {
		return false
	}
	w := t.latest(queueSpan)
	total := w.summarize(&e.total)
	isSameSpeed := total.rate >= minMatch*e.lastSpeed && total.rate <= maxMatch*e.lastSpeed
	// A backlog is a sign of a full line only until the speed expires, or while viewers share media
	// peer to peer. Such sharing is too fragile to wait for the other sign, starving witnesses.
	backlogCounts := e.speed() > 0 || slices.ContainsFunc(a, func(v *viewer) bool { return v.isSharing })
	wasAlwaysBacklogged := total.backlogged == 1 // data was waiting in 100% of the samples
	// A witness starves if it falls behind and receives less than its usual rate. A confirmation
	// needs one such witness fewer than a new measurement.
	witnessesStarve := len(a.starved()) >= minStarved-1
	holdsBack := backlogCounts && wasAlwaysBacklogged || witnessesStarve
	return isSameSpeed && holdsBack && a.sharesQueue(w)
}

// isThrottlingHelpful reports whether the viewers who kept their rate use what the throttled ones
// leave of the line, or one of them has caught up.
func (e *estimator) isThrottlingHelpful(t *timeline, a audience) bool {
	if t.now.Sub(e.throttle.since) < recentSpan {
		return false // the recent rates are partly from before
	}
	if t.latest(recentSpan).summarize(&e.total).rate >= maxTrialUse*e.lastSpeed {
		return true
	}
	return slices.ContainsFunc(a, func(v *viewer) bool { return !v.isThrottled && !v.isBehind() })
}

// hasThrottledInVain reports whether the viewers who kept their rate have gained nothing for
// trialTime, which shows that their own links are at fault. A shorter lapse may be a pause of the
// line or of this node.
func (e *estimator) hasThrottledInVain(now time.Time) bool {
	isOnTrial := now.Sub(e.throttle.since) < trialTime
	return len(e.throttle.viewers) > 0 && !isOnTrial && now.Sub(e.helpedAt) >= trialTime
}

// discard is like expire, but also stops isFullAgain from confirming the old speed. A speed then
// applies again only once the line is found to be congested.
func (e *estimator) discard() {
	e.canConfirm = false
	e.expire()
}

// expire stops using the speed as a limit, and releases all throttled viewers. It keeps lastSpeed.
func (e *estimator) expire() {
	e.confirmedAt = time.Time{}
	e.isRetesting = false
	e.isCongested = false
	e.throttle.stop()
}
