// Package stats provides the fixed-size histogram in which simulated viewers collect durations.
package stats

import (
	"math/bits"
	"sync/atomic"
	"time"
)

const (
	subBuckets = 64 // buckets for each power of two: a value is off by at most 1/64
	subBits    = 6
	buckets    = 40 * subBuckets // up to 2^39 us, six days
)

// Histogram counts durations, exactly up to 64 us and to within 1.6% above that. The zero value is
// ready to use. It is safe for concurrent use.
type Histogram struct {
	n, sum, max atomic.Int64 // microseconds
	bucket      [buckets]atomic.Int64
}

// bucketIndex returns the index of the bucket for a duration in microseconds.
func bucketIndex(us int64) int {
	if us < subBuckets {
		return int(us)
	}
	// Keep the value's top seven bits, which give a number from 64 to 127. exponent is the number
	// of bits dropped, and each of them moves the index on by one group of subBuckets.
	exponent := bits.Len64(uint64(us)) - subBits - 1
	return min(exponent*subBuckets+int(us>>uint(exponent)), buckets-1)
}

// bucketMin returns the lower bound of a bucket, in microseconds.
func bucketMin(i int) int64 {
	if i < 2*subBuckets {
		return int64(i)
	}
	exponent := i/subBuckets - 1
	return int64(i-exponent*subBuckets) << uint(exponent)
}

// Add counts one duration. A negative duration counts as zero.
func (h *Histogram) Add(d time.Duration) {
	us := max(d.Microseconds(), 0)
	h.n.Add(1)
	h.sum.Add(us)
	for {
		m := h.max.Load()
		if us <= m || h.max.CompareAndSwap(m, us) {
			break
		}
	}
	h.bucket[bucketIndex(us)].Add(1)
}

// Summary holds a histogram's statistics in milliseconds. It is zero for an empty histogram.
type Summary struct {
	N    int64   `json:"n"`
	Mean float64 `json:"mean_ms"`
	P50  float64 `json:"p50_ms"`
	P95  float64 `json:"p95_ms"`
	P99  float64 `json:"p99_ms"`
	Max  float64 `json:"max_ms"`
}

// Summary computes the statistics. It may or may not include concurrent additions.
func (h *Histogram) Summary() Summary {
	n := h.n.Load()
	if n == 0 {
		return Summary{}
	}
	ms := func(us int64) float64 { return float64(us) / 1000 }
	quantile := func(q float64) float64 {
		rank, seen := int64(q*float64(n)), int64(0)
		for i := range h.bucket {
			if seen += h.bucket[i].Load(); seen > rank {
				return ms(bucketMin(i))
			}
		}
		return ms(h.max.Load())
	}
	return Summary{
		N: n, Mean: ms(h.sum.Load() / n), P50: quantile(0.50), P95: quantile(0.95), P99: quantile(0.99), Max: ms(h.max.Load()),
	}
}
