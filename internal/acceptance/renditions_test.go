//go:build linux

package acceptance

import (
	"cmp"
	"encoding/json"
	"io"
	"iter"
	"net/http"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"shoal/internal/simulate/encoder"
	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/mediacheck"
	"shoal/internal/testkit/node"
	"shoal/internal/testkit/testenv"
)

func init() {
	recipes["ladder 90"] = recipe{length: "4", rate: "25", gop: 50, size: "160x90", video: "-b:v 40k -maxrate 40k -bufsize 40k"}
	recipes["ladder 144"] = recipe{length: "4", rate: "25", gop: 50, size: "256x144", video: "-b:v 150k -maxrate 150k -bufsize 150k"}
}

// withTrack adds the H.264 video of extra to src as an Enhanced RTMP track, lag later.
func withTrack(src, extra iter.Seq[encoder.Packet], id byte, lag time.Duration) iter.Seq[encoder.Packet] {
	const exHeader, multitrack = 0x80, 6
	return func(yield func(encoder.Packet) bool) {
		next, stop := iter.Pull(extra)
		defer stop()
		e, more := next()
		for p := range src {
			// The first video tag decides which track is the main one.
			for ; more && p.IsFrame() && e.Due+lag <= p.Due; e, more = next() {
				if e.Type != encoder.Video {
					continue
				}
				body := e.Data[2:] // with the composition time
				if e.IsHeader() {
					body = e.Data[5:]
				}
				e.Data = slices.Concat([]byte{exHeader | e.Data[0]&0x70 | multitrack, e.Data[1], 'a', 'v', 'c', '1', id}, body)
				if e.Due = p.Due; !yield(e) {
					return
				}
			}
			if !yield(p) {
				return
			}
		}
	}
}

var resolutionAttribute = regexp.MustCompile(`RESOLUTION=\d+x(\d+)`)

// heights lists the heights in a multivariant playlist.
func (h *site) heights(url string) string {
	_, body, _ := h.node.Get(waitContext(h.T), url)
	var all []string
	for _, m := range resolutionAttribute.FindAllSubmatch(body, -1) {
		all = append(all, string(m[1]))
	}
	return strings.Join(all, " ")
}

// TestRenditions sends 20 s with a complete 90p track, and a 144p track that lags and has a hole.
func TestRenditions(t *testing.T) {
	parallel(t, 5*time.Second)
	cert, key, client := certificate(t)
	h := newInstance(t, cert, key, client)
	v, w := h.createLive("Ladder", map[string]any{"saveReplay": true})
	// A replay lists only renditions that cover half of it. At this speed, the recorder can miss some of
	// what precedes the hole, so half of it follows the hole.
	broken := encoder.Apply(clip(t, "ladder 144").Loop(), encoder.Drop(encoder.Video, encoder.Interval{From: 4 * time.Second, To: 10 * time.Second}))
	source := withTrack(clip(t, "25 closed B").Loop(), clip(t, "ladder 90").Loop(), 1, 0)
	source = encoder.Apply(withTrack(source, broken, 2, time.Second), encoder.Until(20*time.Second))
	recording, checked := make(chan struct{}), make(chan struct{})
	stop := runPublisher(t, &encoder.Publisher{URL: w.address(), Source: func(yield func(encoder.Packet) bool) {
		for p := range source {
			if p.Due > 5*time.Second { // the hole must not replace 144p before the recorder has seen it
				select {
				case <-recording:
				case <-t.Context().Done():
				}
			}
			if p.Due = 0; !yield(p) {
				return
			}
		}
		select {
		case <-checked:
		case <-t.Context().Done():
		}
	}})

	h.waitFor("144p is being recorded", func() bool {
		files, _ := filepath.Glob(filepath.Join(h.node.Data, "recordings", "*", "144p-*"))
		return len(files) > 0
	})
	close(recording)

	dir := h.node.URL("/static/streaming-playlists/hls/" + v.UUID + "/")
	h.waitFor("all renditions are live", func() bool {
		_, body, _ := h.node.Get(waitContext(t), dir+"144p.m3u8")
		return strings.Contains(string(body), "-10.0.mp4")
	})
	for file, want := range map[string]string{"master.m3u8": "180 144 90", "classic.m3u8": "180 144 90", "dvr.m3u8": "180 90"} {
		if got := h.heights(dir + file); got != want {
			t.Errorf("%s has heights %q, want %q", file, got, want)
		}
	}
	if main := string(h.mustGet(waitContext(t), dir+"main.m3u8")); strings.Contains(main, "#EXT-X-DISCONTINUITY\n") {
		t.Errorf("the main rendition has a discontinuity:\n%s", main)
	}
	close(checked)
	stop()

	v, _ = h.awaitVideo(v.UUID, "a replay", isReplay)
	r := h.replay(v)
	if got := h.heights(r.master); got != "180 144 90" {
		t.Errorf("the replay has heights %q", got)
	}
	lengths := func(rendition string) (extinfs []string, text string) {
		text = string(h.mustGet(waitContext(t), dir+v.UUID+"-"+rendition+".m3u8"))
		return extinf.FindAllString(text, -1), text
	}
	want, _ := lengths("main")
	if got, text := lengths("144p"); !slices.Equal(got, want) || !strings.Contains(text, "-main-") || strings.Contains(text, "DISCONTINUITY\n") {
		t.Errorf("the hole in 144p is not filled from the main rendition:\n%s", text)
	}

	files := v.StreamingPlaylists[0].Files
	if len(files) != 2 || files[1].Resolution.ID != 90 {
		t.Fatalf("files are %+v, want 180p and 90p", files)
	}
	if got := len(h.mustGet(waitContext(t), files[1].Download)); int64(got) != files[1].Size || files[1].Size >= files[0].Size {
		t.Errorf("the 90p download has %d bytes; files are %+v", got, files)
	}
	if d, warnings, err := mediacheck.Decode(waitContext(t), files[1].Download, 30); err != nil || warnings != "" || d.Video < 495 {
		t.Errorf("the 90p download decodes to %d frames, want 500: %v %s", d.Video, err, warnings)
	}
	if got, want := h.announcedFiles(v.UUID), []string{"180", "90", "0"}; !slices.Equal(got, want) {
		t.Errorf("ActivityPub has files of heights %v, want %v", got, want)
	}
}

