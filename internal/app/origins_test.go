package app_test

import (
	"bytes"
	"context"
	"encoding/binary"
	"fmt"
	"io"
	"iter"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"shoal/internal/app"
	"shoal/internal/app/apptest"
	"shoal/internal/catalog"
	"shoal/internal/simulate/encoder"
	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/foreign"
	"shoal/internal/testkit/testenv"
	"shoal/relay/volunteer"
)

// frameMark is in the video frames that a test withdraws.
const frameMark = "a withdrawn frame"

// originSite is a node on which something is derived from a video that is then withdrawn.
type originSite struct {
	adminClient
	rtmp string
}

func startOriginSite(t *testing.T, flags ...string) originSite {
	n := apptest.Start(t, apptest.Config(t, append(flags, "--broadcast.grace", "2m")...))
	s := originSite{adminClient: logInAsRoot(t, n), rtmp: n.Addr("rtmp").String()}
	s.liftStreamLimits()
	return s
}

// publish starts an encoder, and returns the function that cuts it off. The broadcast then stays open.
func (s originSite) publish(stream string, source iter.Seq[encoder.Packet]) (stop func()) {
	var live struct{ StreamKey string }
	s.must("GET", "/../videos/live/"+stream, "", &live)
	ctx, cancel := context.WithCancel(s.Context())
	var running sync.WaitGroup
	p := encoder.Publisher{URL: "rtmp://" + s.rtmp + "/live/" + live.StreamKey, Source: source, Abort: true}
	running.Go(func() { _ = p.Run(ctx) })
	stop = func() {
		cancel()
		running.Wait()
	}
	s.Cleanup(stop)
	eventually.NoError(s, "the stream", func() error { return s.isLive(stream) })
	return stop
}

// record returns a public replay of the given length.
func (s originSite) record(source iter.Seq[encoder.Packet], length time.Duration) string {
	replay := s.createStream()
	stop := s.publish(replay, source)
	time.Sleep(length)
	s.must("POST", "/studio/"+replay+"/end", "", nil)
	stop()
	eventually.NoError(s, "the replay", func() error { return s.call("GET", "/videos/"+replay+"/trim", "", nil) })
	return replay
}

func (s originSite) previewPath(video string) string {
	var v struct{ PreviewPath string }
	s.must("GET", "/../videos/"+video, "", &v)
	return v.PreviewPath
}

func (s originSite) fetchAsGuest(path string) []byte {
	response, err := http.Get(s.url + path)
	assert.NoError(s, err)
	defer response.Body.Close()
	body, err := io.ReadAll(response.Body)
	assert.NoError(s, err)
	return body
}

var listedFiller = regexp.MustCompile(`main-[^\s"]+_\d+\.mp4`)

// fillers returns the paths of the segments that stand in for a stream's source in its classic playlist.
func (s originSite) fillers(stream string) (paths []string) {
	dir := "/static/streaming-playlists/hls/" + stream + "/"
	for _, name := range listedFiller.FindAll(s.fetchAsGuest(dir+"classic-main.m3u8?rewind=1"), -1) {
		paths = append(paths, dir+string(name))
	}
	return paths
}

func demoLoop(t *testing.T) iter.Seq[encoder.Packet] {
	clip, err := encoder.Demo()
	assert.NoError(t, err)
	return clip.Loop()
}

// withFrameMark puts frameMark into each video frame, as an SEI message with unregistered user data.
func withFrameMark(source iter.Seq[encoder.Packet]) iter.Seq[encoder.Packet] {
	const tagHeader = 5
	sei := slices.Concat([]byte{6, 5, byte(len(frameMark))}, []byte(frameMark), []byte{0x80})
	unit := append(binary.BigEndian.AppendUint32(nil, uint32(len(sei))), sei...)
	return func(yield func(encoder.Packet) bool) {
		for p := range source {
			if p.Type == encoder.Video && p.IsFrame() {
				p.Data = slices.Concat(p.Data[:tagHeader], unit, p.Data[tagHeader:])
			}
			if !yield(p) {
				return
			}
		}
	}
}

// wiretap keeps what the first client sends to a server.
type wiretap struct {
	mu   sync.Mutex
	sent []byte
}

