//go:build linux

//shoal:test playback

package acceptance

import (
	"bytes"
	"context"
	"fmt"
	"math"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"shoal/internal/media/mpegaudio"
	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/browser"
	"shoal/internal/testkit/testenv"
)

// scheduleShow adds the show "Jazz" to the schedule of startStation, for the hours around now.
func (h *site) scheduleShow(api string) {
	var schedule struct{ Value map[string]any }
	h.mustCall(http.MethodGet, api+"/schedule", nil, &schedule)
	now := time.Now().UTC()
	schedule.Value["timeZone"] = "UTC"
	schedule.Value["slots"] = append(schedule.Value["slots"].([]any), map[string]any{
		"name": "Jazz", "show": true, "days": []int{1, 2, 3, 4, 5, 6, 7},
		"start": now.Add(-time.Hour).Format("15:04"), "end": now.Add(time.Hour).Format("15:04"),
	})
	h.mustCall(http.MethodPut, api+"/schedule", schedule.Value, nil)
}

// onlyEpisode waits for the podcast to list the show "Jazz", and returns its audio.
func (h *site) onlyEpisode() []byte {
	var items []string
	h.waitFor("the episode is published", func() bool {
		feed := h.mustGet(waitContext(h.T), h.node.URL(fmt.Sprint("/feeds/podcast/videos.xml?videoChannelId=", h.channel)))
		items = strings.Split(string(feed), "<title>Jazz - ")[1:]
		return len(items) > 0
	})
	if len(items) > 1 {
		h.Errorf("the show has %d episodes", len(items))
	}
	_, url, _ := strings.Cut(items[0], `<enclosure url="`)
	url, _, _ = strings.Cut(url, `"`)
	return h.mustGet(waitContext(h.T), url)
}

// TestPresenterLink has Chromium take over from the music, stall, return and lose its link, while
// ffmpeg listens to the stream URL.
func TestPresenterLink(t *testing.T) {
	parallel(t, time.Minute)
	const voice = 1000 // Hz
	h := newSite(t, radioOptions("--webrtc", "127.0.0.1:0"))
	api := h.startStation()
	uuid := filepath.Base(api)
	h.scheduleShow(api)
	var anna struct{ ID, Password string }
	h.mustCall(http.MethodPost, api+"/presenters", map[string]any{"name": "Anna"}, &anna)
	h.expectStatus(h.Account, http.StatusNotFound, http.MethodPost, "/api/v1/shoal/presenter", map[string]any{"key": h.ingestOf(uuid).Key})

	file := filepath.Join(t.TempDir(), "heard.mp3")
	listener := runProgram(t, "ffmpeg", "-v error -i "+h.node.URL("/listen/harbor")+" -c copy -flush_packets 1 -id3v2_version 0 -write_xing 0", file)
	runProgram(t, "ffmpeg", "-v error -i "+h.node.URL("/static/streaming-playlists/hls/"+uuid+"/classic.m3u8")+" -c copy -f null -")
	heard := func() []byte {
		data, _ := os.ReadFile(file) // it may not exist yet
		return data
	}
	listenFor := func(d time.Duration) {
		end := audioLength(heard()) + d
		h.waitFor("the listener receives audio", func() bool { return audioLength(heard()) >= end })
	}
	listenFor(time.Second)

	b := browser.Start(t, microphoneFlags(t, fmt.Sprintf("0.3*sin(2*PI*%d*t)", voice), 10)...)
	p := adminTab{b.Open(t, laptopWindow), t}
	p.Goto(h.node.URL("/present#" + anna.Password))
	awaitVisibleText(p.Page, "#status", "Off air")
	awaitVisibleText(p.Page, "#name", "Anna · Listeners: 2")
	awaitVisibleText(p.Page, "#show", "Jazz")
	p.Do(`window.RTCPeerConnection = class extends RTCPeerConnection { constructor(o) { super(o); window.connection = this; } }`)
	p.Click("#browser-music")
	p.Click("#toggle")
	awaitVisibleText(p.Page, "#status", "can hear you")
	listenFor(5 * time.Second)
	p.checkLayout("presenter")

	// The server drops a presenter who sends nothing, and the page connects again.
	p.Do(`(window.stalled = connection).getSenders()[0].replaceTrack(null)`)
	p.Wait(waitTimeout, `connection !== stalled && connection.connectionState === "connected"`)
	awaitVisibleText(p.Page, "#status", "can hear you")
	listenFor(5 * time.Second)

	h.mustCall(http.MethodDelete, api+"/presenters/"+anna.ID, nil, nil)
	awaitVisibleText(p.Page, "#problem", "no longer valid")
	listenFor(3 * time.Second)
	_ = listener.stop(syscall.SIGKILL)
	tones := decodeTones(t, heard())
	silence, _ := measureTones(encodeFile(t, "heard.s8", heard(), "-i FROM -ac 1 -ar 8000 -f s8"))
	t.Logf("ffmpeg heard %v Hz; longest silence %v", tones, silence)
	if slices.Index(tones, voice) < 1 || tones[len(tones)-1] == voice {
		t.Errorf("want the presenter between music:\n%s", listener.output())
	}

	h.mustCall(http.MethodPost, "/api/v1/shoal/studio/"+uuid+"/end", nil, nil)
	episode := h.onlyEpisode()
	header, _, err := mpegaudio.NewReader(bytes.NewReader(episode)).Next()
	tones = decodeTones(t, episode)
	hasMusic := slices.Contains(tones, 400) || slices.Contains(tones, 600)
	if err != nil || header.Codec != mpegaudio.MP3 || hasMusic || !slices.Contains(tones, voice) {
		t.Errorf("the episode has %v Hz in the format %+v (%v), want only the presenter in MP3", tones, header.Format, err)
	}

	h.waitFor("the listeners are saved", func() bool {
		var report struct{ Shows []any }
		h.mustCall(http.MethodGet, api+"/listeners", nil, &report)
		return len(report.Shows) > 0
	})
	p.Goto(h.node.URL("/login"))
	p.logIn()
	p.Goto(h.node.URL("/station/reports"))
	awaitVisibleText(p.Page, "#listeners .shows", "Jazz")
	p.checkLayout("listener-hours")
}

