package restream

import (
	"bytes"
	"context"
	"slices"
	"testing"
	"time"

	"github.com/bluenviron/mediacommon/v2/pkg/codecs/h264"
	"github.com/bluenviron/mediacommon/v2/pkg/formats/fmp4"
	"github.com/bluenviron/mediacommon/v2/pkg/formats/fmp4/seekablebuffer"

	"shoal/internal/live"
	"shoal/internal/live/jobs"
	"shoal/internal/media"
	"shoal/internal/media/codec"
	"shoal/internal/network/rtmp"
	"shoal/internal/simulate/encoder"
	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/clips"
)

// After a still, a frame that refers to earlier video cannot be decoded.
func TestVideoResumesAtKeyframe(t *testing.T) {
	demo, err := encoder.Demo()
	assert.NoError(t, err)
	var video media.Codec
	for p := range demo.Loop() {
		if p.Type == encoder.Video {
			video, _ = codec.ParseH264(p.Data[5:])
			break
		}
	}
	init := &media.Init{Tracks: []media.Track{{ID: 1, Codec: video, Timescale: 1000}, {ID: 2, Codec: silentTrack.Codec, Timescale: 48000}}}
	var frames []byte
	last := map[rtmp.Type]uint32{}
	m := muxer{send: func(kind rtmp.Type, ms uint32, body []byte) error {
		if ms < last[kind] {
			t.Errorf("message type %d goes back from %d to %d ms", kind, last[kind], ms)
		}
		if last[kind] = ms; kind == rtmp.Video && body[1] == 1 {
			frames = append(frames, body[len(body)-1])
		}
		return nil
	}}
	// Each letter is a second. Capitals are keyframes, "-" is audio alone, and "!" follows a stall.
	for second, name := range []byte("Ab-------Cd!eFg") {
		if name == '!' {
			assert.NoError(t, m.fill(5*time.Second, nil))
		}
		for _, track := range []uint32{1, 2} {
			if track == 1 && name == '-' {
				continue
			}
			var data seekablebuffer.Buffer
			part := fmp4.Part{Tracks: []*fmp4.PartTrack{{ID: int(track), Samples: []*fmp4.Sample{{Payload: []byte{0, 0, 0, 2, 12, name}}}}}}
			assert.NoError(t, part.Marshal(&data))
			c := &media.Chunk{Track: track, DTS: int64(second), Duration: 1, Timescale: 1, Independent: name >= 'A' && name <= 'Z', Data: data.Bytes()}
			assert.NoError(t, m.write(live.Item{Init: init, Chunk: c, Restart: second == 0 && track == 1}))
		}
	}
	// The stall is 8 ms longer than a whole number of silent frames.
	if got, want := string(slices.Compact(frames)), "AbACdCFg"; got != want || last[rtmp.Audio] != 18992 || last[rtmp.Video] != 19000 {
		t.Errorf("sent %q until %v ms, want %q until 18992 and 19000", got, last, want)
	}
}

// MediaMTX derives decode times with this extractor, and drops a viewer if it fails.
func TestStillHasValidOrder(t *testing.T) {
	video, keyframe := encodeKeyframe(t)
	s := newStill(video, keyframe, 120)
	var extractor h264.DTSExtractor
	extractor.Initialize()
	for i, frame := range slices.Repeat(append([][]byte{withParameterSets(video, s.keyframe)}, s.repeats...), 2) {
		var units h264.AVCC
		assert.NoError(t, units.Unmarshal(frame))
		if dts, err := extractor.Extract(units, int64(i)*9000); err != nil || dts != int64(i)*9000 {
			t.Fatalf("frame %d: decode time %d, %v", i, dts, err)
		}
	}
}

