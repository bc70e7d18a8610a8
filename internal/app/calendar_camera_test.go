//shoal:test e2e

package app_test

import (
	"bytes"
	"fmt"
	"net/http"
	"net/http/cookiejar"
	"net/http/httptest"
	"sync"
	"testing"
	"time"

	"shoal/federation/rest/shape"
	"shoal/internal/app/apptest"
	"shoal/internal/catalog"
	"shoal/internal/live/broadcast"
	"shoal/internal/media"
	"shoal/internal/simulate/encoder"
	"shoal/internal/sys/retry"
	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/foreign"
	"shoal/internal/testkit/testenv"
)

// startCamera returns the URL of an RTSP server: MediaMTX in the soak suite, and otherwise a node.
func startCamera(t *testing.T) string {
	in, out := foreign.FreeAddress(t), foreign.FreeAddress(t)
	publish, play := "rtmp://"+in+"/live/camera-key", "rtsp://"+out+"/live/camera-key"
	if testenv.Soak() {
		foreign.MediaMTX(t, in, fmt.Sprintf("rtmp: yes\nrtmpAddress: %s\nrtsp: yes\nrtspAddress: %s\nrtspTransports: [tcp]", in, out))
	} else {
		n := apptest.Start(t, apptest.Config(t, "--rtmp", in, "--rtsp", out, "--lives", "[{name: camera, key: camera-key}]"))
		v, err := n.RecordingParts().Catalog.LiveByKey(t.Context(), "camera-key")
		assert.NoError(t, err)
		play = "rtsp://" + out + "/play/" + v.UUID
	}
	clip, err := encoder.Demo()
	assert.NoError(t, err)
	var running sync.WaitGroup
	p := encoder.Publisher{URL: publish, Source: clip.Loop()}
	running.Go(func() { _ = p.Run(t.Context()) })
	t.Cleanup(running.Wait)
	return play
}

// TestCalendarCamera takes a board through two broadcasts with nobody logged in. Before the second,
// the board loses its public server and restarts. The clocks are set forward instead of waiting.
func TestCalendarCamera(t *testing.T) {
	t.Parallel()
	jar, _ := cookiejar.New(nil)
	guest := &http.Client{Transport: &http.Transport{DisableKeepAlives: true}}
	admin := &http.Client{Jar: jar, Transport: guest.Transport}
	server, board := startRolloutNode(t, admin, "server", nil), startRolloutNode(t, guest, "board", nil)
	server.cfg.Cluster.Listen = server.node.Addr("cluster").String()
	board.join(server)
	server.expect("200", "POST", "/api/v1/shoal/session", `{"username":"root","password":"`+apptest.RootPassword+`"}`, nil)
	server.retry("204", "PUT", "/api/v1/shoal/cluster/voter", fmt.Sprintf(`{"node":%q}`, server.node.ClusterID()), nil)
	var created struct{ Video struct{ UUID string } }
	server.expect("200", "POST", "/api/v1/videos/live", `{"name":"Service","channelId":1,"privacy":1,"permanentLive":true,"saveReplay":true}`, &created)
	id, api := media.LiveID(created.Video.UUID), "/api/v1/shoal/lives/"+created.Video.UUID
	first := time.Now().UTC().Add(time.Hour).Truncate(time.Minute)
	const length = 10 * time.Minute
	server.expect("200", "PUT", api+"/calendar", fmt.Sprintf(`{"timeZone":"UTC","times":[{"days":[1,2,3,4,5,6,7],"start":%q,"end":%q}]}`,
		first.Format("15:04"), first.Add(length).Format("15:04")), nil)
	server.expect("200", "PUT", api+"/pull", fmt.Sprintf(`{"url":%q}`, startCamera(t)), nil)
	server.expect("204", "DELETE", "/api/v1/shoal/session", "", nil)
	server.client = guest
	board.expect("401 unauthorized_request", "GET", api+"/calendar", "", nil)

	setClocks := func(to time.Time) {
		board.clock.set(time.Until(to))
		server.clock.set(time.Until(to))
	}
	awaitStream := func(what string, id media.LiveID, holds func(broadcast.Status) bool) {
		t.Helper()
		eventually.NoError(board.t, what, func() error {
			if s, _ := board.node.RecordingParts().Lives.Get(id); !holds(s) {
				return fmt.Errorf("the stream is %v", s.State)
			}
			return nil
		})
	}
	isRunning := func(s broadcast.Status) bool { return s.State == broadcast.Running }
	run := func(start time.Time, site *rolloutNode) {
		setClocks(start.Add(-5 * time.Minute))
		awaitStream("the rehearsal", catalog.RehearsalID(id), isRunning)
		var live shape.Live
		eventually.NoError(site.t, "the start time", func() error { // the site confirms its new time within a second
			site.expect("200", "GET", api, "", &live)
			if live.ScheduledAt == nil || !live.ScheduledAt.Equal(start) {
				return fmt.Errorf("got %v, want %v", live.ScheduledAt, start)
			}
			return nil
		})
		if res, _ := site.visit(live.LowLatencyURL); res.StatusCode == http.StatusOK {
			t.Errorf("a guest can watch before %v", start)
		}
		setClocks(start.Add(-time.Second))
		awaitStream("the recording", id, func(s broadcast.Status) bool { return s.Recording.Duration > 0 })
		site.shows(live.LowLatencyURL, "#EXTM3U")
		setClocks(start.Add(length - time.Second))
		awaitStream("the end", id, func(s broadcast.Status) bool { return !s.State.IsOpen() })
		time.Sleep(2 * time.Second) // longer than a camera's retry delay
		if s, _ := board.node.RecordingParts().Lives.Get(catalog.RehearsalID(id)); isRunning(s) {
			t.Error("the camera is pulled between broadcasts")
		}
	}
	const replays = "/api/v1/videos?isLive=false"
	run(first, server)
	board.shows(replays, `"total":1`)
	server.stop()
	board.stop()
	board.start()
	run(first.Add(day), board)
	server.start()
	server.shows(replays, `"total":2`)

	// The studio requests the camera's status, which connects the camera for the preview.
	server.client = admin
	server.expect("200", "POST", "/api/v1/shoal/session", `{"username":"root","password":"`+apptest.RootPassword+`"}`, nil)
	server.retry("200", "GET", api+"/pull", "", nil)
	awaitStream("the preview", catalog.RehearsalID(id), isRunning)
	if s, _ := board.node.RecordingParts().Lives.Get(id); s.State.IsOpen() {
		t.Error("the preview is public")
	}
}