func startWiretap(t *testing.T, server string) (w *wiretap, address string) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	assert.NoError(t, err)
	upstream, err := net.Dial("tcp", server)
	assert.NoError(t, err)
	w = new(wiretap)
	var running sync.WaitGroup
	running.Go(func() {
		client, err := l.Accept()
		if err != nil {
			return
		}
		defer client.Close()
		running.Go(func() { _, _ = io.Copy(io.MultiWriter(w, upstream), client) })
		_, _ = io.Copy(client, upstream)
	})
	t.Cleanup(func() {
		l.Close()
		upstream.Close()
		running.Wait()
	})
	return w, l.Addr().String()
}

func (w *wiretap) Write(b []byte) (int, error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.sent = append(w.sent, b...)
	return len(b), nil
}

// take returns what was sent since the last call.
func (w *wiretap) take() (sent []byte) {
	w.mu.Lock()
	defer w.mu.Unlock()
	sent, w.sent = w.sent, nil
	return sent
}

// roomOnAir is a public stream whose thumbnail shows the running talk.
type roomOnAir struct {
	uuid        string
	previewPath string
	preview     []byte
	stopEncoder func()
}

const oneTalkProgram = `{"revision": %d, "talks": [
	{"id": "one", "title": %q, "start": "2030-05-17T10:00:00Z", "end": "2030-05-17T11:00:00Z", "doNotRecord": %t}]}`

func (s originSite) startTalk() roomOnAir {
	testenv.Program(s.T, "ffmpeg")
	uuid, _ := s.newPermanentStream(catalog.Public)
	s.must("PUT", "/lives/"+uuid+"/talks", fmt.Sprintf(oneTalkProgram, 0, uuid, false), nil)
	s.must("PUT", "/lives/"+uuid+"/talks/now", `{"talk": "one"}`, nil)
	stop := s.publish(uuid, withFrameMark(demoLoop(s.T)))
	eventually.True(s, "a thumbnail", func() bool { return s.hasThumbnail(uuid) })
	path := s.previewPath(uuid)
	return roomOnAir{uuid: uuid, previewPath: path, preview: s.fetchAsGuest(path), stopEncoder: stop}
}

func (s originSite) hasThumbnail(video string) bool {
	return !strings.HasSuffix(s.previewPath(video), "-0.jpg")
}

// refuseTalk marks the room's talk Do not record.
func (s originSite) refuseTalk(room roomOnAir) error {
	return s.call("PUT", "/lives/"+room.uuid+"/talks", fmt.Sprintf(oneTalkProgram, 1, room.uuid, true), nil)
}

func (s originSite) servesPreview(room roomOnAir) bool {
	return bytes.Equal(s.fetchAsGuest(room.previewPath), room.preview)
}

// startRelay starts a volunteer's relay, and returns its site.
func (s originSite) startRelay() originSite {
	var created struct{ Invitation string }
	s.must("POST", "/relays", `{"name": "Library"}`, &created)
	cfg := apptest.Config(s.T, "--http", foreign.FreeAddress(s.T))
	relay, err := app.NewRelay(s.Context(), cfg, app.RelayOptions{
		Version:  "test",
		Log:      slog.New(slog.NewTextHandler(s.Output(), nil)),
		Settings: volunteer.RelaySettings{Invitation: created.Invitation, UploadLimit: 10_000_000},
	})
	assert.NoError(s, err)
	ctx := s.Context()
	var running sync.WaitGroup
	running.Go(func() { _ = relay.Run(ctx) })
	s.Cleanup(running.Wait)
	site := originSite{adminClient: adminClient{s.T, "http://" + cfg.HTTP, http.DefaultClient}}
	eventually.NoError(s, "the relay", func() error { return site.call("GET", "/relay", "", nil) })
	return site
}

