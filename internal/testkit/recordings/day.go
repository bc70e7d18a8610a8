package recordings

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"shoal/internal/event/talks"
	"shoal/internal/simulate/encoder"
	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/clips"
)

// FrameRate is that of a Day, in frames per second.
const FrameRate = 25

// Day is a conference room's whole day as one recording, because nobody pressed "Next talk" to
// split it. A test saves the day's Program, broadcasts for a moment, ends the stream, stops the
// node, and calls Replace. After the node's next start, the replay grows to the day's length.
type Day struct {
	Length  time.Duration // a multiple of 2 s for each talk, so that each starts with a keyframe
	Talks   int
	BitRate int // of the main rendition, in bit/s; it is at least 56,000
}

// Program returns talks of equal length that fill the day. Their IDs are talk-1, talk-2 and so on.
func (d Day) Program(start time.Time) []talks.Talk {
	length := d.Length / time.Duration(d.Talks)
	var all []talks.Talk
	for i := range d.Talks {
		begin := start.Add(time.Duration(i) * length)
		all = append(all, talks.Talk{
			ID:       fmt.Sprint("talk-", i+1),
			Title:    fmt.Sprint("Talk ", i+1),
			Speakers: fmt.Sprint("Speaker ", i+1),
			Abstract: fmt.Sprintf("What talk %d is about.", i+1),
			Start:    begin,
			End:      begin.Add(length),
		})
	}
	return all
}

// Write records the day in a new directory. The media is clips.Pulses at FrameRate, with the Languages.
func (d Day) Write(tb testing.TB, dir string) {
	tb.Helper()
	const pulsesBitRate = 56_000
	fillerBytesPerFrame := max(d.BitRate-pulsesBitRate, 0) / 8 / FrameRate
	clip := Inflate(loopOfPulses(tb), fillerBytesPerFrame)
	assert.NoError(tb, Write(tb.Context(), dir, encoder.Until(d.Length)(clip.Loop())))
	for _, l := range Languages {
		d.writeLanguage(tb, dir, l)
	}
}

// loopOfPulses returns a clip whose tracks have exactly the same length, so that it loops without a gap.
func loopOfPulses(tb testing.TB) *encoder.Clip {
	const length = 8 * time.Second // 375 AAC frames
	pulses := clips.Pulses{Seconds: 9, Encode: "-c:v libx264 -preset ultrafast -g 50 -c:a aac -aac_coder fast -b:a 48k"}
	clip, err := encoder.LoadFLV(bytes.NewReader(pulses.Bytes(tb)))
	assert.NoError(tb, err)
	clip.Frames = slices.DeleteFunc(clip.Frames, func(tag encoder.Tag) bool { return tag.Time >= length.Milliseconds() })
	clip.Duration = length
	return clip
}

// Replace puts the day in place of the only recording in a stopped node's data directory.
func (d Day) Replace(tb testing.TB, data string) {
	tb.Helper()
	dirs, err := filepath.Glob(filepath.Join(data, "recordings", "????????-*"))
	assert.NoError(tb, err)
	if len(dirs) != 1 {
		tb.Fatalf("found the recordings %q, want one", dirs)
	}
	assert.NoError(tb, os.RemoveAll(dirs[0]))
	d.Write(tb, dirs[0])
}

// Inflate returns a copy of an H.264 clip in which an SEI filler payload enlarges each frame.
func Inflate(clip *encoder.Clip, fillerBytes int) *encoder.Clip {
	const tagHeaderBytes = 5
	payload := bytes.Repeat([]byte{0xff}, fillerBytes)
	// The NAL unit has its type (6, SEI), the payload's type (3, filler), the payload's size, the
	// payload and a stop bit. The size is written as a 0xff for each 255 bytes, and then the
	// remainder.
	sei := slices.Concat([]byte{6, 3}, payload[:fillerBytes/255], []byte{byte(fillerBytes % 255)}, payload, []byte{0x80})
	length := binary.BigEndian.AppendUint32(nil, uint32(len(sei)))
	inflated := *clip
	inflated.Frames = slices.Clone(clip.Frames)
	for i, tag := range inflated.Frames {
		if tag.Type == encoder.Video && tag.IsFrame() {
			inflated.Frames[i].Data = slices.Concat(tag.Data[:tagHeaderBytes], length, sei, tag.Data[tagHeaderBytes:])
		}
	}
	return &inflated
}
