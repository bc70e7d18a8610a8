//go:build linux

//shoal:test playback

package acceptance

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/google/uuid"

	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/browser"
	"shoal/internal/testkit/tube"
)

// TestPlaysPeerTubeMedia plays remote media in PeerTube's formats in Chromium. The media is on a
// third host, as with object storage.
func TestPlaysPeerTubeMedia(t *testing.T) {
	parallelHeavy(t, 15*time.Second)
	s, dir := newPeerTubePair(t), t.TempDir()
	s.followRemote()
	bucket := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Access-Control-Allow-Origin", "*")
		w.Header().Set("Cache-Control", "no-store")
		http.FileServer(http.Dir(dir)).ServeHTTP(w, r)
	}))
	t.Cleanup(bucket.Close)
	whole := filepath.Join(dir, "whole.mp4")
	assert.NoError(t, os.WriteFile(whole, encodeSample(t, "whole.mp4", x264+"-t 8 -g 25 -c:a aac"), 0o600))
	// writeSplitHLS writes HLS with a separate audio rendition.
	writeSplitHLS := func(name, in, out string) tube.Link {
		args := strings.Fields(fmt.Sprintf("-v error %s -i %s -map 0:a -map 0:v -c copy -f hls -hls_time 1 %s -master_pl_name %s.m3u8", in, whole, out, name))
		_, err := startProcess(t, nil, "ffmpeg", append(args, "-var_stream_map", "a:0,agroup:sound,default:yes v:0,agroup:sound", filepath.Join(dir, name+"-%v.m3u8"))...)
		assert.NoError(t, err)
		s.waitFor("there is a playlist", func() bool { _, err := os.Stat(filepath.Join(dir, name+".m3u8")); return err == nil })
		return tube.Playlist(bucket.URL + "/" + name + ".m3u8")
	}
	announce := func(v *tube.Video, links ...tube.Link) {
		v.URL = append(v.URL[:1], links...)
		update, err := s.remote.Update(s.remote.Account.ID, v, time.Now())
		assert.NoError(t, err)
		s.postActivity(s.remote.Account.ID, update, http.StatusNoContent)
		s.awaitRemoteVideo(v.UUID, "the video has arrived", func(video) bool { return true })
	}
	p := browser.Shared(t).Open(t, smallWindow)
	const (
		player       = `document.querySelector("#player video")`
		seenAndHeard = player + `.getVideoPlaybackQuality().totalVideoFrames > 50 && ` + player + `.webkitAudioDecodedByteCount > 0`
	)

	t.Log("a transcoded stream that starts while its page is open")
	id, live := uuid.NewString(), writeSplitHLS("live", "-re -stream_loop -1", "-hls_list_size 15")
	announce(s.remote.Live(id, "A live", ""))
	p.Goto(s.node.URL("/w/" + id))
	p.Wait(waitTimeout, `document.querySelector("#badge.waiting")`)
	announce(s.remote.Live(id, "A live", "/on-the-air"), live)
	p.Wait(waitTimeout, seenAndHeard)

	t.Log("a video in fragmented MP4, with captions")
	v := s.remote.PublishVideo("A film")
	s.remote.Caption(v, "fr", "Bonjour")
	announce(v, writeSplitHLS("film", "", "-hls_playlist_type vod -hls_segment_type fmp4 -hls_flags single_file"))
	p.Goto(s.node.URL("/w/" + v.UUID))
	p.Wait(waitTimeout, `document.querySelector("#captions-choice option[value=fr]")`)
	p.Do(`(() => { const c = document.querySelector("#captions-choice"); c.value = "fr"; c.dispatchEvent(new Event("change")); })()`)
	p.Wait(waitTimeout, seenAndHeard+` && `+player+`.textTracks[0].activeCues[0].text === "Bonjour"`)
	keepScreenshot(t, "remote-captions.png", p)

	t.Log("an untranscoded video, as PeerTube 8 may announce it")
	v = s.remote.PublishVideo("A file")
	v.AttributedTo, v.Icon[0].MediaType = v.AttributedTo[:1], "image/webp"
	announce(v, tube.File(bucket.URL+"/huge.mp4", 2160), tube.File(bucket.URL+"/whole.mp4", 720), tube.File(bucket.URL+"/sound.mp4", 0))
	p.Goto(s.node.URL("/videos/embed/" + v.UUID + "?autoplay=1&start=2"))
	p.Wait(waitTimeout, seenAndHeard+` && `+player+`.played.start(`+player+`.played.length - 1) >= 2`)
}
