//go:build linux

package acceptance

import (
	"bytes"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net/http"
	"os"
	"strings"
	"testing"
	"time"

	"shoal/internal/simulate/encoder"
	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/foreign"
	"shoal/internal/testkit/node"
	"shoal/internal/testkit/peertube"
	"shoal/internal/testkit/testenv"
)

// newPairedVenue returns a board that has added its public server, which has become the voter.
func newPairedVenue(t *testing.T, serverArgs ...string) *uplink {
	u := newUplink(t, node.Options{Args: append(serverArgs, "--http", ":8080")})
	u.net.All(venueLine(0))
	u.server.Pair(waitContext(t), u.board)
	if s := u.status(1); s.ChosenVoter != s.Node || s.Leader != s.Node {
		t.Fatalf("the server is not the voter: %+v", s)
	}
	return u
}

// rebootBoard cuts the board's power and starts it again.
func (u *uplink) rebootBoard(args ...string) *site {
	u.board.Kill()
	u.board = u.start(0, node.Options{Lives: []string{"stage"}, Data: u.board.Data, Args: args})
	u.nodes[0] = u.board
	return logInAsRoot(u.t, u.board)
}

// encode sends a small clip to the board until it is stopped or disconnected.
func (u *uplink) encode(key string) (stop func(), done <-chan struct{}) {
	ctx, cancel := context.WithCancel(u.t.Context())
	ended := make(chan struct{})
	p := encoder.Publisher{URL: u.board.Server() + "/" + key, Source: clip(u.t, "25 small").Loop()}
	go func() {
		defer close(ended)
		_ = u.boardHost.Do(func() { u.t.Logf("the encoder stopped: %v", p.Run(ctx)) })
	}()
	stop = func() { cancel(); <-ended }
	u.t.Cleanup(stop)
	return stop, ended
}

func (h *site) awaitStudioState(uuid, what string, holds func(offlineStudio) bool) {
	h.Helper()
	if err := assert.Await(waitContext(h.T), what, func() error {
		var s offlineStudio
		if err := h.Call(h.Context(), http.MethodGet, "/api/v1/shoal/studio/"+uuid, nil, &s); err != nil || !holds(s) {
			return fmt.Errorf("%+v, %v", s, err)
		}
		return nil
	}); err != nil {
		h.Fatalf("%v\n%s", err, h.node.Log())
	}
}

// awaitNewSegment waits until an anonymous viewer can load a segment that was not listed before.
func (h *site) awaitNewSegment(uuid string) {
	h.Helper()
	dir := h.node.URL("/static/streaming-playlists/hls/" + uuid + "/")
	_, before, _ := h.node.Get(h.Context(), dir+"main.m3u8")
	h.waitFor("a new segment plays", func() bool {
		_, playlist, _ := h.node.Get(h.Context(), dir+"main.m3u8")
		names := segmentLine.FindAll(playlist, -1)
		if len(names) == 0 || bytes.Contains(before, names[len(names)-1]) {
			return false
		}
		status, _, _ := h.node.Get(h.Context(), dir+string(names[len(names)-1]))
		return status == http.StatusOK
	})
}

func (h *site) checkShortLink(name, uuid string) {
	h.Helper()
	if page := h.mustGet(waitContext(h.T), h.node.URL("/s/"+name)); !bytes.Contains(page, []byte(uuid)) {
		h.Errorf("/s/%s does not lead to %s:\n%s", name, uuid, page)
	}
}

