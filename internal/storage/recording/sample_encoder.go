package recording

import (
	"encoding/binary"
	"math"
)

// longTable is one of the tables that can have an entry for every sample.
type longTable int

const (
	durationTable longTable = iota // stts
	offsetTable                    // ctts
	sizeTable                      // stsz
	longTableCount
)

// trackClock describes a track's samples so far. Times are in the timescale of the download's track.
type trackClock struct {
	samples      int64
	firstDTS     int64
	lastDTS      int64 // as the durations in the table add up
	lastDuration int64 // as recorded
	firstPTS     int64 // the lowest presentation time
	endPTS       int64 // the latest end of a sample's presentation

	hasOffsets, hasNegativeOffsets bool
}

// trackEncoder encodes the entries of a track's long tables (ISO/IEC 14496-12, sections 8.6.1.2,
// 8.6.1.3 and 8.7.3.2).
//
// These tables have no start times, so a sample has to last until the next one starts. Its duration
// is therefore added together with the next sample, and that of the last sample is left to the
// caller.
type trackEncoder struct {
	clock  trackClock
	tables [longTableCount][]byte
}

// restart empties the tables, to continue after the samples that clock describes.
func (e *trackEncoder) restart(clock trackClock) {
	e.clock = clock
	for i := range e.tables {
		e.tables[i] = e.tables[i][:0]
	}
}

// add encodes a segment's samples of one track.
func (e *trackEncoder) add(t *assembledTrack, piece *downloadPiece) {
	from, to := t.mapping.timescale, t.mapping.track.timescale
	shift := ticksCeil(piece.shift, to) + t.mapping.offset
	isVideo := t.mapping.track.handler == videoHandler
	for i := range t.samples {
		s := &t.samples[i]
		var offset int64
		if isVideo {
			offset = min(max(rescale(int64(s.offset), from, to), math.MinInt32), math.MaxInt32)
			e.tables[offsetTable] = appendRepeated(e.tables[offsetTable], uint32(offset))
		}
		e.tables[sizeTable] = binary.BigEndian.AppendUint32(e.tables[sizeTable], s.size)
		e.addTimes(rescale(s.dts, from, to)+shift, rescale(s.end-s.dts, from, to), offset)
	}
}

// addTimes advances the clock to the next sample, and encodes the previous sample's duration.
func (e *trackEncoder) addTimes(dts, duration, offset int64) {
	c := &e.clock
	if c.samples == 0 {
		c.firstDTS, c.lastDTS, c.firstPTS = dts, dts, dts+offset
	} else {
		previous := clampDuration(dts - c.lastDTS)
		e.tables[durationTable] = appendRepeated(e.tables[durationTable], uint32(previous))
		c.lastDTS += previous
	}
	c.samples++
	c.lastDuration = clampDuration(duration)
	c.firstPTS = min(c.firstPTS, c.lastDTS+offset)
	c.endPTS = max(c.endPTS, c.lastDTS+offset+c.lastDuration)
	c.hasOffsets = c.hasOffsets || offset != 0
	c.hasNegativeOffsets = c.hasNegativeOffsets || offset < 0
}

// clampDuration limits a sample's duration to what readers accept: decode times must increase, and
// some read the field as signed. The following samples make up for the difference.
func clampDuration(ticks int64) int64 { return min(max(ticks, 1), math.MaxInt32) }

// repeatedEntrySize is the size of an entry in stts or ctts: a number of samples and their value.
const repeatedEntrySize = 8

// appendRepeated adds one sample's value to a table of such entries.
func appendRepeated(table []byte, value uint32) []byte {
	if len(table) > 0 {
		last := table[len(table)-repeatedEntrySize:]
		if binary.BigEndian.Uint32(last[4:]) == value {
			binary.BigEndian.PutUint32(last, binary.BigEndian.Uint32(last)+1)
			return table
		}
	}
	return appendUint32s(table, 1, value)
}
