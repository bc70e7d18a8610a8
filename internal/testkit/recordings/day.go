package recordings

import (
	"bytes"
	"context"
	"encoding/binary"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"time"

	"shoal/internal/event/talks"
	"shoal/internal/simulate/encoder"
)

// Day is a room's day in which nobody pressed Next talk. A test saves its Program, broadcasts for a
// moment, ends the stream, stops the node, and calls Replace. After the node's next start, the replay
// grows to the day's length.
type Day struct {
	Length  time.Duration // a multiple of 2 s for each talk, so that each starts with a keyframe
	Talks   int
	BitRate int // in bit/s; at least that of encoder.Demo is used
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

// Write records the day in a new directory. The media is encoder.Demo, so browsers can play it.
func (d Day) Write(ctx context.Context, dir string) error {
	const framesPerSecond, demoBitRate = 30, 270_000
	demo, err := encoder.Demo()
	if err != nil {
		return err
	}
	clip := Inflate(demo, max(d.BitRate-demoBitRate, 0)/8/framesPerSecond)
	return Write(ctx, dir, encoder.Until(d.Length)(clip.Loop()))
}

// Replace puts the day in place of the only recording in a stopped node's data directory.
func (d Day) Replace(ctx context.Context, data string) error {
	dirs, err := filepath.Glob(filepath.Join(data, "recordings", "????????-*"))
	if err != nil {
		return err
	}
	if len(dirs) != 1 {
		return fmt.Errorf("found the recordings %q, want one", dirs)
	}
	if err := os.RemoveAll(dirs[0]); err != nil {
		return err
	}
	return d.Write(ctx, dirs[0])
}

// Inflate returns a copy of an H.264 clip in which an SEI filler payload enlarges each frame.
func Inflate(clip *encoder.Clip, fillerBytes int) *encoder.Clip {
	const tagHeaderBytes = 5
	payload := bytes.Repeat([]byte{0xff}, fillerBytes)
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
