package whep

import (
	"bytes"
	"context"
	"fmt"
	"os/exec"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/bluenviron/mediacommon/v2/pkg/codecs/opus"
	"github.com/pion/rtp"
	"github.com/pion/webrtc/v4/pkg/media/oggreader"
	"github.com/pion/webrtc/v4/pkg/media/oggwriter"

	"shoal/internal/media"
	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/clips"
	"shoal/internal/testkit/testenv"
)

const ms = time.Millisecond

// TOC bytes of fullband CELT packets.
const mono10, mono20, stereo20, twoMono20 = 0xf0, 0xf8, 0xfc, 0xf9

func audioFrame(pts time.Duration, packet []byte) *frame {
	return &frame{kind: media.Audio, pts: pts, keyframe: true, payloads: [][]byte{packet}}
}

// play passes frames to serveListeners at their presentation times, each with one more session than
// the last.
func play(t *testing.T, frames []*frame, isCrowd bool, send func(sessions int, fr *frame, at time.Duration)) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithCancel(t.Context())
		start, queue := time.Now(), make(chan listenerFrame)
		go func() {
			defer cancel()
			for i, fr := range frames {
				time.Sleep(fr.pts - time.Since(start))
				queue <- listenerFrame{frame: fr, sessions: make([]*session, i+1), isCrowd: isCrowd}
			}
			time.Sleep(time.Second)
		}()
		serveListeners(ctx, queue, func(sessions []*session, fr *frame) { send(len(sessions), fr, time.Since(start)) })
	})
}

func TestJoining(t *testing.T) {
	for _, tc := range []struct {
		name    string
		isCrowd bool
		pts     []time.Duration // in ms
		tocs    []byte          // repeated as needed
		size    int
		want    string // each packet's span, and when it was sent
	}{
		{"few listeners", false, []time.Duration{0, 20}, []byte{mono20}, 100, "0-20@0 20-40@20"},
		{"crowd", true, []time.Duration{0, 20, 40, 60}, []byte{mono20}, 100, "0-40@20 40-80@60"},
		{"short frames", true, []time.Duration{0, 10, 20}, []byte{mono10}, 50, "0-30@20"},
		{"pause", true, []time.Duration{0}, []byte{mono20}, 100, "0-20@40"},
		{"gap", true, []time.Duration{0, 30, 50}, []byte{mono20}, 100, "0-20@30 30-70@50"},
		{"other mode", true, []time.Duration{0, 20, 40}, []byte{mono20, stereo20, stereo20}, 100, "0-20@20 20-60@40"},
		{"already joined", true, []time.Duration{0, 40}, []byte{twoMono20}, 101, "0-40@0 40-80@40"},
		{"large frames", true, []time.Duration{0, 20}, []byte{mono20}, 600, "0-20@20 20-40@60"},
	} {
		t.Run(tc.name, func(t *testing.T) {
			var frames []*frame
			for i, pts := range tc.pts {
				frames = append(frames, audioFrame(pts*ms, bytes.Repeat([]byte{tc.tocs[i%len(tc.tocs)]}, tc.size)))
			}
			var got []string
			play(t, frames, tc.isCrowd, func(sessions int, fr *frame, at time.Duration) {
				end := fr.pts + media.TicksToDuration(opus.PacketDuration2(fr.payloads[0]), 48000)
				got = append(got, fmt.Sprintf("%d-%d@%d", fr.pts/ms, end/ms, at/ms))
				if frames[sessions-1].pts != fr.pts {
					t.Errorf("the packet at %v goes to the sessions of another frame", fr.pts)
				}
			})
			if strings.Join(got, " ") != tc.want {
				t.Errorf("got %v, want %s", got, tc.want)
			}
		})
	}
}

// TestJoinedAudioIsUnchanged decodes speech and music, whose frames need one and two bytes for their
// size, before and after joining.
func TestJoinedAudioIsUnchanged(t *testing.T) {
	for _, options := range []string{"-b:a 24k -application voip", "-b:a 110k -ac 2"} {
		ogg := clips.Encode(t, "-f lavfi -i anoisesrc=d=2:c=pink:seed=1 -c:a libopus "+options+" -page_duration 1 -f ogg -")
		reader, _, err := oggreader.NewWith(bytes.NewReader(ogg))
		assert.NoError(t, err)
		var original, joined []*frame
		for packet, _, err := reader.ParseNextPage(); err == nil; packet, _, err = reader.ParseNextPage() {
			if !bytes.HasPrefix(packet, []byte("OpusTags")) {
				original = append(original, audioFrame(time.Duration(len(original))*opusDuration, packet))
			}
		}
		play(t, original, true, func(_ int, fr *frame, _ time.Duration) { joined = append(joined, fr) })
		if len(original) < 100 || len(joined) > len(original)*3/5 {
			t.Errorf("%s: %d packets were joined into %d", options, len(original), len(joined))
		}
		if want := decode(t, original); len(want) < 2*48000*2 || !slices.Equal(decode(t, joined), want) {
			t.Errorf("%s: the decoded audio differs", options)
		}
	}
}

// decode plays packets back to back, and returns the samples.
func decode(t *testing.T, frames []*frame) []byte {
	var ogg bytes.Buffer
	w, err := oggwriter.NewWith(&ogg, 48000, 2)
	assert.NoError(t, err)
	for _, fr := range frames {
		header := rtp.Header{Timestamp: uint32(fr.pts/ms) * 48}
		assert.NoError(t, w.WriteRTP(&rtp.Packet{Header: header, Payload: fr.payloads[0]}))
	}
	cmd := exec.CommandContext(t.Context(), testenv.Program(t, "ffmpeg"), strings.Fields("-v error -flags2 skip_manual -c:a libopus -f ogg -i - -f s16le -")...)
	cmd.Stdin, cmd.Stderr = &ogg, t.Output()
	samples, err := cmd.Output()
	assert.NoError(t, err)
	return samples
}