func TestEventWithoutUplink(t *testing.T) {
	parallel(t, 50*time.Second)
	u := newPairedVenue(t)
	u.net.Isolate(u.boardHost)
	hall, world := u.rebootBoard(), logInAsRoot(t, u.server)
	other, _ := world.createLive("Created on the server meanwhile", nil)
	world.mustCall(http.MethodPost, "/api/v1/shoal/videos/"+other.UUID+"/links", map[string]any{"name": "taken"}, nil)
	v, in := hall.createLive("Concert", map[string]any{"rehearsal": true})
	studio, pause := "/api/v1/shoal/studio/"+v.UUID, "/api/v1/shoal/lives/"+v.UUID+"/break"
	hall.mustCall(http.MethodPost, "/api/v1/shoal/videos/"+v.UUID+"/links", map[string]any{"name": "concert"}, nil)
	hall.mustCall(http.MethodPost, "/api/v1/shoal/videos/"+v.UUID+"/links", map[string]any{"name": "taken"}, nil)
	hall.checkShortLink("concert", v.UUID)
	live := func(s offlineStudio) bool { return s.State == "live" && !s.RehearsalRunning }
	onBreak := func(s offlineStudio) bool { return s.RehearsalRunning && s.Live.BreakMessage == "Interval" }

	u.encode(in.Key)
	hall.awaitStudioState(v.UUID, "the rehearsal runs", func(s offlineStudio) bool { return s.NoQuorum && s.RehearsalRunning })
	hall.mustCall(http.MethodPost, studio+"/release", nil, nil)
	hall.awaitNewSegment(v.UUID)
	hall.mustCall(http.MethodPut, pause, map[string]any{"message": "Interval"}, nil)
	hall.awaitStudioState(v.UUID, "the break starts", onBreak)

	hall = u.rebootBoard()
	u.encode(in.Key)
	hall.awaitStudioState(v.UUID, "the break continues", onBreak)
	hall.mustCall(http.MethodDelete, pause, nil, nil)
	hall.awaitStudioState(v.UUID, "the broadcast resumes", live)
	hall.awaitNewSegment(v.UUID)
	hall.mustCall(http.MethodPost, studio+"/end", nil, nil)

	// The line returns during the break of a second event.
	second, in := hall.createLive("Encore", nil)
	_, disconnected := u.encode(in.Key)
	hall.awaitNewSegment(second.UUID)
	pause = "/api/v1/shoal/lives/" + second.UUID + "/break"
	hall.mustCall(http.MethodPut, pause, map[string]any{"message": "Interval"}, nil)
	hall.awaitStudioState(second.UUID, "the break starts", onBreak)
	u.net.Heal()
	world.awaitStudioState(second.UUID, "the server knows of the break", onBreak)
	world.mustCall(http.MethodDelete, pause, nil, nil)
	world.awaitStudioState(second.UUID, "the broadcast resumes", live)
	world.awaitNewSegment(second.UUID)
	select {
	case <-disconnected:
		t.Error("the line's return disconnected the encoder")
	default:
	}
	if replay, _ := world.awaitVideo(v.UUID, "a replay", isReplay); replay.Duration < 4 {
		t.Errorf("the replay has %d s, want both halves", replay.Duration)
	}
	world.checkShortLink("concert", v.UUID)
	world.checkShortLink("taken", other.UUID)
	world.waitFor("the conflict is reported", func() bool { return world.listsProblem("short link: Another video uses this link") })
	u.awaitConverged()
}

// The board's own RTSP port stands in for a camera on the venue's network.
func TestCameraAndStationWithoutUplink(t *testing.T) {
	parallel(t, 30*time.Second)
	u := newPairedVenue(t)
	hall, world := logInAsRoot(t, u.board), logInAsRoot(t, u.server)
	track, in := hall.createLive("Track", nil)
	stop, _ := u.encode(in.Key)
	hall.awaitSegments(track.UUID, 2)
	stop()
	hall.awaitVideo(track.UUID, "a replay", isReplay)
	var list struct{ VideoPlaylist struct{ UUID string } }
	hall.mustCall(http.MethodPost, "/api/v1/video-playlists", map[string]any{"displayName": "Night", "privacy": 1, "videoChannelId": hall.channel}, &list)
	hall.mustCall(http.MethodPost, "/api/v1/video-playlists/"+list.VideoPlaylist.UUID+"/videos", map[string]any{"videoId": track.ID}, nil)

	u.net.Isolate(u.boardHost)
	hall = u.rebootBoard("--rtsp", "127.0.0.1:8554")
	u.encode(u.board.Key("stage"))
	hall.awaitPlayable(u.board.ID("stage"))
	camera, _ := hall.createLive("Camera", nil)
	hall.setCamera(camera.UUID, "rtsp://127.0.0.1:8554/play/"+u.board.ID("stage"))
	radio, _ := hall.createLive("Radio", map[string]any{"permanentLive": true})
	settings := "/api/v1/shoal/lives/" + radio.UUID
	hall.mustCall(http.MethodPut, settings+"/station", map[string]any{"name": "radio", "codec": "aac"}, nil)
	hall.mustCall(http.MethodPut, settings+"/schedule", map[string]any{"timeZone": "UTC", "slots": []any{map[string]any{
		"name": "All day", "days": []int{1, 2, 3, 4, 5, 6, 7}, "start": "00:00", "end": "00:00", "playlist": list.VideoPlaylist.UUID,
	}}}, nil)
	hall.mustCall(http.MethodPost, settings+"/on-air", nil, nil)
	hall.mustCall(http.MethodDelete, "/api/v1/shoal/cluster/revocation", nil, nil) // local, but needs the audit log
	hall.awaitNewSegment(camera.UUID)
	hall.awaitNewSegment(radio.UUID)

	u.net.Heal()
	for _, v := range []video{camera, radio} {
		world.awaitNewSegment(v.UUID)
		hall.awaitNewSegment(v.UUID)
		if all := world.sessions(v.UUID); len(all) != 1 || all[0].End != nil {
			t.Errorf("%v has the broadcasts %+v, want one that is running", v, all)
		}
	}
	for path, want := range map[string]string{settings + "/schedule": "All day", settings + "/plays": "Track", "/api/v1/shoal/moderation/log": "Revocation"} {
		var reply any
		if world.mustCall(http.MethodGet, path, nil, &reply); !strings.Contains(fmt.Sprint(reply), want) {
			t.Errorf("%s on the server lacks %q: %v", path, want, reply)
		}
	}
}

