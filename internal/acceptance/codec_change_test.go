//go:build linux

package acceptance

import (
	"encoding/json"
	"fmt"
	"math"
	"net/http"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"shoal/internal/simulate/encoder"
	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/browser"
	"shoal/internal/testkit/node"
)

// publishClips sends each clip over a new connection, without pacing, and then ends the broadcast.
func (h *site) publishClips(name string, clips ...*encoder.Clip) video {
	h.Helper()
	v, in := h.createLive(name, map[string]any{"absenceTimeout": 600})
	h.sendClips(v, in, clips...)
	h.mustCall(http.MethodPost, "/api/v1/shoal/studio/"+v.UUID+"/end", nil, nil)
	v, _ = h.awaitVideo(v.UUID, "a replay", isReplay)
	return v
}

// sendClips is like publishClips for an existing stream, whose broadcast it leaves open.
func (h *site) sendClips(v video, in ingestEndpoint, clips ...*encoder.Clip) {
	h.Helper()
	for _, clip := range clips {
		packets := func(yield func(encoder.Packet) bool) {
			for p := range clip.Once() {
				if p.Due = 0; !yield(p) {
					return
				}
			}
		}
		assert.NoError(h.T, (&encoder.Publisher{URL: in.address(), Source: packets}).Run(waitContext(h.T)))
		h.awaitStudio(v.UUID, "interrupted", "")
	}
}

// awaitVideoNamed returns the public video with a name.
func (h *site) awaitVideoNamed(name string) (found video) {
	h.Helper()
	h.waitFor(name+" is listed", func() bool {
		var list struct{ Data []video }
		h.mustCall(http.MethodGet, "/api/v1/videos?count=100", nil, &list)
		for _, v := range list.Data {
			if v.Name == name {
				found = h.video(v.UUID)
			}
		}
		return found.UUID != ""
	})
	return found
}

// checkAudioLasts decodes a replay's playlist and download with ffmpeg.
func (h *site) checkAudioLasts(v video, seconds float64) {
	h.Helper()
	for _, url := range []string{v.StreamingPlaylists[0].PlaylistURL, v.StreamingPlaylists[0].Files[0].Download} {
		samples := h.mediaTool("ffmpeg", "-i "+url+" -ac 1 -ar 8000 -f s8", "-")
		if got := float64(len(samples)) / 8000; math.Abs(got-seconds) > 0.5 {
			h.Errorf("%s: %s has %.2f s of audio, want %v", v.Name, url, got, seconds)
		}
	}
}

// playToEnd plays the page's video, which must last at least the given time.
func playToEnd(t *testing.T, p *browser.Page, url string, seconds float64) {
	t.Helper()
	defer func() {
		if t.Failed() {
			t.Log(url, browser.Eval[string](p, `(v => String([v.currentTime, v.duration, v.readyState, v.paused, v.error?.message]))(document.querySelector('video'))`))
		}
	}()
	p.Goto(url)
	p.Wait(waitTimeout, fmt.Sprintf(`(v => { if (v) v.playbackRate = 4; return v?.ended && !v.error && v.currentTime > %v })(document.querySelector('video'))`, seconds-0.5))
}

