package linemeter

import (
	"math"
	"time"
)

const (
	// The history is cut into blocks of blockSamples samples, and each block is compared with the
	// one before.
	blockSamples = 4
	comparisons  = historyLength/blockSamples - 1
	// A comparison is balanced if the viewers' changes of rate cancel out: their sum is at most
	// maxImbalance of their root sum square. On independent links, that happens in a quarter of the
	// comparisons. Viewers count as competing if at least minBalanced comparisons are balanced,
	// which happens by chance less than once in a million.
	maxImbalance = 0.3
	minBalanced  = 13
)

// isCompeting reports whether viewers who are behind take bandwidth from each other, which shows
// that they share a full line. It detects a crowd that arrived together. The usual test,
// audience.harm, misses such a crowd, because it needs witnesses: viewers who played well before
// the line filled. viewerBitRate is what one viewer needs.
func (a audience) isCompeting(t *timeline, viewerBitRate int64) bool {
	var (
		behind audience
		rate   float64
	)
	for _, v := range a {
		if v.isThrottled {
			return false // the Meter's own throttling distorts the rates
		}
		if v.isBehind() {
			behind = append(behind, v)
			rate += v.recent.rate
		}
	}
	if len(behind) < minStarved {
		return false // so few links may be slow by chance
	}
	if rate >= float64(len(behind))*float64(viewerBitRate) {
		return false // together they receive all that they need
	}
	if a.contradicts(behind) {
		return false // too many other viewers are doing well
	}
	balanced := 0
	for block := range comparisons {
		if a.isBalanced(t, block) {
			balanced++
		}
	}
	return balanced >= minBalanced
}

// disturbsWitnesses reports whether the data of several witnesses also waits in a queue, even if
// they keep up. It is called while a crowd competes. Disturbed witnesses then show that the full
// link is the node's own line, and not a distant link that only the crowd shares. The crowd is
// itself evidence, so one witness fewer than minStarved is enough.
func (a audience) disturbsWitnesses() bool {
	disturbed := 0
	for _, v := range a {
		if v.isWitness() && !v.isUndisturbed() {
			disturbed++
		}
	}
	return disturbed >= minStarved-1
}

// isBalanced reports whether some viewers gained what others lost, from one block to the next.
func (a audience) isBalanced(t *timeline, block int) bool {
	var sum, squares float64
	var duration time.Duration
	for _, v := range a {
		var before, after float64
		before, _ = blockRate(t, &v.history, block+1)
		after, duration = blockRate(t, &v.history, block)
		sum += after - before
		squares += (after - before) * (after - before)
	}
	noise := bitRate(ackBytes, duration) // a smaller change may be due to the size of packets
	return squares > float64(len(a))*noise*noise && math.Abs(sum) <= maxImbalance*math.Sqrt(squares)
}

// blockRate returns the bit rate and the duration of a block. The latest one has the number 0.
func blockRate(t *timeline, h *history, block int) (rate float64, duration time.Duration) {
	var bytes int64
	for age := block * blockSamples; age < (block+1)*blockSamples; age++ {
		bytes += h[t.index(age)].bytes
		duration += t.durations[t.index(age)]
	}
	return bitRate(bytes, duration), duration
}