// The outage is longer than the grace period, after which any other node's broadcast would end.
func TestOutageKeepsBroadcast(t *testing.T) {
	outage, grace := 9*time.Second, "5s"
	if testenv.Soak() {
		outage, grace = 5*time.Minute, "1m"
	}
	parallel(t, outage+20*time.Second)
	u := newPairedVenue(t, "--broadcast.grace", grace)
	hall, world := logInAsRoot(t, u.board), logInAsRoot(t, u.server)
	v, in := hall.createLive("Concert", nil)
	media := noisyClip(t, "3M")
	publishFrom(t, u.boardHost, u.board.Server()+"/"+in.Key, media)
	world.awaitSegments(v.UUID, 2)
	frames := readFrames(t, u.boardHost, media, "-live_start_index", "0", "-i", u.board.URL("/static/streaming-playlists/hls/"+v.UUID+"/classic-main.m3u8"))
	start := time.Now()
	u.net.Isolate(u.boardHost)
	hall.sleep(outage)
	u.net.Heal()
	world.awaitNewSegment(v.UUID)
	u.timeWrite(0, waitTimeout)
	u.checkWhole("hall", frames, (int(time.Since(start).Seconds())+6)*paintedFrameRate)
	if all := world.sessions(v.UUID); len(all) != 1 || all[0].End != nil {
		t.Errorf("broadcasts = %+v, want one that is running", all)
	}
}

// The server gives up on the board twice. The first time, only the line was down.
func TestBoardUnpluggedWhileLive(t *testing.T) {
	parallel(t, 50*time.Second)
	u := newPairedVenue(t, "--broadcast.grace", "100ms")
	hall, world := logInAsRoot(t, u.board), logInAsRoot(t, u.server)
	v, in := hall.createLive("Concert", nil)
	_, disconnected := u.encode(in.Key)
	world.awaitSegments(v.UUID, 2)
	u.net.Isolate(u.boardHost)
	partial, _ := world.awaitVideo(v.UUID, "a replay", isReplay)
	hall.awaitNewSegment(v.UUID)

	u.net.Heal()
	select {
	case <-disconnected:
	case <-waitContext(t).Done():
		t.Fatal("the encoder still feeds the broadcast that has ended")
	}
	world.awaitVideo(v.UUID, "a stream again", func(v video) bool { return v.IsLive })
	u.timeWrite(0, waitTimeout)
	u.encode(in.Key)
	world.awaitVideo(v.UUID, "live again", onAir)
	world.awaitSegments(v.UUID, 2)
	hall.awaitNewSegment(v.UUID)
	world.awaitVideo(world.sessions(v.UUID)[0].Replay.UUID, "completed from the board", func(v video) bool { return v.Duration >= partial.Duration+5 })

	u.net.Isolate(u.boardHost)
	u.board.Kill()
	replay, _ := world.awaitVideo(v.UUID, "a replay", isReplay)
	world.mustGet(waitContext(t), replay.StreamingPlaylists[0].Files[0].Download)
	world.waitFor("the board is reported", func() bool { return world.listsProblem("node_lost") })

	tube := startStandInOn(t, u.serverHost, peertube.State{})
	p := world.connectDestination(tube.login())
	p.mustCall(http.MethodPost, p.path+"/videos", map[string]any{"action": "publish", "videos": []string{replay.UUID}, "skipBoards": true}, nil)
	world.waitFor("the copy says that it is incomplete", func() (says bool) {
		tube.Do(func(s *peertube.State) {
			says = len(s.Videos) == 1 && s.Videos[0].Description != nil && strings.Contains(*s.Videos[0].Description, "incomplete")
		})
		return says
	})
}

