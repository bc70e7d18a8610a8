package vitals

import "math"

// chartSpan is the number of seconds kept for charts: 5 min.
const chartSpan = 300

// noLead is the value of secondStats.leadMillis for a second in which nothing arrived.
const noLead = math.MinInt32

// secondStats holds the counts for the media that arrived in one second.
type secondStats struct {
	bytes uint32
	// leadMillis is the maximum lead in this second, in milliseconds. The lead is how far media
	// time is ahead of the real time since the run started. Network delay can only reduce the lead,
	// so its maximum over several seconds reflects the encoder's clock.
	leadMillis    int32
	frames        uint16 // video frames
	keyframes     uint16
	audioFrames   uint16 // audio frames, including silence
	silentFrames  uint16 // silent frames that ingest inserted
	soundFrames   uint16 // frames that are not digital silence, up to minSoundFrames
	audioGaps     uint16 // gaps in the encoder's audio that ended in this second
	fillerFrames  uint16 // silent frames that filled those gaps
	missingFrames uint16 // missing video frames, estimated from the frame intervals
	irregular     uint16 // frame intervals that differ from the usual one
	nonMultiple   uint16 // irregular intervals that are not multiples of the usual one
	reorderMillis uint16 // maximum of PTS minus DTS, in milliseconds
	audioBytes    uint32 // bytes of audio
}

// secondRing is a ring of the most recent seconds.
type secondRing struct {
	ring          [chartSpan + 1]secondStats
	currentSecond int64 // number of the current second, which is still being counted
}

func (s *secondRing) current() *secondStats { return &s.ring[s.currentSecond%int64(len(s.ring))] }

// advance opens the next second.
func (s *secondRing) advance() {
	s.currentSecond++
	*s.current() = secondStats{leadMillis: noLead}
}

// at returns second n, which must be the current second or one of the chartSpan seconds before it.
func (s *secondRing) at(n int64) *secondStats { return &s.ring[n%int64(len(s.ring))] }

// sum totals the last n seconds, including the current second.
func (s *secondRing) sum(n int64) (t totals) {
	for i := s.currentSecond - n + 1; i <= s.currentSecond; i++ {
		if i < 0 {
			continue
		}
		x := s.at(i)
		t.bytes += int64(x.bytes)
		t.audioBytes += int64(x.audioBytes)
		t.frames += int(x.frames)
		t.audioFrames += int(x.audioFrames)
		t.silentFrames += int(x.silentFrames)
		t.missingFrames += int(x.missingFrames)
		t.irregular += int(x.irregular)
		t.nonMultiple += int(x.nonMultiple)
		t.reorderMillis = max(t.reorderMillis, int(x.reorderMillis))
		if x.missingFrames > 0 {
			t.lossySeconds++
		}
		t.audioGaps += int(x.audioGaps)
		t.fillerFrames += int(x.fillerFrames)
		if x.audioGaps > 0 {
			t.audioGapSeconds++
		}
	}
	return t
}

// totals is the sum of several seconds.
type totals struct {
	bytes, audioBytes                                                        int64
	frames, audioFrames, silentFrames, missingFrames, irregular, nonMultiple int
	// lossySeconds counts the seconds with missing frames.
	lossySeconds  int
	reorderMillis int // the maximum

	audioGaps, fillerFrames int
	audioGapSeconds         int // seconds with audio gaps
}

// maxLead returns the maximum lead of the n seconds that begin at the given second, or noLead if
// nothing arrived in them.
func (s *secondRing) maxLead(from, n int64) int32 {
	highest := int32(noLead)
	for i := from; i < from+n; i++ {
		highest = max(highest, s.at(i).leadMillis)
	}
	return highest
}

// addSaturating increases *n by the given amount, but not beyond math.MaxUint16.
func addSaturating(n *uint16, more int) { *n = uint16(min(int(*n)+more, math.MaxUint16)) }
