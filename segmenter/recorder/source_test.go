package recorder

import (
	"bytes"
	"slices"
	"sync"
	"testing"
	"time"

	"shoal/internal/live"
	"shoal/internal/media"
	"shoal/internal/media/codec"
	"shoal/internal/simulate/encoder"
	"shoal/internal/testkit/assert"
	"shoal/segmenter/cutter"
)

const liveID = "7b1f3a52-9c1d-4e0a-8f5e-2f6a1c0d9e11"

// clip is a recording as an encoder sends it, read into units.
type clip struct {
	tracks []media.Track
	units  []media.Unit // in the order in which they arrive; Arrival is the time since the start
	length time.Duration
}

var demo = sync.OnceValues(func() (*clip, error) {
	c, err := encoder.Demo()
	if err != nil {
		return nil, err
	}
	return readClip(c)
})

// demoClip returns the demo clip: 16 s of 720p.
func demoClip(t testing.TB) *clip {
	t.Helper()
	c, err := demo()
	assert.NoError(t, err)
	return c
}

// readClip converts an encoder's tags to units with RTMP's timestamps.
func readClip(c *encoder.Clip) (*clip, error) {
	out := &clip{length: c.Duration}
	var video, audio *media.Track
	for _, tag := range c.Head {
		switch {
		case tag.Type == encoder.Video && video == nil:
			k, err := codec.ParseH264(tag.Data[5:])
			if err != nil {
				return nil, err
			}
			video = &media.Track{ID: 1, Codec: k, Timescale: 90000, Width: k.Width(), Height: k.Height(), FrameRate: k.FrameRate()}
			out.tracks = append(out.tracks, *video)
		case tag.Type == encoder.Audio && audio == nil:
			k, err := codec.ParseAAC(tag.Data[2:])
			if err != nil {
				return nil, err
			}
			audio = &media.Track{ID: 2, Codec: k, Timescale: uint32(k.SampleRate()), Channels: k.Channels()}
			out.tracks = append(out.tracks, *audio)
		}
	}
	for _, tag := range c.Frames {
		track, payload, offset := audio, tag.Data, int64(0)
		if tag.Type == encoder.Video {
			track, offset = video, int64(tag.Data[2])<<16|int64(tag.Data[3])<<8|int64(tag.Data[4])
			payload = payload[5:]
		} else {
			payload = payload[2:]
		}
		a, err := track.Codec.Access(payload)
		if err != nil {
			return nil, err
		}
		ts := int64(track.Timescale)
		out.units = append(out.units, media.Unit{
			Track: track.ID, DTS: tag.Time * ts / 1000, PTS: (tag.Time + offset) * ts / 1000, Duration: track.Codec.FrameTicks(track.Timescale),
			Key: a.Key, Recovery: a.Recovery, Payload: bytes.Clone(a.Payload), Arrival: time.UnixMilli(tag.Time),
		})
	}
	return out, nil
}

// testStream is a stream that a cutter feeds with a clip.
type testStream struct {
	t      testing.TB
	stream *live.Stream
	hub    *live.Hub
	epoch  media.Epoch
	c      *cutter.Cutter
	clip   *clip
	next   int           // unit
	loop   time.Duration // where the loop began, on the encoder's clock
	now    time.Duration // reached on the encoder's clock

	edit func(*media.Unit) // changes each unit, if set
}

func newTestStream(t testing.TB) *testStream {
	hub := live.NewHub(live.DefaultConfig())
	return &testStream{t: t, hub: hub, stream: hub.Open(liveID, media.Position{Segment: 1})}
}

// begin starts sending a clip in a new epoch.
func (k *testStream) begin(c *clip) {
	k.t.Helper()
	k.epoch.N++
	k.c = cutter.New(liveID, k.epoch, k.stream.Position(), k.stream, cutter.Config{})
	k.clip = c
	k.run("start")
}

// run begins a new run of units in the same epoch.
func (k *testStream) run(reason string) {
	k.t.Helper()
	k.next, k.loop, k.now = 0, 0, 0
	video := slices.ContainsFunc(k.clip.tracks, func(t media.Track) bool { return t.Kind() == media.Video })
	assert.NoError(k.t, k.c.Begin(media.Begin{Tracks: k.clip.tracks, VideoExpected: video, Reason: reason}))
}

// feed loops the clip up to a time on the encoder's clock. If paced is set, each unit waits until
// it is due.
func (k *testStream) feed(until time.Duration, paced bool) {
	k.t.Helper()
	began := time.Now()
	from := k.now
	for {
		u := k.clip.units[k.next]
		at := k.loop + u.Arrival.Sub(time.UnixMilli(0))
		if at >= until {
			k.now = until
			return
		}
		if wait := at - from - time.Since(began); paced && wait > 0 {
			time.Sleep(wait)
		}
		ts := int64(90000)
		for _, tr := range k.clip.tracks {
			if tr.ID == u.Track {
				ts = int64(tr.Timescale)
			}
		}
		shift := int64(k.loop/time.Millisecond) * ts / 1000
		u.DTS, u.PTS = u.DTS+shift, u.PTS+shift
		u.Arrival = time.Now()
		if k.edit != nil {
			k.edit(&u)
		}
		assert.NoError(k.t, k.c.Unit(u))
		if k.next++; k.next == len(k.clip.units) {
			k.next, k.loop = 0, k.loop+k.clip.length
		}
	}
}

// disconnect disconnects the encoder.
func (k *testStream) disconnect() {
	k.t.Helper()
	assert.NoError(k.t, k.c.Close())
	k.stream.Interrupt(k.epoch)
}

// end ends the stream.
func (k *testStream) end() {
	k.t.Helper()
	k.disconnect()
	k.stream.End(k.epoch)
}

// collector collects the segments that a stream lists for one rendition.
type collector struct {
	id       media.RenditionID
	segments []*media.Segment
}

// collect adds the newly completed segments.
func (v *collector) collect(s *live.Stream) {
	w := s.Window(v.id)
	if w == nil {
		return
	}
	first := w.First().Number
	for w.Segment(first-1) != nil {
		first--
	}
	if n := len(v.segments); n > 0 {
		first = max(first, v.segments[n-1].Number+1)
	}
	for c := w.Segment(first); c != nil && c.Complete; c = w.Segment(c.Number + 1) {
		v.segments = append(v.segments, c)
	}
}

// segmentBytes returns the bytes that a viewer receives for a segment.
func segmentBytes(s *media.Segment) []byte {
	var b []byte
	for _, p := range s.Parts {
		for _, c := range p.Chunks {
			b = append(b, c.Data...)
		}
	}
	return b
}