// announcedFiles returns the heights in the names of the files that a video's ActivityPub object
// lists, and checks that they can be loaded.
func (h *site) announcedFiles(uuid string) (heights []string) {
	res, err := h.Send(waitContext(h.T), http.MethodGet, "/videos/watch/"+uuid, http.Header{"Accept": {activityJSON}}, nil, 0)
	assert.NoError(h.T, err)
	defer res.Body.Close()
	body, err := io.ReadAll(res.Body)
	assert.NoError(h.T, err)
	var object struct {
		URL []struct {
			Tag []struct{ MediaType, Href string }
		}
	}
	assert.NoError(h.T, json.Unmarshal(body, &object))
	for _, link := range object.URL {
		for _, tag := range link.Tag {
			if tag.MediaType == "video/mp4" {
				h.mustGet(waitContext(h.T), tag.Href)
				heights = append(heights, strings.TrimSuffix(strings.TrimPrefix(path.Base(tag.Href), uuid+"-"), "-fragmented.mp4"))
			}
		}
	}
	return heights
}

// TestMultitrackEncoder runs the manual's command, with small frames and B-frames in one track only.
func TestMultitrackEncoder(t *testing.T) {
	testenv.SoakOnly(t)
	ffmpeg := testenv.Program(t, cmp.Or(os.Getenv("TEST_FFMPEG"), testenv.Path("build/tools/ffmpeg-current/bin/ffmpeg")))
	h := newSite(t, node.Options{})
	v, w := h.createLive("Multitrack", map[string]any{"saveReplay": true})
	encoder, err := startProcess(t, nil, ffmpeg, strings.Fields("-v error -re -f lavfi -i testsrc2=s=320x180:r=30:d=12[out0];sine=d=12[out1] -map 0:v -map 0:v -map 0:a"+
		" -c:v libx264 -preset veryfast -threads 1 -pix_fmt yuv420p -force_key_frames expr:gte(t,n_forced*2) -sc_threshold 0"+
		" -filter:v:0 scale=-2:180 -b:v:0 300k -filter:v:1 scale=-2:90,fps=15 -b:v:1 60k -bf:v:1 0 -c:a aac -f flv "+w.address())...)
	assert.NoError(t, err)
	h.waitFor("both qualities are live", func() bool {
		return h.heights(h.node.URL("/static/streaming-playlists/hls/"+v.UUID+"/master.m3u8")) == "180 90"
	})
	h.awaitEncoderExit(encoder)
	v, _ = h.awaitVideo(v.UUID, "a replay", isReplay)
	files := v.StreamingPlaylists[0].Files
	if len(files) != 2 {
		t.Fatalf("files are %+v, want two", files)
	}
	for i, want := range []int{360, 180} {
		if d, warnings, err := mediacheck.Decode(waitContext(t), files[i].Download, 20); err != nil || warnings != "" || d.Video != want {
			t.Errorf("%dp decodes to %d frames, want %d: %v %s", files[i].Resolution.ID, d.Video, want, err, warnings)
		}
	}
}
