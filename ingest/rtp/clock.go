package rtp

import (
	"math"
	"time"

	"shoal/internal/media"
)

const (
	// A timestamp step counts as a jump of the sender's clock if it exceeds minJump plus twice the
	// longest recent step. maxJump caps that threshold.
	minJump, maxJump = 500 * time.Millisecond, 5 * time.Second
	// After a timestamp jump, a packet is normally placed one regular step after the previous
	// packet. If it arrives more than jumpJitter later than that step implies, its arrival time is
	// used instead.
	jumpJitter = 150 * time.Millisecond

	// transitWindow is the minimum time for which a track's lowest transit time is remembered; see
	// clock.transit.
	transitWindow = 5 * time.Second
	// maxReportError is how far sender reports may disagree with arrival times and still be used.
	maxReportError = time.Second
	// startLifetime is how long the timestamps from Track.SetStart substitute for sender reports.
	// After that, arrival times are the better estimate, because they reflect clock drift.
	startLifetime = 15 * time.Second
	// Video timestamps are corrected only if their offset from audio exceeds the precision of the
	// estimate. The estimate comes from either sender reports or arrival times.
	reportPrecision  = 2 * time.Millisecond
	arrivalPrecision = 20 * time.Millisecond
	// Each correction of a video timestamp is at most 1/slewDivisor of the frame's duration.
	slewDivisor = 10

	unknownTime = time.Duration(math.MaxInt64)
)

// clock maps one track's RTP timestamps to media time, which starts at 0 and never wraps or resets.
// It also keeps two estimates of the moment at which media time 0 occurred. One is based on arrival
// times, and the other on RTCP sender reports.
type clock struct {
	rate uint32

	started     bool
	stamp       uint32 // RTP timestamp of the last packet
	ticks       int64  // media time of the last packet
	lastArrival time.Time
	step        int64         // the last positive timestamp difference, in ticks
	longestStep time.Duration // the longest recent step

	// transit holds the lowest transit time (arrival time minus media time) of the current window
	// and of the previous window.
	transit [2]time.Duration

	earlyReport *senderReport // a report that arrived before the first packet
	hasReport   bool          // reportZero is valid
	reportZero  time.Duration // the sender's wall clock at media time 0

	firstStamp uint32  // timestamp at media time 0
	startStamp *uint32 // timestamp at an instant that is the same for all tracks; nil if unknown
}

type senderReport struct {
	ntp   uint64
	stamp uint32
}

func newClock(rate int) clock {
	// Until the usual step is known, longestStep gives the most tolerant threshold for a jump.
	return clock{rate: uint32(rate), longestStep: maxJump / 2, transit: [2]time.Duration{unknownTime, unknownTime}}
}

// mediaTime returns the media time of the last packet.
func (c *clock) mediaTime() time.Duration { return media.TicksToDuration(c.ticks, c.rate) }

// unwrap returns the media time of a packet in ticks. After a timestamp jump, it advances the media
// time by the last regular step instead, or by the time between arrivals if that is much longer.
// reordered means that the track has B-frames, so that small steps back are normal.
func (c *clock) unwrap(stamp uint32, at, sessionStart time.Time, reordered bool) int64 {
	if !c.started {
		c.started, c.firstStamp, c.stamp, c.lastArrival = true, stamp, stamp, at
		if c.earlyReport != nil {
			c.setReport(*c.earlyReport)
		}
	}
	step, elapsed := int64(int32(stamp-c.stamp)), max(at.Sub(c.lastArrival), 0)
	stepDuration, jumpThreshold := media.TicksToDuration(step, c.rate), min(minJump+2*c.longestStep, maxJump)
	// A sender that skips media to clear a backlog also makes the timestamp step forward. Unlike
	// after a clock jump, its packets do not arrive earlier than their timestamps predict.
	transit, lowestTransit := at.Sub(sessionStart)-c.mediaTime()-stepDuration, c.arrivalZero()
	arrivedEarly := lowestTransit != unknownTime && transit < lowestTransit-minJump
	jumpedBack := stepDuration < -jumpThreshold || stepDuration < -minJump && !reordered
	jumpedForward := stepDuration > elapsed+maxJump || stepDuration > elapsed+jumpThreshold && arrivedEarly
	switch {
	case jumpedBack, jumpedForward:
		// The sender's earlier reports and start timestamp no longer apply.
		c.hasReport, c.startStamp = false, nil
		step = max(c.step, 1)
		if elapsed > media.TicksToDuration(step, c.rate)+jumpJitter {
			step = toTicks(elapsed, c.rate)
		}
	case step > 0:
		c.step = step
		c.longestStep = max(stepDuration, c.longestStep-c.longestStep/8) // an old maximum decays
	}
	c.stamp, c.ticks, c.lastArrival = stamp, c.ticks+step, at
	return c.ticks
}