func TestLateRefusalWithdrawsFrames(t *testing.T) {
	t.Parallel()
	s := startOriginSite(t, "--cluster.listen", "127.0.0.1:0")
	relay := s.startRelay()
	room := s.startTalk()
	anyVersion := "/lazy-static/thumbnails/" + room.uuid + "-0.jpg"
	thumbnail := s.fetchAsGuest(anyVersion)
	// The relay follows a stream for as long as a viewer requests it.
	playsOnRelay := func() bool {
		return bytes.Contains(relay.fetchAsGuest(hlsPath+room.uuid+"/main.m3u8"), []byte("#EXTINF"))
	}
	eventually.True(t, "the relay's playlist", playsOnRelay)
	room.stopEncoder()
	eventually.True(t, "a filler", func() bool { return playsOnRelay() && len(s.fillers(room.uuid)) > 0 })
	filler := s.fillers(room.uuid)[0]
	for name, site := range map[string]originSite{"the node": s, "the relay": relay} {
		var data []byte
		beforeBroadcastEnds := assert.Poller{Timeout: 30 * time.Second}
		beforeBroadcastEnds.True(t, "the filler of "+name, func() bool {
			data = site.fetchAsGuest(filler)
			return bytes.Contains(data, []byte("mdat"))
		})
		if bytes.Contains(data, []byte(frameMark)) {
			t.Errorf("the filler of %s repeats a frame", name)
		}
	}

	assert.NoError(t, s.refuseTalk(room))
	if s.servesPreview(room) {
		t.Error("guests still get the preview")
	}
	if bytes.Equal(s.fetchAsGuest(anyVersion), thumbnail) {
		t.Error("guests still get the thumbnail")
	}
	eventually.True(t, "the thumbnail's removal", func() bool { return !s.hasThumbnail(room.uuid) })
}

func TestOfflineRefusalWithdrawsThumbnail(t *testing.T) {
	t.Parallel()
	cloud := startRolloutNode(t, http.DefaultClient, "cloud", nil)
	hall := startRolloutNode(t, http.DefaultClient, "hall", nil)
	hall.join(cloud)
	s := originSite{adminClient: logInAsRoot(t, &apptest.Node{URL: hall.url("")}), rtmp: hall.node.Addr("rtmp").String()}
	room := s.startTalk()
	cloud.stop()
	eventually.True(t, "the lost quorum", func() bool { return strings.Contains(s.read("/session"), `"noQuorum":true`) })
	if !s.servesPreview(room) {
		t.Fatal("the outage has withdrawn the preview")
	}
	eventually.NoError(t, "the refusal", func() error { return s.refuseTalk(room) })
	if s.servesPreview(room) {
		t.Error("guests still get the preview")
	}
}

func TestRestoreKeepsThumbnailWithdrawn(t *testing.T) {
	t.Parallel()
	cfg := apptest.Config(t)
	old, c := startOldMill(t, cfg)
	s := originSite{adminClient: c, rtmp: old.Addr("rtmp").String()}
	s.liftStreamLimits()
	refused, untouched := s.startTalk(), s.startTalk()
	for _, room := range []roomOnAir{refused, untouched} { // a restore withholds an open session that saves no replay
		s.must("POST", "/studio/"+room.uuid+"/end", "", nil)
		room.stopEncoder()
		eventually.True(t, "the end", func() bool { return s.isLive(room.uuid) != nil })
	}
	backup := s.read(stateBackup)
	assert.NoError(t, s.refuseTalk(refused))
	old.Stop()

	_, c = restoreWithOldDisk(t, cfg, []byte(backup))
	s = originSite{adminClient: c}
	if s.servesPreview(refused) {
		t.Error("guests get the preview again")
	}
	if !s.servesPreview(untouched) {
		t.Error("the other room's preview was not restored")
	}
}

