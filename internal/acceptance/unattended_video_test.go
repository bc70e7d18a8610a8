//go:build linux

package acceptance

import (
	"bytes"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"testing"

	"shoal/internal/simulate/encoder"
	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/node"
	"shoal/internal/testkit/testenv"
)

// solidClip returns FLV with two seconds of one gray level, and a tone.
func solidClip(t *testing.T, gray int) []byte {
	return encodeFile(t, "gray.flv", nil, fmt.Sprintf("-f lavfi -i color=0x%02x%02[1]x%02[1]x:size=160x90:rate=10 -f lavfi -i sine=sample_rate=48000"+
		" -t 2 -g 10 -preset ultrafast -pix_fmt yuv420p -c:v libx264 -c:a aac", gray))
}

// solidPlaylist uploads a clip for each gray level, and returns the UUID of a public playlist of them.
func (h *site) solidPlaylist(name string, grays ...int) string {
	h.Helper()
	var created struct{ VideoPlaylist struct{ UUID string } }
	h.mustCall(http.MethodPost, "/api/v1/video-playlists", map[string]any{"displayName": name, "privacy": 1, "videoChannelId": h.channel}, &created)
	for _, gray := range grays {
		file := solidClip(h.T, gray)
		_, reply := h.uploadRange(h.beginUpload("Gray "+strconv.Itoa(gray), len(file)), file, 0, len(file))
		v := h.awaitProcessed(h.createdVideo(reply).UUID, published)
		h.mustCall(http.MethodPost, "/api/v1/video-playlists/"+created.VideoPlaylist.UUID+"/videos", map[string]any{"videoId": v.UUID}, nil)
	}
	return created.VideoPlaylist.UUID
}

// TestFallbackPlaylist interrupts a video stream, and finds the playlist's videos in order in its replay.
func TestFallbackPlaylist(t *testing.T) {
	testenv.SoakOnly(t)
	h := newSite(t, node.Options{})
	v, in := h.createLive("Television", map[string]any{"permanentLive": true})
	h.mustCall(http.MethodPut, "/api/v1/shoal/lives/"+v.UUID+"/fallback", map[string]any{"playlist": h.solidPlaylist("Night", 100, 200)}, nil)
	source, err := encoder.LoadFLV(bytes.NewReader(solidClip(t, 0)))
	assert.NoError(t, err)
	record := func(protocol string, seconds float64) {
		h.awaitSource(v.UUID, protocol)
		seconds += h.studioOf(v.UUID).Recording.Seconds
		h.waitFor("the recording grows", func() bool { return h.studioOf(v.UUID).Recording.Seconds >= seconds })
	}
	stop := transmit(t, in.address(), source, 1)
	record("rtmp", 2)
	stop()
	record("fallback", 8)
	transmit(t, in.address(), source, 1)
	record("rtmp", 4)
	h.mustCall(http.MethodPost, "/api/v1/shoal/studio/"+v.UUID+"/end", nil, nil)

	sessions := h.sessions(v.UUID)
	if len(sessions) != 1 || sessions[0].Replay == nil {
		t.Fatalf("want one broadcast with a replay, got %+v", sessions)
	}
	replay := h.mustGet(waitContext(t), h.video(sessions[0].Replay.UUID).StreamingPlaylists[0].Files[0].URL)
	levels := encodeFile(t, "levels.raw", replay, "-xerror -i FROM -an -vf scale=1:1 -pix_fmt gray -f rawvideo")
	for i, level := range levels {
		levels[i] = (level + 50) / 100
	}
	if levels = slices.Compact(levels); !bytes.HasPrefix(levels, []byte{0, 1, 2, 1}) || levels[len(levels)-1] != 0 {
		t.Errorf("the replay shows clips %v; want the source (0), the playlist in a loop (1, 2, 1) and the source", levels)
	}
}
