package rtp

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/bluenviron/gortsplib/v4/pkg/format"
	"github.com/pion/rtcp"

	"shoal/ingest"
	"shoal/internal/media"
	"shoal/internal/media/codec"
	"shoal/internal/testkit/assert"
)

// layerSPS has a sequence parameter set for each height.
var layerSPS = map[byte][]byte{
	90:  testSPS,
	144: {0x67, 0x42, 0xc0, 0xc, 0xda, 4, 4, 0xec, 4, 0x40, 0, 0, 3, 0, 0x40, 0, 0, 0xc, 0x83, 0xc5, 0xa, 0xa8},
	180: {0x67, 0x42, 0xc0, 0xc, 0xda, 5, 6, 0x7e, 0x7c, 4, 0x40, 0, 0, 3, 0, 0x40, 0, 0, 0xc, 0x83, 0xc5, 0xa, 0xa8},
}

// layerRecorder checks that each frame is on a track with its parameters. A frame ends with its
// height and its number.
type layerRecorder struct {
	*testing.T
	heights map[int]int // by track
	events  []string
	times   map[int][]int64 // by frame number
	audio   int
}

func (*layerRecorder) Announce(ingest.Announcement) {}

func (r *layerRecorder) Packet(p ingest.Packet) error {
	switch {
	case p.Kind == media.Audio:
		r.audio++
	case p.End:
		r.events = append(r.events, fmt.Sprintf("-%d", r.heights[p.Track]))
		delete(r.heights, p.Track)
	case p.Codec != nil:
		r.heights[p.Track] = p.Codec.(*codec.H264).Height()
		role := "+"
		if p.Track == 0 {
			role = "main="
		}
		r.events = append(r.events, fmt.Sprint(role, r.heights[p.Track]))
	default:
		tail := p.Data[len(p.Data)-3:]
		if int(tail[0]) != r.heights[p.Track] {
			r.Fatalf("a %dp frame is on track %d, which is %dp", tail[0], p.Track, r.heights[p.Track])
		}
		frame := int(tail[1]&0x7f)<<7 | int(tail[2]&0x7f)
		r.times[frame] = append(r.times[frame], p.PTS)
	}
	return nil
}

