package rtp

import (
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/bluenviron/gortsplib/v4/pkg/format"
	"github.com/pion/rtp"

	"shoal/internal/live/vitals"
	"shoal/internal/media"
)

const (
	// firstDynamicType is the lowest payload type that has no fixed meaning (RFC 3551, section 6).
	firstDynamicType = 96
	comfortNoiseType = 13
	// typeTimeout is how long a payload type must be absent before another type replaces it.
	// Senders also mix in packets of other types, such as comfort noise and metadata.
	typeTimeout = time.Second
	// maxIgnoredPackets is how many packets of unusable types may arrive in a row before that is
	// reported.
	maxIgnoredPackets = 25

	// A clock rate is corrected only if two consecutive windows measure the same rate, within
	// rateTolerance.
	rateWindow    = 2 * time.Second
	rateTolerance = 0.08
	// minRateError is the minimum factor between the declared and the measured rate that leads to a
	// correction. Arrival times are too imprecise to tell 44.1 kHz from 48 kHz.
	minRateError = 1.3
	// minAverageDuration is how long the audio of a session without video must be measured before
	// its rate can be corrected.
	minAverageDuration = 6 * time.Second
)

var commonRates = []int{8000, 11025, 16000, 22050, 32000, 44100, 48000, videoClockRate}

// detector is a track's state for detecting the payload type, codec and clock rate that a sender
// really uses; see Track.EnableFormatDetection.
type detector struct {
	declared format.Format   // the format that was chosen from the SDP
	offered  []format.Format // all formats that the SDP lists for the track

	payloadType    uint8     // the payload type in use
	lastMatchAt    time.Time // when a packet last had that payload type
	declaredSeen   bool      // a packet has had the declared payload type
	ignoredPackets int       // packets ignored since lastMatchAt
	ssrc           uint32    // SSRC of the last packet that was admitted
	sequence       uint16    // sequence number of that packet

	windowStart                time.Time     // when the measurement of the clock rate started
	audioAtStart, videoAtStart time.Duration // the tracks' media times at windowStart
	suspectedRate              int           // other rate suggested by the previous window, or 0
	average                    speedAverage  // used without video
}

// speedAverage measures the mean speed of a track's clock since its rate last changed. It leaves
// out the first window, in which servers send their buffered media in a burst.
type speedAverage struct {
	rate           uint32
	since          time.Time
	startMediaTime time.Duration // media time at the start of the measurement
	// accurate is true once the clock has kept to real time. Any later deviation is then caused by
	// the network.
	accurate bool
}

// confirms reports whether the clock has been off from the start, with a mean speed that matches the
// latest window's speed. Speed is media time divided by real time. The method is called after each
// window.
func (a *speedAverage) confirms(c *clock, at time.Time, speed float64) bool {
	switch {
	case a.rate != c.rate:
		*a = speedAverage{rate: c.rate}
		return false
	case a.since.IsZero():
		a.since, a.startMediaTime = at, c.mediaTime()
		return false
	}
	elapsed := at.Sub(a.since)
	overall := (c.mediaTime() - a.startMediaTime).Seconds() / elapsed.Seconds()
	a.accurate = a.accurate || withinTolerance(overall, 1)
	return !a.accurate && elapsed >= minAverageDuration && withinTolerance(overall, speed)
}

func withinTolerance(a, b float64) bool { return math.Abs(a/b-1) <= rateTolerance }

// EnableFormatDetection makes the track detect its format from the packets, overriding the declared
// format. This covers the payload type, the video codec, the audio clock rate and the use of marker
// bits. It is needed because cameras often declare these wrongly. The argument lists all formats
// that the sender offers for the track. Call it before the first packet.
func (t *Track) EnableFormatDetection(offered []format.Format) {
	t.detector = &detector{declared: t.format, offered: offered, payloadType: t.format.PayloadType()}
}

