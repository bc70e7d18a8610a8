package capacity

import (
	"net/netip"
	"time"

	"shoal/internal/network/linemeter"
)

// The line is the node's Internet connection. Push viewers get their own copy of the stream from
// the node. Viewers who share pass it on to each other in a peer-to-peer mesh, whose roots get a
// copy from the node. A repair is media that the node sends because the mesh did not deliver it.
// The line is "filling" while it is too slow to send each viewer a copy.

const (
	// lineSamples is how many one-second samples the line's meters average. It is lower than
	// meterSamples, so that bandwidth that viewers free by sharing is soon offered to newcomers.
	lineSamples = 4
	// Push viewers may use pushPercent of the line. The rest is for keyframes and pages.
	pushPercent = 90
	// The line counts as filling once its use has exceeded pushPercent for fillDelay. The delay is
	// longer than a page's download, which must not trigger it.
	fillDelay = 6 * time.Second
	// The line stops filling once sending every viewer a copy would have needed less than
	// calmPercent of its speed for calmDelay.
	calmPercent = 70
	calmDelay   = 30 * time.Second
	// While viewers share on a filling line, the bandwidth for meshCopies copies of the stream is
	// kept free for the mesh's roots and for repairs.
	meshCopies = 2
	// A viewer who is fed by others needs 1/fedDivisor of a copy, for signaling and repairs.
	fedDivisor = 8
	// minSharers is the number of viewers that it takes to share.
	minSharers = 2
)

// Sharing describes whether a newcomer passes the video on, and receives it, peer to peer.
type Sharing uint8

// The kinds of newcomers.
const (
	CannotShare Sharing = iota
	MayShare            // has not agreed, and must leave room for those who do
	Seeds               // has agreed, and needs a copy from the node
	IsFed               // has agreed, and other viewers can supply the stream
)

// Viewer describes a newcomer.
type Viewer struct {
	BitRate int64 // of the video, in bit/s
	Outside bool  // is reached through the Internet line
	Sharing Sharing

	Crew    bool       // runs the stream or the site, and is never refused
	Proxied bool       // arrives through a proxy
	From    netip.Addr // only a hash is kept, to count the people who were refused
}

// cost returns the bit rate that the viewer takes from the node.
func (v Viewer) cost() int64 {
	if v.Sharing == IsFed {
		return v.BitRate / fedDivisor
	}
	return v.BitRate
}

// LineSample is what is known about the node's Internet line. Rates are in bit/s.
type LineSample struct {
	linemeter.Reading
	// Automatic is true if viewers are asked to share when the line is filling. Otherwise the
	// measured speed refuses nobody.
	Automatic bool
	Entered   int64 // the speed according to the owner, or 0
	Sharers   int   // viewers who are sharing
}

// LineStatus describes the node's Internet line.
type LineStatus struct {
	Speed        int64 `json:"speed" doc:"In bit/s; 0 unless it was entered, or the line was lately seen to be full."`
	Measured     bool  `json:"measured" doc:"Whether the speed was measured rather than entered."`
	Used         int64 `json:"used" doc:"In bit/s."`
	Filling      bool  `json:"filling" doc:"Whether the line is too slow to send each viewer a copy."`
	Congested    bool  `json:"congested" doc:"Whether the line is making viewers on the Internet fall behind."`
	Slowed       int   `json:"slowed" doc:"The latest viewers, who are slowed down so that the earlier ones can play."`
	StillSharing bool  `json:"stillSharing" doc:"Whether viewers who agreed earlier still share, although the line is not known to be full."`
}

// line is the part of the uplink budget that concerns outside viewers. It is guarded by Limiter.mu.
type line struct {
	LineSample
	all       rateMeter  // all traffic to outside viewers (LineSample.Delivered)
	sustained rateMeter  // that traffic less pages, downloads and start-up bursts, plus newcomers' reservations
	downloads *downloads // the paced pages and downloads that cross the line
	bitRate   int64      // of the latest outside newcomer's video

	// needsSharing is true if the line cannot send each viewer a copy, at the speed that it last had.
	// Unlike filling, it can stay true after a measured speed has expired.
	needsSharing bool
	filling      bool      // needsSharing, and the speed is still known
	yieldedAt    time.Time // when downloads were last slowed to their minimum for waiting viewers
	roomAt       time.Time // when the line last had room
	neededAt     time.Time // when sharing was last needed
}

func newLine() line {
	return line{
		all:       rateMeter{span: lineSamples},
		downloads: &downloads{meter: rateMeter{span: lineSamples}, pacer: newPacer()},
		sustained: rateMeter{span: lineSamples},
	}
}