func TestCodecChange(t *testing.T) {
	parallelHeavy(t, 15*time.Second)
	h := newSite(t, node.Options{})
	h264, av1, h265 := h.tinyClip(""), enhancedClip(t, "av1-mp3"), enhancedClip(t, "h265-opus") // 2, 4 and 4 s
	aac, mp3, opus := h264.Only(encoder.Audio), av1.Only(encoder.Audio), h265.Only(encoder.Audio)
	radio := h.publishClips("Radio", aac, mp3, opus, mp3)
	h.publishClips("Video", h264, av1, h264, h265, h264)
	lateAudio := h.publishClips("Late audio", h264.Only(encoder.Video), h264)

	p := browser.Shared(t).Open(t, smallWindow)
	for _, want := range []struct {
		name    string
		seconds float64
	}{{"Radio (AAC)", 2}, {"Radio (Opus)", 4}, {"Radio", 8}, {"Video (AV1, MP3)", 4}, {"Video (H.265, Opus)", 4}, {"Video", 6}} {
		v := h.awaitVideoNamed(want.name)
		h.checkAudioLasts(v, want.seconds)
		out := h.mediaTool("ffprobe", "-show_entries format=start_time -of csv=p=0", v.StreamingPlaylists[0].PlaylistURL)
		if start, err := strconv.ParseFloat(strings.TrimSpace(string(out)), 64); err != nil || start > 1.5 {
			h.Errorf("the playlist of %s starts at %s s", v.Name, out)
		}
		if !strings.Contains(want.name, " (") { // these two have gaps where the others were
			playToEnd(t, p, h.node.URL("/w/"+v.UUID), want.seconds)
		}
	}
	playToEnd(t, p, h.node.URL("/w/"+lateAudio.UUID), 4)
	p.Goto("about:blank")

	// Undoing a trim does not bring the other formats back.
	var trim struct{ End float64 }
	for _, end := range []int{5000, 0} {
		h.mustCall(http.MethodPut, "/api/v1/shoal/videos/"+radio.UUID+"/trim", map[string]any{"start": 0, "end": end}, &trim)
	}
	if v := h.video(radio.UUID); math.Abs(trim.End-8000) > 500 || v.Duration != 8 {
		t.Errorf("the original lasts %v ms, and the video %d s; want 8 s", trim.End, v.Duration)
	}
}

// codecChangeFixture is a data directory of the last release that left several codecs in a replay.
var codecChangeFixture = filepath.Join(secondRelease.revision, "codecs")

type codecChangeManifest struct {
	Replay string // UUID
}

// TestCompatGenerateCodecChange writes codecChangeFixture:
//
//	go test ./internal/acceptance -run TestCompatGenerateCodecChange -fixture 9f09750f
func TestCompatGenerateCodecChange(t *testing.T) {
	if fixtureRelease(t) != secondRelease {
		t.Skip("only the second release has this fixture")
	}
	data := t.TempDir()
	h := newSite(t, node.Options{Binary: secondRelease.quickBinary(t), Data: data, Args: []string{"--cluster.name", "fixture"}})
	aac, mp3 := h.tinyClip("").Only(encoder.Audio), enhancedClip(t, "av1-mp3").Only(encoder.Audio)
	v := h.publishClips("Show", mp3, aac, mp3, aac, mp3)
	h.mustCall(http.MethodPut, "/api/v1/shoal/videos/"+v.UUID+"/trim", map[string]any{"start": 5500, "end": 15000}, nil) // 6 to 14 s
	h.node.Stop()

	manifest, err := json.Marshal(codecChangeManifest{Replay: v.UUID})
	assert.NoError(t, err)
	saveFixture(t, codecChangeFixture, data, append(manifest, '\n'))
}

// TestCodecChangeInOldReplay upgrades a node with a replay that was recorded and trimmed before.
func TestCodecChangeInOldReplay(t *testing.T) {
	parallel(t, 5*time.Second)
	var manifest codecChangeManifest
	data := unpackFiles(t, codecChangeFixture, &manifest)
	h := newSite(t, node.Options{Data: data, Args: []string{"--cluster.name", "fixture"}})
	path := "/api/v1/shoal/videos/" + manifest.Replay + "/trim"
	var own struct{ Data []video }
	h.waitFor("the replay is split", func() bool {
		h.mustCall(http.MethodGet, "/api/v1/users/me/videos", nil, &own)
		return len(own.Data) == 2
	})
	const private = 3
	part := own.Data[slices.IndexFunc(own.Data, func(o video) bool { return o.UUID != manifest.Replay })]
	if part.Name != "Show (AAC)" || part.Privacy.ID != private || part.Duration != 2 {
		t.Errorf("the part must be trimmed too, and private because it may be the fallback; got %+v", part)
	}
	var trim struct{ Start, End float64 }
	if h.mustCall(http.MethodGet, path, nil, &trim); math.Abs(trim.Start-4000) > 500 || math.Abs(trim.End-10000) > 500 {
		t.Errorf("the trim is %+v, want 4 to 10 s of the MP3", trim)
	}
	h.checkAudioLasts(h.video(manifest.Replay), 6)
}
