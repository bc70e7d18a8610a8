package trim

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"testing"
	"time"
	"unicode"

	"github.com/bluenviron/mediacommon/v2/pkg/formats/fmp4"
	"github.com/bluenviron/mediacommon/v2/pkg/formats/fmp4/seekablebuffer"

	"shoal/internal/catalog"
	"shoal/internal/media"
	"shoal/internal/media/codec"
	"shoal/internal/storage/recording"
	"shoal/internal/testkit/assert"
)

// oneSample is a chunk of track 2 with one byte that lasts 96000 ticks, in the segmenter's layout.
const oneSample = "\x00\x00\x00\x64moof\x00\x00\x00\x10mfhd\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x4ctraf" +
	"\x00\x00\x00\x18tfhd\x00\x02\x00\x28\x00\x00\x00\x02\x00\x01\x77\x00\x02\x00\x00\x00" +
	"\x00\x00\x00\x14tfdt\x01\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00" +
	"\x00\x00\x00\x18trun\x01\x00\x02\x01\x00\x00\x00\x01\x00\x00\x00\x6c\x00\x00\x00\x01" +
	"\x00\x00\x00\x09mdat\x00"

// sampleDurationOffset is the position of the duration in oneSample.
const sampleDurationOffset = 48

// record writes a run of 2 s for each letter: o for Opus, a for AAC, l for AAC at a lower sample
// rate, and f for an AAC fallback. An older release recorded the capital letters, and another node
// the dots.
func record(t *testing.T, dir, runs string) *recording.Recording {
	t.Helper()
	aac, err := codec.ParseAAC([]byte{0x11, 0x90})
	assert.NoError(t, err)
	lowAAC, err := codec.ParseAAC([]byte{0x12, 0x10})
	assert.NoError(t, err)
	opus, err := codec.NewOpus(2)
	assert.NoError(t, err)
	for n, kind := range runs {
		if kind == '.' {
			continue
		}
		track := media.Track{ID: 2, Codec: aac, Timescale: 48000, Channels: 2}
		switch unicode.ToLower(kind) {
		case 'o':
			track.Codec = opus
		case 'l':
			track.Codec, track.Timescale = lowAAC, 44100
		}
		var header seekablebuffer.Buffer
		assert.NoError(t,
			(&fmp4.Init{Tracks: []*fmp4.InitTrack{{ID: 2, TimeScale: track.Timescale, Codec: track.Codec.SampleEntry()}}}).Marshal(&header))
		init := &media.Init{
			Epoch: media.Epoch{N: uint64(n + 1)}, Segment: uint64(n), Date: time.Now(), Tracks: []media.Track{track},
			Data: map[media.RenditionID][]byte{media.Main: bytes.Clone(header.Bytes())}, CountsFillers: unicode.IsLower(kind),
		}
		if kind == 'f' {
			init.Reason = media.ReasonFallback
		}
		chunk := &media.Chunk{Track: 2, Duration: 2 * int64(track.Timescale), Timescale: track.Timescale, Independent: true, Data: []byte(oneSample)}
		binary.BigEndian.PutUint32(chunk.Data[sampleDurationOffset:], uint32(chunk.Duration))
		p := &media.Part{Segment: init.Segment, Duration: 2 * time.Second, Size: len(chunk.Data), Chunks: []*media.Chunk{chunk}}
		s := &media.Segment{
			Number: init.Segment, Init: init, Date: init.Date, Discontinuity: true, Complete: true, Independent: true,
			Duration: p.Duration, Size: p.Size, Parts: []*media.Part{p},
		}
		w, err := recording.Create(dir, recording.RunOf(media.Main, s), init.Data[media.Main])
		assert.NoError(t, err)
		w.AddPart(p)
		assert.NoError(t, w.EndSegment(s))
		assert.NoError(t, w.Close())
	}
	rec, err := recording.Open(dir)
	assert.NoError(t, err)
	return rec
}

func TestPlanSplit(t *testing.T) {
	const chapters = "0:00 One\n0:04 Two"
	for runs, want := range map[string]string{ // the replay, whether the parts are private, and the parts
		"oaa":   `4s "0:00 One\n0:02 Two" false Opus "0:00 One"`,
		"oooaa": `6s "0:00 One\n0:04 Two" false AAC "0:00 Two"`,
		"off":   `2s "0:00 One" false`,
		"ffo":   `2s "0:00 Two" false`,
		"ooaff": `4s "0:00 One" false AAC "0:00 Two"`,
		// Only a sample rate that differs is named.
		"alalala": `8s "0:00 One\n0:02 Two" false 44.1 kHz "0:00 One\n0:02 Two"`,
		"aalo":    `4s "0:00 One" false 44.1 kHz "0:00 Two" Opus "0:00 Two"`,
		"ooal":    `4s "0:00 One" false AAC, 48 kHz "0:00 Two" AAC, 44.1 kHz "0:00 Two"`,
		// The AAC may be a fallback, whether or not the stream still has one.
		"OAA":  `2s "0:00 One" true AAC "0:00 One\n0:02 Two"`,
		"ffO":  `2s "0:00 Two" true`, // after a rollover
		"oAAf": `2s "0:00 One" true AAC "0:00 One\n0:02 Two"`,
	} {
		v := &catalog.Video{Description: chapters, Recordings: []catalog.Recording{{Session: "s"}}}
		c, err := planSplit(v, record(t, t.TempDir(), runs), Trim{})
		got := fmt.Sprintf("%v %q %t", c.Trim.Duration, c.Trim.NewDescription, c.Private)
		for _, p := range c.Parts {
			got += fmt.Sprintf(" %s %q", p.Label, p.Description)
		}
		if err != nil || got != want {
			t.Errorf("%s: got %s (%v), want %s", runs, got, err, want)
		}
	}
}