// lineUsage returns the line's speed, which may be 0, and the part of it that a newcomer cannot have.
func (l *Limiter) lineUsage() (speed, committed int64) {
	switch {
	case l.line.Entered > 0:
		return l.line.Entered, l.line.sustained.expectedRate()
	case l.status.UplinkBudget > 0:
		return l.status.UplinkBudget, l.committedRate()
	}
	return l.line.Speed, l.line.sustained.expectedRate()
}

// measurement returns the line meter's reading. It is empty if the owner has entered a speed or an
// uplink budget, because those take precedence over a measurement.
func (l *Limiter) measurement() linemeter.Reading {
	if !l.isLineMeasured() {
		return linemeter.Reading{}
	}
	return l.line.Reading
}

func (l *Limiter) isLineMeasured() bool { return l.line.Entered == 0 && l.status.UplinkBudget == 0 }

func (l *Limiter) linePolicy() linemeter.Policy {
	_, isLifted := l.lifts[MeasuredLine]
	return linemeter.Policy{
		ViewerBitRate: l.viewerBitRate(),
		Throttles:     l.line.Automatic && l.isLineMeasured() && !isLifted,
	}
}

// isLimitedByLine reports whether the line decides about a newcomer, instead of the uplink budget.
func (l *Limiter) isLimitedByLine(v Viewer) bool {
	return v.Outside && (l.line.Automatic || l.line.Entered > 0)
}

// fitsLine reports whether a newcomer can be served without harm to the other viewers.
func (l *Limiter) fitsLine(v Viewer) bool {
	speed, committed := l.lineUsage()
	measured := l.measurement()
	isIdle := committed < minViewerBitRate
	needed := committed + v.cost()
	switch {
	// Admit the viewer if the speed is unknown or only a tentative estimate, or if the line is
	// unused.
	case speed == 0, isIdle, measured.Tentative:
		return true
	case v.Sharing >= Seeds: // has agreed to share, and may use the whole line
		return needed <= speed
	case measured.Surplus > 0: // the line already has this many viewers more than it can carry
		return false
	case v.Sharing == MayShare && l.reservesForMesh():
		needed += meshCopies * v.BitRate
	}
	return needed <= speed/100*pushPercent
}

func (l *Limiter) reservesForMesh() bool { return l.line.filling && l.line.Sharers > 0 }

// sampleLine records a sample, and decides whether the line is filling.
func (l *Limiter) sampleLine(s LineSample, now time.Time) {
	l.line.LineSample = s
	l.line.all.sample(s.Delivered, now)
	l.line.sustained.sample(s.Sustained, now)
	l.line.downloads.meter.sample(l.line.downloads.sent.Load(), now)
	l.updateLineDownloadRate()

	speed, committed := l.lineUsage()
	// The line has room if its speed is unknown or it is at most pushPercent full. The first sample
	// also sets roomAt, so that fillDelay counts from then.
	if speed == 0 || committed <= speed/100*pushPercent || l.line.roomAt.IsZero() {
		l.line.roomAt = now
	}
	// A measured speed expires after a while. Keep using the last one while viewers share, or they
	// would all stop sharing and return to the line at once.
	lastSpeed := speed
	if speed == 0 && s.Sharers >= minSharers {
		lastSpeed = s.LastSpeed
	}
	// withoutSharing estimates the bit rate that the line would carry if nobody shared.
	withoutSharing := max(committed, int64(s.Sharers)*l.viewerBitRate())
	switch {
	case lastSpeed == 0: // no speed is known
		l.line.needsSharing = false
	case l.measurement().Surplus > 0, now.Sub(l.line.roomAt) >= fillDelay: // too many viewers, or full for too long
		l.line.needsSharing = true
		l.line.neededAt = now
	case withoutSharing >= lastSpeed/100*calmPercent: // not calm yet, so restart calmDelay
		l.line.neededAt = now
	case now.Sub(l.line.neededAt) >= calmDelay:
		l.line.needsSharing = false
	}
	l.line.filling = l.line.needsSharing && speed > 0
}

// startFilling is called when a newcomer has been refused.
func (l *Limiter) startFilling(now time.Time) {
	if !l.line.filling {
		l.line.needsSharing = true
		l.line.filling = true
		l.line.neededAt = now
	}
}

// viewerBitRate returns the most that one outside viewer is expected to need.
func (l *Limiter) viewerBitRate() int64 { return max(l.maxBitRate, l.line.bitRate) }

func (l *Limiter) lineStatus() LineStatus {
	speed, _ := l.lineUsage()
	s := LineStatus{
		Speed:        speed,
		Used:         l.line.all.rate,
		Filling:      l.line.filling,
		Congested:    l.line.Congested,
		Slowed:       l.line.Throttled,
		StillSharing: l.line.needsSharing && !l.line.filling,
	}
	switch {
	case l.line.Entered > 0:
	case l.status.UplinkBudget > 0:
		s.Used = l.uplink.rate
	default:
		s.Measured = speed > 0
	}
	return s
}