func encodeKeyframe(t *testing.T) (*codec.H264, []byte) {
	t.Helper()
	data := clips.Encode(t, "-f lavfi -i color=white:64x64 -c:v libx264 -bf 2 -frames:v 1 still.flv")
	var tags [][]byte
	err := encoder.ReadFLV(bytes.NewReader(data), func(tag encoder.Tag) error {
		if tag.Type == encoder.Video {
			tags = append(tags, bytes.Clone(tag.Data[5:]))
		}
		return nil
	})
	assert.NoError(t, err)
	video, err := codec.ParseH264(tags[0])
	assert.NoError(t, err)
	return video, tags[1]
}

func TestBreakKeepsEncoding(t *testing.T) {
	video, keyframe := encodeKeyframe(t)
	var data seekablebuffer.Buffer
	part := fmp4.Part{Tracks: []*fmp4.PartTrack{{ID: 1, Samples: []*fmp4.Sample{{Payload: keyframe}}}}}
	assert.NoError(t, part.Marshal(&data))
	f := New(nil, nil)
	f.opts.Break = func(context.Context, media.LiveID) (string, bool) { return "Lunch", true }
	for _, rate := range []uint32{5, 25, 30, 60} {
		tags := map[string]uint32{}
		c := connection{Forwarder: f, job: new(jobs.Job), keepsEncoding: true}
		c.mux.send = func(_ rtmp.Type, _ uint32, body []byte) error {
			tags[string(body[:2])]++
			if c.paused && bytes.HasSuffix(body, keyframe) {
				t.Error("the break repeats the last keyframe")
			}
			return nil
		}
		init := &media.Init{Tracks: []media.Track{{ID: 1, Codec: video, Timescale: rate}}}
		chunk := &media.Chunk{Track: 1, Duration: 1, Timescale: rate, Independent: true, Data: data.Bytes()}
		assert.NoError(t, c.mux.write(live.Item{Init: init, Chunk: chunk, Restart: true}))
		clear(tags)
		c.checkBreak(t.Context())
		if c.nextCard != nil {
			t.Fatal("a card is being encoded")
		}
		assert.NoError(t, c.mux.fill(10*time.Second, nil))
		headers, keyframes, repeats := tags["\x17\x00"], tags["\x17\x01"], tags["\x27\x01"]
		if headers != 0 || keyframes != 5 || keyframes+repeats != 10*rate {
			t.Errorf("10 s at %d fps: got %d headers, %d keyframes and %d other frames", rate, headers, keyframes, repeats)
		}
	}
}

func TestFallbackFrameIsNotRepeated(t *testing.T) {
	video, keyframe := encodeKeyframe(t)
	var data seekablebuffer.Buffer
	part := fmp4.Part{Tracks: []*fmp4.PartTrack{{ID: 1, Samples: []*fmp4.Sample{{Payload: keyframe}}}}}
	assert.NoError(t, part.Marshal(&data))
	for _, reason := range []string{"start", media.ReasonFallback} {
		c := connection{Forwarder: New(nil, nil), job: new(jobs.Job), openedAt: time.Now()}
		var keyframes, repeats int
		c.mux.send = func(_ rtmp.Type, _ uint32, body []byte) error {
			if bytes.HasSuffix(body, keyframe) {
				repeats++
			} else if bytes.HasPrefix(body, []byte("\x17\x01")) {
				keyframes++
			}
			return nil
		}
		init := &media.Init{Reason: reason, Tracks: []media.Track{{ID: 1, Codec: video, Timescale: 25}}}
		chunk := &media.Chunk{Track: 1, Duration: 1, Timescale: 25, Independent: true, Data: data.Bytes()}
		assert.NoError(t, c.mux.write(live.Item{Init: init, Chunk: chunk, Restart: true}))
		repeats = 0
		c.dropWithdrawnKeyframe(t.Context())
		assert.NoError(t, c.mux.fill(4*time.Second, nil))
		isFallback := reason == media.ReasonFallback
		if (repeats == 0) != isFallback || (keyframes > 0) != isFallback {
			t.Errorf("after a run with the reason %q, got %d repeated and %d blank keyframes", reason, repeats, keyframes)
		}
	}
}
