//go:build linux

package acceptance

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/mediacheck"
	"shoal/internal/testkit/node"
)

// site is a node and a logged-in account.
type site struct {
	*testing.T
	*node.Account
	node    *node.Node
	channel int64
}

// video holds the fields of a PeerTube API video that the tests read.
type video struct {
	ID        int64  `json:"id"`
	UUID      string `json:"uuid"`
	ShortUUID string `json:"shortUUID"`
	Name      string `json:"name"`
	IsLive    bool   `json:"isLive"`
	Duration  int    `json:"duration"`
	Viewers   int    `json:"viewers"`
	State     struct {
		ID int `json:"id"`
	} `json:"state"`
	Privacy struct {
		ID int `json:"id"`
	} `json:"privacy"`
	ThumbnailPath string `json:"thumbnailPath"`
	PreviewPath   string `json:"previewPath"`
	Channel       struct {
		Name    string `json:"name"`
		Avatars []struct {
			Path string `json:"path"`
		} `json:"avatars"`
	} `json:"channel"`
	StreamingPlaylists []struct {
		PlaylistURL  string `json:"playlistUrl"`
		HashesURL    string `json:"segmentsSha256Url"`
		Redundancies []struct {
			BaseURL string `json:"baseUrl"`
		} `json:"redundancies"`
		Files []videoFile `json:"files"`
	} `json:"streamingPlaylists"`
	WebVideos   []videoFile `json:"files"`
	TrackerURLs []string    `json:"trackerUrls"`
	Shoal       struct {
		LowLatencyURL string `json:"lowLatencyUrl"`
		DVRURL        string `json:"dvrUrl"`
		Unmade        string `json:"unmade"`
	} `json:"shoal"`
}

type videoFile struct {
	URL             string `json:"fileUrl"`
	Download        string `json:"fileDownloadUrl"`
	Torrent         string `json:"torrentUrl"`
	TorrentDownload string `json:"torrentDownloadUrl"`
	Size            int64  `json:"size"`
	Resolution      struct {
		ID int `json:"id"`
	} `json:"resolution"`
}

// PeerTube's video states.
const (
	published = 1
	waiting   = 4
	liveEnded = 5
)

// ingestEndpoint is the URL and key that an encoder publishes to.
type ingestEndpoint struct {
	URL string `json:"rtmpUrl"`
	Key string `json:"streamKey"`
}

func (w ingestEndpoint) address() string { return w.URL + "/" + w.Key }

// session is one broadcast of a stream, as PeerTube lists it.
type session struct {
	Start  time.Time  `json:"startDate"`
	End    *time.Time `json:"endDate"`
	Error  any        `json:"error"`
	Replay *struct {
		UUID string `json:"uuid"`
	} `json:"replayVideo"`
}

func newSite(t *testing.T, o node.Options) *site {
	t.Helper()
	n := node.Start(t, o)
	return logInAsRoot(t, n)
}

func logInAsRoot(t *testing.T, n *node.Node) *site {
	t.Helper()
	h := &site{T: t, node: n, Account: n.Root(waitContext(t))}
	var me struct {
		Channels []struct {
			ID int64 `json:"id"`
		} `json:"videoChannels"`
	}
	h.mustCall(http.MethodGet, "/api/v1/users/me", nil, &me)
	if len(me.Channels) == 0 {
		t.Fatal("root has no channel")
	}
	h.channel = me.Channels[0].ID
	return h
}

// mustCall makes an API call that must succeed.
func (h *site) mustCall(method, path string, body, reply any) {
	h.Helper()
	if err := h.Call(waitContext(h.T), method, path, body, reply); err != nil {
		h.Fatalf("%v\n%s", err, h.node.Log())
	}
}

// expectStatus makes an API call that must fail with the given status.
func (h *site) expectStatus(a *node.Account, want int, method, path string, body any) {
	h.Helper()
	var refusal *node.StatusError
	if err := a.Call(waitContext(h.T), method, path, body, nil); !errors.As(err, &refusal) || refusal.Status != want {
		h.Errorf("%s %s: %v; want status %d", method, path, err, want)
	}
}

// createLive creates a public stream. more adds or overrides request fields.
func (h *site) createLive(name string, more map[string]any) (video, ingestEndpoint) {
	h.Helper()
	body := map[string]any{"name": name, "channelId": h.channel, "privacy": 1, "permanentLive": false, "saveReplay": true}
	maps.Copy(body, more)
	var created struct {
		Video video `json:"video"`
	}
	h.mustCall(http.MethodPost, "/api/v1/videos/live", body, &created)
	v := h.video(created.Video.UUID)
	if v.State.ID != waiting || !v.IsLive || len(v.StreamingPlaylists) != 0 {
		h.Errorf("new stream = %+v, want it to be waiting", v)
	}
	return v, h.ingestOf(v.UUID)
}

func (h *site) ingestOf(uuid string) (w ingestEndpoint) {
	h.Helper()
	h.mustCall(http.MethodGet, "/api/v1/videos/live/"+uuid, nil, &w)
	return w
}