// TestFallbackFollowsItsVideo watches a restream while the fallback's video is trimmed and restricted.
func TestFallbackFollowsItsVideo(t *testing.T) {
	t.Parallel()
	s := startOriginSite(t)
	const unmarked = 2 * time.Second
	source := encoder.Chain(encoder.Apply(demoLoop(t), encoder.Until(unmarked)), withFrameMark(demoLoop(t)))
	replay := s.record(source, 9*time.Second)
	stream, _ := s.newPermanentStream(catalog.Public)
	_, targetKey := s.newPermanentStream(catalog.Private)
	s.must("PUT", "/lives/"+stream+"/fallback", fmt.Sprintf(`{"video": %q}`, replay), nil)
	stop := s.publish(stream, demoLoop(t))
	tap, address := startWiretap(t, s.rtmp)
	s.must("PUT", "/lives/"+stream+"/restream", fmt.Sprintf(`{"targets": [{"url": "rtmp://%s/live", "key": %q}]}`, address, targetKey), nil)
	eventually.True(t, "the restream", func() bool { return len(tap.take()) > 0 })
	stop()
	hasMark := func() bool { return bytes.Contains(tap.take(), []byte(frameMark)) }
	wantNoMark := func(when string, watch time.Duration) {
		t.Helper()
		time.Sleep(time.Second) // for the frames that are on their way
		tap.take()
		time.Sleep(watch)
		sent := tap.take()
		if len(sent) == 0 || bytes.Contains(sent, []byte(frameMark)) {
			t.Errorf("%s: the target got %d bytes with %d marked frames", when, len(sent), bytes.Count(sent, []byte(frameMark)))
		}
	}

	eventually.True(t, "the marked part", hasMark)
	s.must("PUT", "/videos/"+replay+"/trim", fmt.Sprintf(`{"end": %d}`, unmarked.Milliseconds()), nil)
	wantNoMark("after the trim", 2*time.Second)

	s.must("PUT", "/videos/"+replay+"/trim", `{"start": 3000}`, nil)
	eventually.True(t, "the marked part", hasMark)
	s.must("PUT", "/../videos/"+replay, `{"privacy": 3}`, nil)
	wantNoMark("in the still", 6*time.Second)
	for _, filler := range s.fillers(stream) {
		if bytes.Contains(s.fetchAsGuest(filler), []byte(frameMark)) {
			t.Errorf("%s repeats a frame of the replay", filler)
		}
	}
}

func TestWebhookRetryHasCurrentValues(t *testing.T) {
	t.Parallel()
	s := startOriginSite(t)
	bodies := make(chan string, 10)
	receiver := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		bodies <- string(body)
		w.WriteHeader(http.StatusServiceUnavailable)
	}))
	defer receiver.Close()
	s.must("POST", "/webhooks", fmt.Sprintf(`{"name": "Chat", "url": %q, "events": ["replay.ready"]}`, receiver.URL), nil)
	replay := s.record(demoLoop(t), 3*time.Second)
	expect := func(want string) {
		t.Helper()
		eventually.True(t, "an attempt", func() bool { return len(bodies) > 0 })
		if body := <-bodies; !strings.Contains(body, want) {
			t.Errorf("got %s, want %s", body, want)
		}
	}
	expect(`"privacy":"public"`)
	s.must("PUT", "/../videos/"+replay, `{"privacy": 3, "name": "Renamed"}`, nil)
	expect(`"name":"Renamed","privacy":"private"`)
}

func TestWithdrawnTracksLeaveRecentTitles(t *testing.T) {
	runRadio(t, func(t *testing.T, r *radio) {
		r.start()
		r.login()
		stream, _ := r.newStream("Harbor Radio", true)
		music, tracks := r.newPlaylist("Deleted", "Restricted", "Renamed", "Unchanged")
		api := "/api/v1/shoal/lives/" + stream
		r.call("PUT", api+"/station", `{"name": "harbor"}`, nil)
		r.call("PUT", api+"/schedule", fmt.Sprintf(`{"timeZone": "UTC", "slots": [
			{"name": "Music", "days": [1, 2, 3, 4, 5, 6], "start": "00:00", "end": "00:00", "playlist": %q}]}`, music), nil)
		time.Sleep(75 * time.Second)
		expect := func(want ...string) {
			t.Helper()
			var reply struct{ Recent []struct{ Text string } }
			r.call("GET", "/listen/harbor.json", "", &reply)
			var got []string
			for _, title := range reply.Recent {
				got = append(got, title.Text)
			}
			if !slices.Equal(got, want) {
				t.Errorf("the recent titles are %q, want %q", got, want)
			}
		}
		expect("Unchanged", "Renamed", "Restricted", "Deleted")
		r.call("DELETE", "/api/v1/videos/"+tracks[0], "", nil)
		r.call("PUT", "/api/v1/videos/"+tracks[1], `{"privacy": 3}`, nil)
		r.call("PUT", "/api/v1/videos/"+tracks[2], `{"name": "Anonymous"}`, nil)
		expect("Unchanged")

		// The play log is the owner's report of what was broadcast, so it keeps every title.
		for _, log := range []string{api + "/plays", api + "/plays.csv"} {
			r.expectAsGuest("the play log", log, http.StatusUnauthorized)
			reply := r.call("GET", log, "", nil)
			for _, title := range []string{"Deleted", "Restricted", "Renamed"} {
				if !strings.Contains(reply, title) {
					t.Errorf("%s lacks %q: %s", log, title, reply)
				}
			}
		}
	})
}