// setReport updates reportZero from an RTCP sender report.
func (c *clock) setReport(r senderReport) {
	if !c.started {
		c.earlyReport = &r
		return
	}
	// NTP time has 32 bits of seconds and 32 of fraction (RFC 3550, section 4).
	wall := time.Duration(r.ntp>>32)*time.Second + time.Duration((r.ntp&math.MaxUint32)*1e9>>32)
	c.reportZero = wall - media.TicksToDuration(c.ticks+int64(int32(r.stamp-c.stamp)), c.rate)
	c.hasReport = r.ntp != 0 // a sender without a wall clock sends 0
}

// observe records that media with the given decode time arrived at the given time since the
// session's start.
func (c *clock) observe(dts int64, at time.Duration) {
	c.transit[0] = min(c.transit[0], at-media.TicksToDuration(dts, c.rate))
}

func (c *clock) forgetArrivals() { c.transit = [2]time.Duration{unknownTime, unknownTime} }

func (c *clock) nextWindow() { c.transit = [2]time.Duration{unknownTime, c.transit[0]} }

// arrivalZero estimates from arrival times when media time 0 occurred, relative to the start of the
// session. The estimate is the lowest transit time, because that frame was delayed least. It returns
// unknownTime if no frame has arrived recently.
func (c *clock) arrivalZero() time.Duration { return min(c.transit[0], c.transit[1]) }

// startZero returns the time from the tracks' common start (see Track.SetStart) to this track's
// media time 0. It returns false if the common start is unknown or is more than startLifetime in
// the past.
func (c *clock) startZero() (time.Duration, bool) {
	if c.startStamp == nil || c.mediaTime() > startLifetime {
		return 0, false
	}
	return media.TicksToDuration(int64(int32(c.firstStamp-*c.startStamp)), c.rate), true
}

// skew estimates how much later media time 0 occurred on clock a than on clock b. Correct sender
// reports give an exact result, but many cameras send no reports or fill them from unrelated
// clocks. skew therefore uses reports or start timestamps only if they roughly agree with the
// arrival times.
func skew(a, b *clock) (d, precision time.Duration, ok bool) {
	if a.arrivalZero() == unknownTime || b.arrivalZero() == unknownTime {
		return 0, 0, false
	}
	d = a.arrivalZero() - b.arrivalZero()
	if exact := a.reportZero - b.reportZero; a.hasReport && b.hasReport && (exact-d).Abs() <= maxReportError {
		return exact, reportPrecision, true
	}
	aZero, aKnown := a.startZero()
	if bZero, bKnown := b.startZero(); aKnown && bKnown && (aZero-bZero-d).Abs() <= maxReportError {
		return aZero - bZero, reportPrecision, true
	}
	return d, arrivalPrecision, true
}

func toTicks(d time.Duration, rate uint32) int64 {
	return int64(d/time.Second)*int64(rate) + int64(d%time.Second)*int64(rate)/int64(time.Second)
}