func TestSimulcast(t *testing.T) {
	const frames, interval = 250, 100 * time.Millisecond
	for name, tc := range map[string]struct {
		heights  []byte
		browser  bool                          // random timestamps and exact sender reports
		missing  func(height byte, n int) bool // frames that are not sent
		lost     int                           // the largest layer's frame that is lost
		want     string
		complete int // frames that have all layers
	}{
		"OBS":            {heights: []byte{180, 144, 90}, want: "main=180 +144 +90", complete: frames},
		"smallest first": {heights: []byte{90, 180, 144}, browser: true, want: "main=180 +90 +144", complete: frames},
		"never sent": {
			heights: []byte{180, 90, 144}, browser: true, missing: func(h byte, _ int) bool { return h == 180 },
			want: "main=144 +90",
		},
		"largest starts late": {
			heights: []byte{90, 180}, browser: true, missing: func(h byte, n int) bool { return h == 180 && n < 40 },
			want: "main=90 main=180 +90", complete: frames - 40,
		},
		"smallest pauses": {
			heights: []byte{90, 180}, browser: true, missing: func(h byte, n int) bool { return h == 90 && n >= 50 && n < 100 },
			want: "main=180 +90 -90 +90", complete: frames - 50,
		},
		"largest pauses": {
			heights: []byte{90, 180}, browser: true, missing: func(h byte, n int) bool { return h == 180 && n >= 50 && n < 100 },
			want: "main=180 +90 -90 main=90 +180 -180 main=180 +90", complete: frames - 50,
		},
		"largest keeps pausing": {
			heights: []byte{90, 180}, browser: true, missing: func(h byte, n int) bool { return h == 180 && n%100 >= 50 },
			want: "main=180 +90 -90 main=90 +180 -180 +180", complete: 150,
		},
		"all pause": {
			heights: []byte{90, 180}, missing: func(_ byte, n int) bool { return n >= 50 && n < 100 },
			want: "main=180 +90", complete: frames - 50,
		},
		"loss": {heights: []byte{180, 90}, lost: 41, want: "main=180 +90", complete: frames - 19},
	} {
		t.Run(name, func(t *testing.T) {
			got := &layerRecorder{T: t, heights: map[int]int{}, times: map[int][]int64{}}
			requested := false
			r, err := NewReceiver(t.Context(), got, []format.Format{&format.Opus{ChannelCount: 2}, &format.H264{PacketizationMode: 1}},
				Options{OnKeyframeNeeded: func() { requested = tc.browser }})
			assert.NoError(t, err)
			for range tc.heights[1:] {
				_, err := r.AddLayer()
				assert.NoError(t, err)
			}
			sequence := make([]int, len(tc.heights))
			for n := range frames {
				now := epoch.Add(time.Duration(n) * interval)
				assert.NoError(t, r.Tracks[0].WriteRTP(packet(n, uint32(n*4800), true, 0xfc, 0xff, 0xfe), now))
				key := n%20 == 0 || requested
				requested = false
				for i, height := range tc.heights {
					if tc.missing != nil && tc.missing(height, n) {
						continue
					}
					track, stamp := r.Tracks[1+i], uint32(n*9000)
					if tc.browser {
						stamp += uint32(i) * 1_234_567_891
						track.WriteRTCP(&rtcp.SenderReport{NTPTime: 1<<32 + uint64(n)<<32/10, RTPTime: stamp})
					}
					units := [][]byte{{1, 0x88, height, 0x80 | byte(n>>7), 0x80 | byte(n)}}
					if key {
						units[0][0] = 5
						units = slices.Insert(units, 0, layerSPS[height], testPPS)
					}
					for j, unit := range units {
						if sequence[i]++; n == 0 || n != tc.lost || i > 0 {
							assert.NoError(t, track.WriteRTP(packet(sequence[i], stamp, j == len(units)-1, unit...), now.Add(time.Duration(i)*15*time.Millisecond)))
						}
					}
				}
			}
			if events := strings.Join(got.events, " "); events != tc.want {
				t.Errorf("got %q, want %q", events, tc.want)
			}
			complete := 0
			for n, times := range got.times {
				if len(times) == len(tc.heights) {
					complete++
				}
				if slices.Max(times)-slices.Min(times) > 1 {
					t.Fatalf("frame %d has the times %v", n, times)
				}
			}
			if complete != tc.complete || got.audio < frames {
				t.Errorf("%d frames have all layers, want %d; got %d audio packets", complete, tc.complete, got.audio)
			}
		})
	}
}

// FuzzLayers sends packets to three layers. Each has five bytes before its payload: length, sequence
// step, timestamp step and marker, layer, and arrival step.
func FuzzLayers(f *testing.F) {
	var seed []byte
	for n := range byte(30) {
		seed = append(seed, 2+n%3, 1, 3, n, 5, 0x65, 0x88)
		seed = append(seed, make([]byte, n%3)...)
	}
	f.Add(seed)
	f.Fuzz(func(t *testing.T, data []byte) {
		r, _ := newTestReceiver(t, Options{ReorderDelay: 50 * time.Millisecond}, testH264())
		defer r.Close()
		layers := [3]*Track{r.Tracks[0]}
		for n := 1; n < len(layers); n++ {
			var err error
			layers[n], err = r.AddLayer()
			assert.NoError(t, err)
		}
		var seq [len(layers)]int
		var stamp [len(layers)]uint32
		for at := epoch; len(data) >= 5 && len(data) >= 5+int(data[0]); {
			n, end := int(data[3])%len(layers), 5+int(data[0])
			seq[n], stamp[n] = seq[n]+int(int8(data[1])), stamp[n]+uint32(int8(data[2])>>1)*3000
			at = at.Add(time.Duration(data[4]) * 10 * time.Millisecond)
			if layers[n].WriteRTP(packet(seq[n], stamp[n], data[2]&1 != 0, data[5:end:end]...), at) != nil {
				return
			}
			data = data[end:]
		}
	})
}