// TestCalendarEndWithoutQuorum ends a period on a node that has no quorum, and restarts that node.
func TestCalendarEndWithoutQuorum(t *testing.T) {
	t.Parallel()
	jar, _ := cookiejar.New(nil)
	client := &http.Client{Jar: jar, Transport: &http.Transport{DisableKeepAlives: true}}
	voter, standby := startRolloutNode(t, client, "voter", nil), startRolloutNode(t, client, "standby", nil)
	voter.cfg.Cluster.Listen = voter.node.Addr("cluster").String()
	voter.expect("200", "POST", "/api/v1/shoal/session", `{"username":"root","password":"`+apptest.RootPassword+`"}`, nil)
	var created struct{ Video struct{ UUID string } }
	voter.expect("200", "POST", "/api/v1/videos/live", `{"name":"Service","channelId":1,"privacy":1,"permanentLive":true}`, &created)
	calendar := "/api/v1/shoal/lives/" + created.Video.UUID + "/calendar"
	allDay := fmt.Sprintf(`{"timeZone":"UTC","times":[{"days":[1,2,3,4,5,6,7],"start":%q,"end":%[1]q}]}`, time.Now().UTC().Format("15:04"))
	voter.expect("200", "PUT", calendar, allDay, nil)
	standby.join(voter)
	awaitOnAir := func(n *rolloutNode, want bool) {
		t.Helper()
		eventually.NoError(n.t, fmt.Sprint("on the air: ", want), func() error {
			var reply struct{ Current any }
			if got := n.call("GET", calendar, "", &reply); got != "200" || (reply.Current != nil) != want {
				return fmt.Errorf("got %s, %v", got, reply)
			}
			return nil
		})
	}
	awaitOnAir(standby, true)
	voter.stop()
	standby.expect("409 live_not_running", "POST", "/api/v1/shoal/studio/"+created.Video.UUID+"/end", "", nil)
	awaitOnAir(standby, false)
	standby.stop()
	standby.start()
	awaitOnAir(standby, false)

	// Any other withdrawal waits for quorum too, but an ordinary edit does not.
	video := "/api/v1/videos/" + created.Video.UUID
	standby.expect("503 unavailable", "PUT", video, `{"name":"Service of the week"}`, nil)
	standby.expect("204", "PUT", video, `{"privacy":3}`, nil)
	standby.stop()
	standby.start()
	awaitPrivate := func(n *rolloutNode) {
		t.Helper()
		eventually.NoError(n.t, "the stream is private", func() error {
			var reply struct{ Privacy struct{ ID int } }
			if got := n.call("GET", video, "", &reply); got != "200" || reply.Privacy.ID != 3 {
				return fmt.Errorf("got %s, %v", got, reply)
			}
			return nil
		})
	}
	awaitPrivate(standby)
	voter.start()
	awaitPrivate(voter)
	awaitOnAir(voter, false)
}