// admit reports whether a packet belongs to the track, and switches the track's format if the
// payload type has changed. It may also admit an unusable packet with its payload removed, so that
// the sequence numbers have no gap.
func (t *Track) admit(p *rtp.Packet, at time.Time) (bool, error) {
	d := t.detector
	isDeclaredType := p.PayloadType == d.declared.PayloadType()
	if p.PayloadType != d.payloadType {
		f := d.formatOf(p.PayloadType)
		// The declared type may return at once. Another must wait until the current type is absent.
		isTooSoon := !isDeclaredType && at.Sub(d.lastMatchAt) < typeTimeout
		if f == nil || len(p.Payload) == 0 || isTooSoon {
			// If the ignored packet shares the track's sequence numbers, keep it as padding, so
			// that it does not look like a lost packet.
			sharesSequence := !d.lastMatchAt.IsZero() && p.SSRC == d.ssrc && p.SequenceNumber == d.sequence+1
			p.Payload = nil
			if sharesSequence {
				d.sequence++
			}
			return sharesSequence, t.countIgnored(p.PayloadType, at)
		}
		if err := t.setFormat(f); err != nil {
			return false, err
		}
	}
	if p.SSRC != d.ssrc { // a new source starts its sequence numbers anywhere
		t.reorder = reorderer{delay: t.reorder.delay}
	}
	// The audio is usable again, so clear the mismatch that countIgnored has reported.
	if d.ignoredPackets >= maxIgnoredPackets && t.kind == media.Audio {
		t.receiver.announce(vitals.Mismatch{})
	}
	d.payloadType = p.PayloadType
	d.ssrc, d.sequence = p.SSRC, p.SequenceNumber
	d.lastMatchAt = at
	d.ignoredPackets = 0
	d.declaredSeen = d.declaredSeen || isDeclaredType
	return true, nil
}

// formatOf returns the format of a payload type, or nil if it is unknown or unsupported.
func (d *detector) formatOf(payloadType uint8) format.Format {
	kind := kindOf(d.declared)
	if payloadType == d.declared.PayloadType() {
		return d.declared
	}
	switch declared := d.declared.(type) {
	case *format.G711: // a camera may confuse A-law and mu-law, but its declared rate is right
		if payloadType == 0 || payloadType == 8 { // mu-law or A-law
			return &format.G711{MULaw: payloadType == 0, SampleRate: declared.SampleRate, ChannelCount: declared.ChannelCount}
		}
	case *format.LPCM:
		if payloadType == 10 || payloadType == 11 { // the static types of 16-bit PCM
			return declared
		}
	}
	// Prefer the SDP's format for this payload type to the standard one. If the SDP does not list
	// it, both types are dynamic and the declared type has never been seen, assume that the camera
	// sends the declared format under another number.
	f := staticFormats[payloadType]
	if i := slices.IndexFunc(d.offered, func(f format.Format) bool { return f.PayloadType() == payloadType }); i >= 0 {
		f = d.offered[i]
	} else if min(payloadType, d.declared.PayloadType()) >= firstDynamicType && !d.declaredSeen {
		f = d.declared // only the number is wrong
	}
	if kindOf(f) != kind {
		return nil
	}
	return f
}

// staticFormats has the supported payload types of RFC 3551, table 4.
var staticFormats = map[uint8]format.Format{
	0:  &format.G711{MULaw: true, SampleRate: 8000, ChannelCount: 1},
	8:  &format.G711{SampleRate: 8000, ChannelCount: 1},
	10: &format.LPCM{BitDepth: 16, SampleRate: 44100, ChannelCount: 2},
	11: &format.LPCM{BitDepth: 16, SampleRate: 44100, ChannelCount: 1},
	14: &format.MPEG1Audio{},
}

// countIgnored counts a packet of an unusable payload type, and reports the problem after
// maxIgnoredPackets in a row. If the track is audio and there is video, the session continues
// without audio.
func (t *Track) countIgnored(payloadType uint8, at time.Time) error {
	d, r := t.detector, t.receiver
	if at.Sub(d.lastMatchAt) < typeTimeout || payloadType == comfortNoiseType {
		return nil
	}
	// The count stops just above the limit, so that the problem is reported only once.
	d.ignoredPackets = min(d.ignoredPackets, maxIgnoredPackets) + 1
	switch {
	case d.ignoredPackets != maxIgnoredPackets: // too early to report, or already reported
	case t.kind == media.Audio && r.sync.video != nil:
		r.announce(vitals.Mismatch{Format: nameOf(d.declared), PayloadType: int(payloadType)})
	case d.lastMatchAt.IsZero(): // the track has never had a usable packet
		return &UnsupportedError{t.kind, fmt.Sprintf("RTP payload type %d instead of %s", payloadType, nameOf(d.declared))}
	}
	return nil
}