func TestPresenterClosesPage(t *testing.T) {
	parallel(t, time.Minute)
	h := newSite(t, radioOptions("--webrtc", "127.0.0.1:0"))
	api := h.startStation()
	h.scheduleShow(api)
	var anna struct{ Password string }
	h.mustCall(http.MethodPost, api+"/presenters", map[string]any{"name": "Anna"}, &anna)
	p := browser.Start(t, microphoneFlags(t, "0.3*sin(2*PI*1000*t)", 10)...).Open(t, laptopWindow)
	p.Goto(h.node.URL("/present#" + anna.Password))
	awaitVisibleText(p, "#status", "Off air")
	p.Click("#toggle")
	awaitVisibleText(p, "#status", "can hear you")
	p.Do(`dispatchEvent(new Event("pagehide"))`) // leaving for real would first ask for confirmation
	h.awaitProblemKind("presenter_lost")
}

// TestListenerHoursInCluster has fifty listeners come and go on three nodes. Meanwhile, an Icecast
// presenter drops out and returns through another node.
func TestListenerHoursInCluster(t *testing.T) {
	testenv.SoakOnly(t)
	c := startCluster(t, 3, radioOptions())
	owner, err := c.rootAt(waitContext(t), 0)
	assert.NoError(t, err)
	h := &site{T: t, Account: owner, node: c.nodes[0], channel: 1}
	c.kill(1)
	c.restart(1, "--icecast", "127.0.0.1:0")
	api := h.startStation()
	h.scheduleShow(api)
	var anna struct{ Password string }
	h.mustCall(http.MethodPost, api+"/presenters", map[string]any{"name": "Anna"}, &anna)

	var listeners sync.WaitGroup
	defer listeners.Wait()
	var total time.Duration
	for i := range 50 {
		length := 30*time.Second + time.Duration(i*37%50)*1237*time.Millisecond
		total += length
		listeners.Go(func() {
			time.Sleep(time.Duration(i) * 613 * time.Millisecond)
			ctx, hangUp := context.WithCancel(t.Context())
			defer hangUp()
			var received byteCounter
			if err := received.connect(ctx, c.nodes[i%3].URL("/listen/harbor")); err != nil {
				t.Error(err)
			}
			time.Sleep(length)
		})
	}
	for i, hertz := range []int{1000, 1500} {
		presenter := sendTone(t, c.nodes[i], anna.Password, hertz, "-b:a 128k -f mp3")
		h.sleep(15 * time.Second)
		_ = presenter.stop(syscall.SIGKILL)
		h.sleep(15 * time.Second)
	}
	listeners.Wait()
	h.sleep(4 * time.Second)
	h.mustCall(http.MethodPost, "/api/v1/shoal/studio/"+filepath.Base(api)+"/end", nil, nil)
	h.sleep(6 * time.Second) // the counts are saved with the next sample

	var report struct{ Months []struct{ Seconds float64 } }
	h.mustCall(http.MethodGet, api+"/listener-hours", nil, &report)
	var counted float64
	for _, month := range report.Months {
		counted += month.Seconds
	}
	t.Logf("%v s counted, %.0f s listened", counted, total.Seconds())
	if math.Abs(counted/total.Seconds()-1) > 0.01 {
		t.Error("the listener hours are off by more than 1%")
	}
	if tones := decodeTones(t, h.onlyEpisode()); !slices.Equal(tones, []int{1000, 1500}) {
		t.Errorf("the episode has %v Hz, want both parts of the show and no music", tones)
	}
}