func (h *site) video(ref string) (v video) {
	h.Helper()
	h.mustCall(http.MethodGet, "/api/v1/videos/"+ref, nil, &v)
	return v
}

// replaySession returns the session that a replay was recorded from.
func (h *site) replaySession(uuid string) (s session) {
	h.Helper()
	h.mustCall(http.MethodGet, "/api/v1/videos/"+uuid+"/live-session", nil, &s)
	return s
}

func (h *site) sessions(uuid string) []session {
	h.Helper()
	var list struct {
		Data []session `json:"data"`
	}
	h.mustCall(http.MethodGet, "/api/v1/videos/live/"+uuid+"/sessions", nil, &list)
	return list.Data
}

// awaitVideo waits until a video satisfies a condition, and returns how long that took.
func (h *site) awaitVideo(uuid, what string, match func(video) bool) (video, time.Duration) {
	h.Helper()
	ctx, began := waitContext(h.T), time.Now()
	for {
		v := h.video(uuid)
		if match(v) {
			return v, time.Since(began)
		}
		select {
		case <-time.After(50 * time.Millisecond):
		case <-ctx.Done():
			h.Fatalf("timed out waiting for the video to be %s: %+v\n%s", what, v, h.node.Log())
		}
	}
}

func onAir(v video) bool {
	return v.IsLive && v.State.ID == published && len(v.StreamingPlaylists) > 0
}

func isReplay(v video) bool {
	return !v.IsLive && v.State.ID == published && len(v.StreamingPlaylists) > 0
}

// startEncoder publishes a clip with ffmpeg and waits until the stream is playable. If seconds is
// 0, the encoder runs until it is stopped.
func (h *site) startEncoder(v video, w ingestEndpoint, name string, seconds float64) *program {
	h.Helper()
	var length []string
	if seconds > 0 {
		length = []string{"-t", strconv.FormatFloat(seconds, 'f', -1, 64)}
	}
	p, err := startFFmpeg(h.T, name, w.address(), length...)
	assert.NoError(h, err)
	h.awaitVideo(v.UUID, "on the air", onAir)
	h.awaitPlayable(v.UUID)
	return p
}

// awaitPlayable waits until a stream's media playlist is served.
func (h *site) awaitPlayable(uuid string) {
	h.Helper()
	ctx := waitContext(h.T)
	for {
		status, _, err := h.node.Get(ctx, h.node.URL("/static/streaming-playlists/hls/"+uuid+"/main.m3u8"))
		if err == nil && status == http.StatusOK {
			return
		}
		select {
		case <-time.After(50 * time.Millisecond):
		case <-ctx.Done():
			h.Fatalf("%s is not playable: status %d, %v\n%s", uuid, status, err, h.node.Log())
		}
	}
}

// awaitEncoderExit waits for an encoder to exit successfully.
func (h *site) awaitEncoderExit(p *program) {
	h.Helper()
	select {
	case <-p.ended:
		if p.err != nil {
			h.Errorf("the encoder ended with %v: %s", p.err, p.output())
		}
	case <-time.After(2 * waitTimeout):
		h.Fatalf("the encoder did not exit: %s", p.output())
	}
}

// stopEncoder ends an encoder cleanly.
func (h *site) stopEncoder(p *program) {
	h.Helper()
	select {
	case <-p.ended:
		h.Errorf("the encoder ended early with %v: %s", p.err, p.output())
	default:
		if err := p.stop(syscall.SIGINT); err != nil {
			h.Error(err)
		}
	}
}

// awaitSegments waits until a running public stream lists n segments after its last discontinuity.
func (h *site) awaitSegments(uuid string, n int) {
	h.Helper()
	h.waitFor(fmt.Sprintf("%d segments are complete", n), func() bool {
		_, body, _ := h.node.Get(h.Context(), h.node.URL("/static/streaming-playlists/hls/"+uuid+"/main.m3u8"))
		runs := strings.Split(string(body), "#EXT-X-DISCONTINUITY\n")
		last := runs[len(runs)-1]
		return strings.Count(last, "#EXTINF") >= n && !strings.Contains(last, "#EXT-X-ENDLIST")
	})
}

// sleep lets real time pass, for tests of what happens meanwhile.
func (h *site) sleep(d time.Duration) {
	select {
	case <-time.After(d):
	case <-h.Context().Done():
	}
}

var extinf = regexp.MustCompile(`#EXTINF:([0-9.]+)`)

var recordedFile = regexp.MustCompile(`(?m)^[^#\n]+-fragmented\.mp4`)

// replay describes a replay's playlists and download.
type replay struct {
	listed time.Duration // duration according to the playlist
	breaks int           // between recorded files, with or without a discontinuity
	master string
	file   string // URL of the MP4
	size   int64
}

