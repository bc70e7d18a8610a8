package linemeter

import "time"

const (
	// historyLength is the number of samples that are kept, about 38 s of them.
	historyLength = 256
	// minWindowSamples applies if so many sockets are open that samples are rare.
	minWindowSamples = 3
)

// history holds the latest observations. All histories advance together with one timeline.
type history [historyLength]observation

// timeline holds the time that each sample covers.
type timeline struct {
	now       time.Time
	count     int
	durations [historyLength]time.Duration
}

// advance begins a sample, and returns the time since the previous one.
func (t *timeline) advance(now time.Time) time.Duration {
	// Sampling pauses while the line is unused. The cap keeps such a pause out of the rates.
	elapsed := min(now.Sub(t.now), 2*maxInterval)
	t.now = now
	t.count++
	t.durations[t.index(0)] = elapsed
	return elapsed
}

// index returns the place of a sample in a history. The latest sample has the age 0.
func (t *timeline) index(age int) int { return (t.count + historyLength - age) % historyLength }

// window is the latest samples.
type window struct {
	*timeline
	samples  int
	duration time.Duration
}

// latest returns the shortest window that covers a span, as far as the history reaches.
func (t *timeline) latest(span time.Duration) window {
	w := window{timeline: t}
	for w.samples < historyLength && (w.duration < span || w.samples < minWindowSamples) {
		w.duration += t.durations[t.index(w.samples)]
		w.samples++
	}
	return w
}

// summary describes a history during a window.
type summary struct {
	rate float64 // in bit/s
	// backlogged is the fraction of the samples in which data was waiting, from 0 to 1.
	backlogged float64
	// leastDelay and meanDelay describe the queue delay of the samples with traffic.
	leastDelay, meanDelay time.Duration
	// longestStall is the longest time in which data was waiting and none arrived.
	longestStall time.Duration
}

func (w window) summarize(h *history) summary {
	var (
		s      summary
		bytes  int64
		stall  time.Duration
		active int
	)
	for age := range w.samples {
		i := w.index(age)
		o := h[i]
		bytes += o.bytes
		if o.backlogged {
			s.backlogged++
		}
		if o.bytes > 0 {
			if active == 0 || o.queueDelay < s.leastDelay {
				s.leastDelay = o.queueDelay
			}
			s.meanDelay += o.queueDelay
			active++
		}
		if o.backlogged && o.bytes == 0 {
			stall += w.durations[i]
			s.longestStall = max(s.longestStall, stall)
		} else {
			stall = 0
		}
	}
	s.rate = bitRate(bytes, w.duration)
	s.backlogged /= float64(w.samples)
	s.meanDelay /= time.Duration(max(active, 1))
	return s
}

// rateAt returns the bit rate of one sample.
func (w window) rateAt(h *history, age int) float64 {
	i := w.index(age)
	return bitRate(h[i].bytes, w.durations[i])
}

func bitRate(bytes int64, d time.Duration) float64 {
	if d <= 0 {
		return 0
	}
	return 8 * float64(bytes) / d.Seconds()
}