// TestCalendarRemovedWithoutQuorum removes a calendar on a board whose line is down.
func TestCalendarRemovedWithoutQuorum(t *testing.T) {
	t.Parallel()
	jar, _ := cookiejar.New(nil)
	client := &http.Client{Jar: jar, Transport: &http.Transport{DisableKeepAlives: true}}
	server, board := startRolloutNode(t, client, "server", nil), startRolloutNode(t, client, "board", nil)
	server.cfg.Cluster.Listen = server.node.Addr("cluster").String()
	server.expect("200", "POST", "/api/v1/shoal/session", `{"username":"root","password":"`+apptest.RootPassword+`"}`, nil)
	board.join(server)
	server.retry("204", "PUT", "/api/v1/shoal/cluster/voter", fmt.Sprintf(`{"node":%q}`, server.node.ClusterID()), nil)
	var created struct{ Video struct{ UUID string } }
	server.expect("200", "POST", "/api/v1/videos/live", `{"name":"Service","channelId":1,"privacy":1,"permanentLive":true}`, &created)
	calendar := "/api/v1/shoal/lives/" + created.Video.UUID + "/calendar"
	board.retry("200", "PUT", calendar, `{"timeZone":"UTC","times":[{"days":[1,2,3,4,5,6,7],"start":"00:00","end":"00:00"}]}`, nil)
	wantRemoved := func(n *rolloutNode) {
		t.Helper()
		var reply struct{ Value any }
		n.expect("200", "GET", calendar, "", &reply)
		if reply.Value != nil {
			t.Errorf("the calendar is %v", reply.Value)
		}
	}
	server.stop()
	board.expect("204", "DELETE", calendar, "", nil)
	wantRemoved(board)
	const minute = `{"minutes":1}`
	board.expect("409 live_not_running", "POST", calendar+"/extend", minute, nil) // the calendar holds the stream back
	server.start()
	// Before the removal has arrived, Extend would succeed and keep the stream on the air.
	eventually.NoError(server.t, "the removal arrives", func() error {
		var reply struct{ Value any }
		server.retry("200", "GET", calendar, "", &reply)
		if reply.Value != nil {
			return fmt.Errorf("the calendar is %v", reply.Value)
		}
		return nil
	})
	server.retry("404", "POST", calendar+"/extend", minute, nil)
	wantRemoved(server)
	var studio shape.EventSettings
	server.expect("200", "GET", "/api/v1/shoal/studio/"+created.Video.UUID, "", &studio)
	if !studio.Rehearsing {
		t.Error("the stream does not wait for Go live")
	}
}

// TestCalendarHTTPPull broadcasts one period of an endless MP3 stream.
func TestCalendarHTTPPull(t *testing.T) {
	t.Parallel()
	frame := make([]byte, 384) // 24 ms of silence at 128 kbit/s and 48 kHz
	copy(frame, "\xff\xfb\x94\x00")
	source := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Content-Type", "audio/mpeg")
		for range retry.Poll(r.Context(), 240*time.Millisecond) {
			_, _ = w.Write(bytes.Repeat(frame, 10))
		}
	}))
	t.Cleanup(source.Close)
	jar, _ := cookiejar.New(nil)
	n := startRolloutNode(t, &http.Client{Jar: jar, Transport: &http.Transport{DisableKeepAlives: true}}, "board", nil)
	n.expect("200", "POST", "/api/v1/shoal/session", `{"username":"root","password":"`+apptest.RootPassword+`"}`, nil)
	var created struct{ Video struct{ UUID string } }
	n.expect("200", "POST", "/api/v1/videos/live", `{"name":"Service","channelId":1,"privacy":1,"permanentLive":true}`, &created)
	id, api := media.LiveID(created.Video.UUID), "/api/v1/shoal/lives/"+created.Video.UUID
	start := time.Now().UTC().Add(10 * time.Minute).Truncate(time.Minute)
	end := start.Add(10 * time.Minute)
	n.expect("200", "PUT", api+"/calendar", fmt.Sprintf(`{"timeZone":"UTC","times":[{"days":[1,2,3,4,5,6,7],"start":%q,"end":%q}]}`,
		start.Format("15:04"), end.Format("15:04")), nil)
	n.expect("200", "PUT", api+"/pull", fmt.Sprintf(`{"url":%q}`, source.URL), nil)
	awaitOpen := func(what string, id media.LiveID, want bool) {
		t.Helper()
		eventually.NoError(n.t, what, func() error {
			if s, _ := n.node.RecordingParts().Lives.Get(id); s.State.IsOpen() != want {
				return fmt.Errorf("the stream is %v", s.State)
			}
			return nil
		})
	}
	awaitOpen("the rehearsal", catalog.RehearsalID(id), true)
	awaitOpen("no broadcast before the start", id, false)
	n.clock.set(time.Until(start))
	awaitOpen("the start", id, true)
	n.clock.set(time.Until(end))
	awaitOpen("the end", id, false)
}