// replay fetches a replay's playlists and validates them with third-party parsers.
func (h *site) replay(v video) replay {
	h.Helper()
	ctx := waitContext(h.T)
	r := replay{master: v.StreamingPlaylists[0].PlaylistURL}
	master := h.mustGet(ctx, r.master)
	base, err := url.Parse(r.master)
	assert.NoError(h, err)
	var lists []mediacheck.Playlist
	lists = append(lists, mediacheck.Playlist{Name: "master", Text: string(master)})
	first := true
	for line := range strings.Lines(string(master)) {
		line = strings.TrimSpace(line)
		if line == "" || strings.HasPrefix(line, "#") {
			continue
		}
		at, err := base.Parse(line)
		assert.NoError(h, err)
		text := string(h.mustGet(ctx, at.String()))
		lists = append(lists, mediacheck.Playlist{Name: line, Text: text})
		if !first {
			continue
		}
		first = false
		for _, m := range extinf.FindAllStringSubmatch(text, -1) {
			s, err := strconv.ParseFloat(m[1], 64)
			assert.NoError(h, err)
			r.listed += time.Duration(s * float64(time.Second))
		}
		r.breaks = len(slices.Compact(recordedFile.FindAllString(text, -1))) - 1
		if !strings.Contains(text, "#EXT-X-ENDLIST") || !strings.Contains(text, "#EXT-X-PLAYLIST-TYPE:VOD") {
			h.Errorf("not a complete VOD playlist:\n%s", text)
		}
	}
	results, err := mediacheck.Parse(ctx, lists, nil)
	assert.NoError(h, err)
	for i := range lists {
		for parser, got := range map[string]mediacheck.PlaylistResult{"hls-parser": results.HLSParser[i], "m3u8-parser": results.M3U8Parser[i]} {
			if len(got.Errors) > 0 {
				h.Errorf("%s rejects %s: %v\n%s", parser, lists[i].Name, got.Errors, lists[i].Text)
			}
		}
	}
	if files := v.StreamingPlaylists[0].Files; len(files) > 0 {
		r.file, r.size = files[0].Download, files[0].Size
	}
	return r
}

func (h *site) mustGet(ctx context.Context, url string) []byte {
	h.Helper()
	status, body, err := h.node.Get(ctx, url)
	if err != nil || status != http.StatusOK {
		h.Fatalf("%s: status %d, %v: %s\n%s", url, status, err, bytes.TrimSpace(body[:min(len(body), 300)]), h.node.Log())
	}
	return body
}

// checkDuration checks a replay's duration according to its playlist, the API and ffprobe, and that
// it decodes.
func (h *site) checkDuration(v video, r replay, want, tolerance time.Duration) {
	h.Helper()
	off := func(got time.Duration) bool { return got < want-tolerance || got > want+tolerance }
	if off(r.listed) {
		h.Errorf("the playlist lists %v of %v", r.listed, want)
	}
	if got := time.Duration(v.Duration) * time.Second; got < want-tolerance-time.Second/2 || got > want+tolerance+time.Second/2 {
		h.Errorf("API duration = %v, want %v", got, want)
	}
	for what, at := range map[string]string{"playlist": r.master, "download": r.file} {
		if at == "" {
			h.Errorf("there is no %s", what)
			continue
		}
		ctx := waitContext(h.T)
		got, warnings, err := mediacheck.Duration(ctx, at)
		if err != nil || warnings != "" {
			h.Errorf("ffprobe on the %s: %v %s", what, err, warnings)
		}
		if off(got) {
			h.Errorf("ffprobe duration of the %s = %v, want %v", what, got, want)
		}
	}
	d, warnings, err := mediacheck.Decode(waitContext(h.T), r.file, want.Seconds()+10)
	if err != nil || warnings != "" {
		h.Errorf("decode the download: %v %s", err, warnings)
	}
	h.Logf("sent %v; the playlist lists %v in %d runs; decoded %d video and %d audio frames", want, r.listed, r.breaks+1, d.Video, d.Audio)
}

// parseDownload parses a replay's download with mp4box.
func (h *site) parseDownload(r replay) mediacheck.MP4Result {
	h.Helper()
	ctx := waitContext(h.T)
	body := h.mustGet(ctx, r.file)
	if int64(len(body)) != r.size {
		h.Errorf("the download has %d bytes, %d were announced", len(body), r.size)
	}
	at := bytes.Index(body, []byte("moof"))
	if at < 4 {
		h.Fatal("the download has no moof")
	}
	results, err := mediacheck.Parse(ctx, nil, []mediacheck.FragmentedMP4{{Name: "download", Init: body[:at-4], Media: body[at-4:]}})
	assert.NoError(h, err)
	f := results.MP4Box[0]
	// Between runs, both tracks continue from the end of the longer one, so the other has a gap of
	// less than a frame.
	f.Errors = slices.DeleteFunc(f.Errors, func(s string) bool {
		return r.breaks > 0 && strings.Contains(s, "a fragment begins at")
	})
	if len(f.Errors) > 0 {
		h.Errorf("mp4box rejects the download: %v", f.Errors)
	}
	return f
}

func (v video) String() string { return fmt.Sprintf("%s (%s)", v.Name, v.UUID) }