func TestSiteWhileBoardIsOff(t *testing.T) {
	parallel(t, 15*time.Second)
	cert, key, client := certificate(t)
	board, remote, domain := newSite(t, node.Options{}), newInstance(t, cert, key, client), foreign.FreeAddress(t)
	v, _ := board.createLive("Concert", nil)
	n := node.Start(t, node.Options{HTTP: client, Args: []string{
		"--https", domain, "--tls.cert", cert, "--tls.key", key, "--public-url", "https://" + domain,
		"--federation.private", "127.0.0.0/8", "--federation.roots", cert,
		"--cluster.listen", foreign.FreeAddress(t), // both nodes restart, so one needs a fixed port
	}})
	n.Pair(waitContext(t), board.node)
	status, err := n.ClusterStatus(waitContext(t))
	if err != nil || status.ChosenVoter != "" {
		t.Fatalf("a node on the same network was chosen: %+v, %v", status, err)
	}
	const voter = "/api/v1/shoal/cluster/voter"
	root := board.At(n)
	board.waitFor("the voter is chosen", func() bool { // the board restarts to adopt the domain
		return root.Call(t.Context(), http.MethodPut, voter, map[string]any{"node": status.Node}, nil) == nil
	})
	n.AwaitVoter(waitContext(t))
	board.expectStatus(root, http.StatusNotFound, http.MethodPut, voter, map[string]any{"node": "nobody"})
	_, err = n.Shoal(waitContext(t), "cluster", "remove", status.Node)
	if err == nil || !strings.Contains(err.Error(), "cannot remove itself") {
		t.Fatalf("removing the voter: %v", err)
	}
	board.node.Kill()

	server, path := &instance{logInAsRoot(t, n), domain}, "/api/v1/videos/"+v.UUID
	server.createSigningKey()
	server.mustGet(waitContext(t), n.URL("/readyz"))
	remote.mustCall(http.MethodPost, "/api/v1/server/following", map[string]any{"hosts": []string{domain}}, nil)
	remote.awaitRemoteVideo(v.UUID, "the follow is accepted", func(video) bool { return true })
	for _, i := range []*instance{server, remote} {
		i.mustCall(http.MethodPost, path+"/comment-threads", map[string]any{"text": "From " + i.host}, nil)
	}
	server.waitFor("both comments have arrived", func() bool {
		var threads struct{ Total int }
		server.mustCall(http.MethodGet, path+"/comment-threads", nil, &threads)
		return threads.Total == 2
	})
	next, _ := server.createLive("Next concert", nil)
	remote.awaitRemoteVideo(next.UUID, "the new stream arrives", func(video) bool { return true })
	server.mustCall(http.MethodPut, path, map[string]any{"privacy": 3}, nil)
	server.mustCall(http.MethodDelete, "/api/v1/videos/"+next.UUID, nil, nil)
	remote.awaitVideoGone(v.UUID)
	remote.awaitVideoGone(next.UUID)
	if server.listsProblem("node_lost") {
		t.Error("a board that is off between events is reported as a problem")
	}
}

// Pebble's certificates last 30 s here, and the server checks its certificate when it starts.
func TestRenewalWhileBoardIsOff(t *testing.T) {
	testenv.SoakOnly(t)
	parallel(t, time.Minute)
	u := newPairedVenue(t)
	u.board.Kill()
	pebble, roots := pebbleCommand(t)
	config, err := os.ReadFile(pebble.Args[2])
	assert.NoError(t, errors.Join(err, os.WriteFile(pebble.Args[2], bytes.Replace(config, []byte("7776000"), []byte("30"), 1), 0o600)))
	assert.NoError(t, u.serverHost.Start(pebble))
	t.Cleanup(func() { _, _ = pebble.Process.Kill(), pebble.Wait() })
	eventuallyListens(t, lanNode{host: u.serverHost}, "127.0.0.1:14000")
	var expires time.Time
	for _, step := range []string{"the certificate is issued", "the certificate is renewed"} {
		time.Sleep(time.Until(expires.Add(-5 * time.Second)))
		u.server.Stop()
		u.server = u.start(1, node.Options{Data: u.server.Data, Args: []string{
			"--https", "127.0.0.1:8443", "--public-url", "https://live.example.org:8443",
			"--tls.acme", "--tls.hosts", "live.example.org", "--tls.acme-directory", "https://127.0.0.1:14000/dir", "--tls.acme-roots", roots,
		}})
		u.await(waitContext(t), step, func() error {
			raw, err := u.serverHost.Dial(t.Context(), "tcp", "127.0.0.1:8443")
			if err != nil {
				return err
			}
			c := tls.Client(raw, &tls.Config{ServerName: "live.example.org", InsecureSkipVerify: true})
			defer c.Close()
			if err := c.HandshakeContext(waitContext(t)); err != nil {
				return err
			}
			previous := expires
			if expires = c.ConnectionState().PeerCertificates[0].NotAfter; !expires.After(previous) {
				return errors.New("the old certificate is still in use")
			}
			return nil
		})
	}
}

func (h *site) listsProblem(text string) bool {
	h.Helper()
	var problems any
	h.mustCall(http.MethodGet, "/api/v1/shoal/problems", nil, &problems)
	return strings.Contains(fmt.Sprint(problems), text)
}

// offlineStudio holds the fields of the studio's reply that change during an outage.
type offlineStudio struct {
	State                      string
	NoQuorum, RehearsalRunning bool
	Live                       struct{ BreakMessage string }
}