// detectFormat adapts the track to the video codec or audio clock rate of the next packet.
func (t *Track) detectFormat(received receivedPacket) error {
	if t.kind == media.Audio {
		return t.measureRate(received.at)
	}
	payload := received.packet.Payload
	switch t.format.(type) {
	case *format.H264:
		if isClearlyH265(payload) {
			return t.setFormat(&format.H265{})
		}
	case *format.H265:
		if isClearlyH264(payload) {
			return t.setFormat(&format.H264{PacketizationMode: 1})
		}
	}
	return nil
}

// isClearlyH265 reports whether a payload is a video parameter set, an aggregation packet or a
// fragment of the base layer (RFC 7798). These show that a track declared as H.264 is really H.265.
func isClearlyH265(payload []byte) bool {
	// The first byte of the header holds the unit's type, shifted left by one bit.
	const parameterSet, aggregation, fragment = 0x40, 0x60, 0x62
	const baseLayer = 1 // the second byte, for layer 0 and temporal ID 0
	if len(payload) <= 2 || payload[1] != baseLayer {
		return false
	}
	return payload[0] == parameterSet || payload[0] == aggregation || payload[0] == fragment
}

// isClearlyH264 reports whether a payload, which must not be empty, is an SPS, an aggregation packet
// or a first fragment (RFC 6184). None of these H.264 headers is a usable H.265 header.
func isClearlyH264(payload []byte) bool {
	const sps, aggregation, fragment = 7, 24, 28
	unitType := payload[0] & 0x9f // with the forbidden bit, which must be zero
	if len(payload) <= 2 {
		return false
	}
	switch unitType {
	case sps:
		return true
	case aggregation:
		return payload[1] == 0 // the high byte of the first unit's size
	case fragment:
		return payload[1] >= 0x80 // the start bit
	}
	return false
}

// measureRate corrects a wrongly declared audio clock rate by comparing the timestamps with the
// arrival times. A burst or a slow link also distorts arrival times, so video must have matched
// real time in the same window. Without video, measureRate corrects only a rate that has been wrong
// from the start (see speedAverage).
func (t *Track) measureRate(at time.Time) error {
	d, video := t.detector, t.receiver.sync.video
	elapsed := at.Sub(d.windowStart)
	if elapsed < rateWindow {
		return nil
	}
	speed := (t.clock.mediaTime() - d.audioAtStart).Seconds() / elapsed.Seconds()
	var steady bool // the network has not distorted the speed
	if video == nil {
		steady = d.average.confirms(&t.clock, at, speed)
	} else {
		steady = withinTolerance((video.clock.mediaTime() - d.videoAtStart).Seconds(), elapsed.Seconds())
		d.videoAtStart = video.clock.mediaTime()
	}
	previousSuspectedRate := d.suspectedRate
	d.windowStart, d.audioAtStart, d.suspectedRate = at, t.clock.mediaTime(), 0
	rateError := max(speed, 1/speed) // the factor by which the clock is too fast or too slow
	if !steady || rateError < minRateError {
		return nil
	}
	// Switch to the measured rate if the previous window found the same.
	d.suspectedRate = nearestCommonRate(speed * float64(t.clock.rate))
	if d.suspectedRate == 0 || d.suspectedRate != previousSuspectedRate {
		return nil
	}
	// The clock restarts at the new rate, so make the next packet begin a new window.
	d.windowStart = time.Time{}
	return t.correctRate(d.suspectedRate)
}

// nearestCommonRate returns the common rate that is nearest to a measured one, or 0 if none is
// within rateTolerance.
func nearestCommonRate(measured float64) (nearest int) {
	for _, rate := range commonRates {
		isNearer := math.Abs(measured-float64(rate)) < math.Abs(measured-float64(nearest))
		if isNearer && withinTolerance(measured, float64(rate)) {
			nearest = rate
		}
	}
	return nearest
}

// correctRate changes an audio track's clock rate.
func (t *Track) correctRate(rate int) error {
	switch f := t.format.(type) { // the clock of PCM is its sample rate
	case *format.G711:
		return t.setFormat(&format.G711{MULaw: f.MULaw, SampleRate: rate, ChannelCount: f.ChannelCount})
	case *format.LPCM:
		return t.setFormat(&format.LPCM{BitDepth: f.BitDepth, SampleRate: rate, ChannelCount: f.ChannelCount})
	}
	t.setRate(rate)
	return nil
}
