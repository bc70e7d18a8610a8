//go:build linux

package acceptance

import (
	"bytes"
	"net/http"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"shoal/internal/simulate/encoder"
	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/node"
	"shoal/internal/testkit/testenv"
)

// decodedSums decodes a video, and returns a checksum for each frame.
func (h *site) decodedSums(input string) (sums []string) {
	h.Helper()
	out := h.mediaTool("ffmpeg", "-xerror -i "+input+" -fps_mode passthrough -f framecrc", "-")
	scanPacketSums(bytes.NewReader(out), func(p packetSum) {
		if p.isVideo {
			sums = append(sums, p.sum)
		}
	})
	return sums
}

// TestTalkAfterUnrecordedWithoutQuorum loses quorum during an unrecorded talk, and identifies every frame of the
// resulting videos.
func TestTalkAfterUnrecordedWithoutQuorum(t *testing.T) {
	testenv.SoakOnly(t)
	parallel(t, 70*time.Second)
	const rate = 10
	c := startCluster(t, 3, node.Options{})
	h := logInAsRoot(t, c.nodes[0])
	// Only every other segment starts with a keyframe.
	source, err := recipe{length: "240", rate: "10", gop: 4 * rate, size: "128x72", video: "-bf 2"}.encode()
	assert.NoError(t, err)
	file, err := clipFile(t, source)
	assert.NoError(t, err)
	numbers := map[string]int{}
	for i, sum := range h.decodedSums(file) {
		numbers[sum] = i
	}

	v, in := h.createLive("Main hall", nil)
	route := h.saveTalks(v.UUID) + "/now"
	var sent atomic.Int32
	h.mustCall(http.MethodPut, route, map[string]any{"talk": "two"}, nil)
	publisher := encoder.Publisher{URL: in.address(), Source: source.Loop(), Sent: func(p encoder.Packet, _ time.Time) {
		if p.Type == encoder.Video && p.IsFrame() {
			sent.Add(1)
		}
	}}
	var running sync.WaitGroup
	running.Go(func() { t.Logf("encoder: %v", publisher.Run(t.Context())) })
	t.Cleanup(running.Wait)
	h.awaitVideo(v.UUID, "on the air", onAir)
	h.awaitRecorded(v.UUID, 5)
	h.mustCall(http.MethodPut, route, map[string]any{"talk": "secret"}, nil)
	secretStart := int(sent.Load())
	h.publishWaiting(v.UUID, 1)
	h.awaitTalks(v.UUID, "two")
	c.kill(1)
	c.kill(2)
	h.sleep(5 * time.Second)
	secretEnd := int(sent.Load())
	h.mustCall(http.MethodPut, route, map[string]any{"talk": "three"}, nil)
	h.sleep(10 * time.Second)
	c.restart(1)
	c.restart(2)
	h.waitFor("the cut", func() bool { return len(h.sessions(v.UUID)) == 3 })
	h.awaitRecorded(v.UUID, 3)
	end := int(sent.Load())
	h.mustCall(http.MethodPost, "/api/v1/shoal/studio/"+v.UUID+"/end", nil, nil)
	h.publishWaiting(v.UUID, 1)
	replays := h.awaitTalks(v.UUID, "two", "three")
	c.awaitConverged()

	for i, n := range c.nodes {
		// frames returns the range of the source's frames that a video has. They must be consecutive.
		frames := func(r talkReplay) (from, to int) {
			url := n.URL("/static/streaming-playlists/hls/" + r.UUID + "/" + r.UUID + "-master.m3u8")
			h.waitFor(r.Name, func() bool { status, _, _ := n.Get(t.Context(), url); return status == http.StatusOK })
			sums := slices.Compact(h.decodedSums(url)) // the broadcast's last frame may be repeated
			for k, sum := range sums {
				// A cut between keyframes can drop the B-frames before the last frame.
				if number, ok := numbers[sum]; !ok || number != numbers[sums[0]]+k && k < len(sums)-1 {
					t.Fatalf("node %d: frame %d of %d in %s is source frame %d (found: %v), want %d", i, k, len(sums), r.Name, number, ok, numbers[sums[0]]+k)
				}
			}
			return numbers[sums[0]], numbers[sums[len(sums)-1]] + 1
		}
		_, twoEnd := frames(replays[0])
		threeStart, threeEnd := frames(replays[1])
		t.Logf("node %d: two ends at %d, unrecorded %d-%d, three %d-%d of %d", i, twoEnd, secretStart, secretEnd, threeStart, threeEnd, end)
		if twoEnd > secretStart || threeStart < secretEnd {
			t.Error("a video has frames of the unrecorded talk")
		}
		// Two segments after the unrecorded talk are dropped, and a third if it has no keyframe.
		if threeStart > secretEnd+7*rate || threeEnd < end-rate {
			t.Error("frames of the last talk are missing or repeated")
		}
	}
}
