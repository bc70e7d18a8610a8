package linemeter

import (
	"math"
	"time"
)

const (
	// The latest samples are cut into blocks, and each block is compared with the one before. Short
	// blocks give a result soonest. At low bit rates, only longer ones show a change that is larger
	// than a packet, so the length is doubled from minBlockSamples to maxBlockSamples.
	comparisons     = 15
	minBlockSamples = 4
	maxBlockSamples = historyLength / (comparisons + 1)
	// A comparison is balanced if the viewers' changes of rate cancel out: their sum is at most
	// maxImbalance of their root sum square. On independent links, that happens in a quarter of the
	// comparisons. Viewers count as competing if at least minBalanced comparisons are balanced,
	// which happens by chance about once in a million for each length of block.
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
	for samples := minBlockSamples; samples <= maxBlockSamples; samples *= 2 {
		if a.countBalanced(t, samples) >= minBalanced {
			return true
		}
	}
	return false
}

// countBalanced returns the number of balanced comparisons between blocks of the given length.
func (a audience) countBalanced(t *timeline, samples int) int {
	balanced := 0
	for i := range comparisons {
		if a.isBalanced(t, block{age: i * samples, samples: samples}) {
			balanced++
		}
	}
	return balanced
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

// isBalanced reports whether some viewers gained what others lost, between a block and the one
// before it.
func (a audience) isBalanced(t *timeline, b block) bool {
	var sum, squares float64
	var duration time.Duration
	for _, v := range a {
		var before, after float64
		before, _ = b.previous().rate(t, &v.history)
		after, duration = b.rate(t, &v.history)
		sum += after - before
		squares += (after - before) * (after - before)
	}
	noise := bitRate(ackBytes, duration) // a smaller change may be due to the size of packets
	return squares > float64(len(a))*noise*noise && math.Abs(sum) <= maxImbalance*math.Sqrt(squares)
}

// block is a series of consecutive samples.
type block struct {
	age     int // of its latest sample
	samples int
}

func (b block) previous() block { return block{age: b.age + b.samples, samples: b.samples} }

// rate returns a history's bit rate during the block, and the block's duration.
func (b block) rate(t *timeline, h *history) (rate float64, duration time.Duration) {
	var bytes int64
	for age := b.age; age < b.age+b.samples; age++ {
		bytes += h[t.index(age)].bytes
		duration += t.durations[t.index(age)]
	}
	return bitRate(bytes, duration), duration
}
