package pull

import (
	"errors"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/bluenviron/mediacommon/v2/pkg/codecs/h264"

	"shoal/cluster/state"
	"shoal/ingest"
	"shoal/ingest/normalize"
	"shoal/internal/media"
	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/testenv"
)

// lipSync receives a normalizer's output. It measures how much later than the video the audio plays,
// given when each frame was really recorded.
type lipSync struct {
	filmed, heard   []time.Duration // of the frames that have not come out yet
	videoShift      time.Duration
	lowest, highest time.Duration
}

func (*lipSync) Begin(media.Begin) error { return nil }

func (l *lipSync) Unit(u media.Unit) error {
	if u.Track == normalize.VideoTrack {
		l.videoShift = media.TicksToDuration(u.PTS, 90000) - l.filmed[0]
		l.filmed = l.filmed[1:]
	} else if string(u.Payload) == cardPayload {
		late := media.TicksToDuration(u.PTS, 48000) - l.heard[0] - l.videoShift
		l.heard = l.heard[1:]
		l.lowest, l.highest = min(l.lowest, late), max(l.highest, late)
	}
	return nil
}

const cardPayload = "!sound"

// TestDubStaysInStep has a camera that drifts, starts with 2 s of old frames, and is behind a network
// with jitter and a 4 s stall every ten minutes. The card is unplugged for a minute.
//
//shoal:test norace
func TestDubStaysInStep(t *testing.T) {
	var gop [][]byte
	for _, units := range encodeGOP(t, false) {
		for i, unit := range units {
			units[i] = unit[:min(len(unit), 40)] // nothing is decoded
		}
		frame, err := h264.AVCC(units).Marshal()
		assert.NoError(t, err)
		gop = append(gop, frame)
	}
	length := testenv.Scale(6*time.Hour, 48*time.Hour)
	for _, tt := range []struct {
		ppm    float64
		offset time.Duration
	}{{200, 300 * time.Millisecond}, {-200, -1500 * time.Millisecond}} {
		const cameraLatency, cardLatency, jitter = 200 * time.Millisecond, 120 * time.Millisecond, 80 * time.Millisecond
		random := rand.New(rand.NewPCG(testenv.Seed(t, 1), 0))
		out := &lipSync{lowest: time.Hour, highest: -time.Hour}
		session := &recording{Normalizer: normalize.New(out, normalize.Config{FillGaps: true})}
		origin := time.Now()
		d := newDubber(session, origin, tt.offset)
		d.Announce(ingest.Announcement{Video: true})
		var arrival time.Duration
		samples := int64(2 * 48000) // ffmpeg takes a while to start
		for i := 0; arrival < length; i++ {
			dts := int64(i) * 90000 / frameRate
			filmed := time.Duration(float64(media.TicksToDuration(dts, 90000))/(1+tt.ppm/1e6)) - 2*time.Second
			arrival = max(arrival, filmed+cameraLatency+time.Duration(random.Int64N(int64(jitter))))
			if (i+1)%(600*frameRate) == 0 {
				arrival += 4 * time.Second
			}
			for ; media.TicksToDuration(samples, 48000)+cardLatency < arrival; samples += 1024 {
				if heard := media.TicksToDuration(samples, 48000); heard.Truncate(time.Minute) != time.Hour {
					out.heard = append(out.heard, heard)
					d.addAudio([]byte(cardPayload), origin.Add(heard))
				}
			}
			out.filmed = append(out.filmed, filmed)
			p := ingest.Packet{Kind: media.Video, Timescale: 90000, DTS: dts, PTS: dts, Data: gop[i%len(gop)], Arrival: origin.Add(arrival)}
			assert.NoError(t, d.Packet(p))
		}
		want := tt.offset - cameraLatency
		t.Logf("%+.0f ppm: the audio was %v to %v off in %v", tt.ppm, out.lowest-want, out.highest-want, length)
		if max(want-out.lowest, out.highest-want) > 40*time.Millisecond {
			t.Errorf("%+.0f ppm: the tracks were more than 40 ms apart", tt.ppm)
		}
		if runs := session.Stats().Runs; runs != 1 || len(out.heard) > 300 || len(out.filmed) > 3*frameRate {
			t.Errorf("%+.0f ppm: %d runs, and %d audio and %d video frames are missing", tt.ppm, runs, len(out.heard), len(out.filmed))
		}
	}
}

func TestChooseSound(t *testing.T) {
	upgraded := true
	p := &Puller{node: &Node{SoundCards: &SoundCards{
		Self:     "a",
		HasNode:  func(id string) bool { return id != "gone" },
		Upgraded: func() bool { return upgraded },
	}}}
	camera := Setting{URL: "rtsp://camera.test/a", Sound: Sound{Node: "a", Device: "Mixer", Channels: "stereo"}}
	for name, tt := range map[string]struct {
		setting   Setting
		in        Sound
		admin, ok bool
	}{
		"an admin chooses a card":     {camera, Sound{Device: "Other"}, true, true},
		"an owner changes the offset": {camera, Sound{Device: "Mixer", Offset: 100}, false, true},
		"an owner removes the card":   {camera, Sound{}, false, true},
		"an owner chooses a card":     {camera, Sound{Device: "Other"}, false, false},
		"an owner chooses a node":     {camera, Sound{Node: "b", Device: "Mixer"}, false, false},
		"an owner chooses an input":   {camera, Sound{Device: "Mixer", Channels: "right"}, false, false},
		"an unknown node":             {camera, Sound{Node: "gone", Device: "Mixer"}, true, false},
		"not a camera":                {Setting{URL: "https://radio.test/"}, Sound{Device: "Mixer"}, true, false},
	} {
		got, err := p.chooseSound(tt.setting, tt.in, tt.admin)
		if (err == nil) != tt.ok || tt.ok && (got.Device != tt.in.Device || got.Offset != tt.in.Offset) {
			t.Errorf("%s: got %+v, %v", name, got, err)
		}
	}
	upgraded = false
	if _, err := p.chooseSound(camera, camera.Sound, true); !errors.Is(err, state.ErrNotYet) {
		t.Errorf("during an upgrade: got %v", err)
	}
	for url, want := range map[string]Sound{"": camera.Sound, "rtsp://other.test/": camera.Sound, "https://radio.test/": {}} {
		if s, err := (Request{URL: url}).Apply(&camera); err != nil || s.Sound != want {
			t.Errorf("with the URL %q: got %+v, %v; want %+v", url, s.Sound, err, want)
		}
	}
}
