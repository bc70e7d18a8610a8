package capacity

import "time"

// meterSamples is the number of samples that are averaged. They span several segments, because
// players fetch each segment in a burst.
const meterSamples = 10

// rateMeter measures the outgoing bit rate over the last span samples.
//
// A new viewer's traffic takes that many samples to show fully in the average, and a crowd can
// arrive much faster. Each admitted viewer therefore reserves its bit rate, and the reservation
// fades as the average takes over.
type rateMeter struct {
	span int // at most meterSamples

	rate     int64
	samples  [meterSamples + 1]sample // newest first
	reserved [meterSamples + 1]int64  // reserved bit rates, indexed by their age in samples
}

type sample struct {
	bytes int64
	at    time.Time
}

// sample updates the rate from the total number of bytes sent.
func (m *rateMeter) sample(bytes int64, now time.Time) {
	// On the first call, fill the history with samples without traffic.
	if m.samples[0].at.IsZero() {
		for i := range m.samples {
			m.samples[i] = sample{bytes, now.Add(-time.Duration(i+1) * sampleInterval)}
		}
	}
	copy(m.samples[1:], m.samples[:])
	copy(m.reserved[1:], m.reserved[:])
	m.samples[0], m.reserved[0] = sample{bytes, now}, 0
	oldest := m.samples[m.span]
	m.rate = int64(float64(bytes-oldest.bytes) * 8 / now.Sub(oldest.at).Seconds())
}

func (m *rateMeter) reserve(bitRate int64) { m.reserved[0] += bitRate }

// expectedRate returns the bit rate that current viewers, including the newest, are expected to
// use.
func (m *rateMeter) expectedRate() int64 {
	total := m.rate
	for age, bitRate := range m.reserved {
		missing := max(0, m.span-age) // samples without the viewer
		total += bitRate * int64(missing) / int64(m.span)
	}
	return total
}
