//go:build linux

package acceptance

import (
	"context"
	"flag"
	"fmt"
	"net/http"
	"strings"
	"sync"
	"testing"
	"time"

	"shoal/internal/simulate/encoder"
	"shoal/internal/sys/retry"
	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/browser"
	"shoal/internal/testkit/mediacheck"
	testnet "shoal/internal/testkit/net"
	"shoal/internal/testkit/node"
	"shoal/internal/testkit/testenv"
)

var delayPlayers = flag.String("delay-players", "WebTransport WebRTC WebSocket HLS hls.js", "the players in the long form of TestSafetyDelay")

var longOutage = flag.Duration("long-outage", 5*time.Minute, "the outage in TestLongOutage")

// outageEvent is a stream with a replay at a venue whose line fails.
type outageEvent struct {
	*uplink
	studio  *site // on the board
	uuid    string
	clip    *encoder.Clip
	delay   time.Duration
	beganAt time.Time
	hall    *frameReader
	stop    func() // disconnects the encoder
}

func newOutageEvent(t *testing.T, bitRate string, delay time.Duration) *outageEvent {
	u := newUplink(t, node.Options{Args: withMoQ("--http", ":8080", "--webrtc", ":8189")})
	u.net.All(venueLine(0))
	u.server.Pair(waitContext(t), u.board)
	t.Cleanup(func() {
		if t.Failed() {
			t.Logf("board:\n%s\nserver:\n%s", u.board.Log(), u.server.Log())
		}
	})
	e := &outageEvent{uplink: u, studio: logInAsRoot(t, u.board), clip: noisyClip(t, bitRate), delay: delay}
	v, _ := e.studio.createLive("Concert", map[string]any{"permanentLive": true, "absenceTimeout": 900})
	if e.uuid = v.UUID; delay > 0 {
		e.set("delay", map[string]any{"seconds": delay.Seconds()})
	}
	return e
}

func (e *outageEvent) set(name string, value any) {
	e.studio.mustCall(http.MethodPut, "/api/v1/shoal/lives/"+e.uuid+"/"+name, value, nil)
}

func (e *outageEvent) file(name string) string {
	return "/static/streaming-playlists/hls/" + e.uuid + "/" + name
}

// begin starts the encoder and a viewer in the hall.
func (e *outageEvent) begin() {
	e.startEncoder()
	e.hall = e.read(e.board, e.boardHost, "classic-main.m3u8")
}

func (e *outageEvent) startEncoder() {
	address := e.studio.ingestOf(e.uuid).address()
	publisher := encoder.Publisher{URL: e.board.Server() + address[strings.LastIndex(address, "/"):], Source: e.clip.Loop()}
	ctx, cancel := context.WithCancel(e.t.Context())
	var publishing sync.WaitGroup
	e.stop = func() { cancel(); publishing.Wait() }
	e.t.Cleanup(e.stop)
	e.beganAt = time.Now()
	publishing.Go(func() { _ = e.boardHost.Do(func() { _ = publisher.Run(ctx) }) }) // a failure shows in the hall
}

func (e *outageEvent) read(n *node.Node, host *testnet.Host, playlist string) *frameReader {
	awaitBody(e.t, n, e.file(playlist), "#EXTINF")
	return readFrames(e.t, host, e.clip, "-live_start_index", "0", "-i", n.URL(e.file(playlist)))
}

// framesSent is a lower bound that allows for the encoder's start.
func (e *outageEvent) framesSent() int {
	return int(time.Since(e.beganAt).Seconds()-3) * paintedFrameRate
}

// publicStatus returns the state and the break message that the server's viewers get.
func (e *outageEvent) publicStatus() string {
	var s struct{ State, BreakMessage string }
	assert.NoError(e.t, e.server.Anonymous().Call(waitContext(e.t), http.MethodGet, "/api/v1/shoal/lives/"+e.uuid, nil, &s))
	return strings.TrimSpace(s.State + " " + s.BreakMessage)
}

// awaitDelayed checks that the server's status changes no earlier than one delay after its cause.
func (e *outageEvent) awaitDelayed(cause time.Time, want string) {
	e.t.Helper()
	for range retry.Poll(e.within(e.delay+waitTimeout), 500*time.Millisecond) {
		if e.publicStatus() != want {
			continue
		}
		if e.t.Logf("%q after %v", want, ms(time.Since(cause))); time.Since(cause) < e.delay {
			e.t.Errorf("the delay is %v", e.delay)
		}
		return
	}
	e.t.Fatalf("the server reports %q, want %q", e.publicStatus(), want)
}

func (e *outageEvent) cutLine(length time.Duration, meanwhile func()) {
	e.net.Isolate(e.boardHost)
	ctx, cancel := context.WithTimeout(e.t.Context(), length)
	defer cancel()
	for range retry.Poll(ctx, time.Second) {
		meanwhile()
	}
	e.net.Heal()
}

func (e *outageEvent) end() {
	e.stop()
	e.studio.mustCall(http.MethodPost, "/api/v1/shoal/studio/"+e.uuid+"/end", nil, nil)
}

// checkReplay checks the server's copy of the replay, with the board off.
func (e *outageEvent) checkReplay(frames int) {
	var replays struct{ Data []video }
	e.studio.waitFor("the replay is listed", func() bool {
		return e.server.Anonymous().Call(waitContext(e.t), http.MethodGet, "/api/v1/videos?isLive=false", nil, &replays) == nil && len(replays.Data) == 1
	})
	e.checkMemory()
	e.board.Kill()
	url := logInAsRoot(e.t, e.server).video(replays.Data[0].UUID).StreamingPlaylists[0].PlaylistURL
	e.checkWhole("replay", readFrames(e.t, e.serverHost, e.clip, "-i", url), frames)
}

// openPlayers plays the stream from the server over the named transports, the default one, or with stock hls.js.
func (e *outageEvent) openPlayers(names ...string) map[string]*browser.Page {
	b := browser.StartInNamespace(e.t, e.serverHost.Namespace(), "no-proxy-server", browser.WithoutMDNS)
	modules, err := mediacheck.PlayerHandler()
	assert.NoError(e.t, err)
	listener, err := e.serverHost.Listen(8090)
	assert.NoError(e.t, err)
	web := &http.Server{Handler: modules}
	go func() { _ = web.Serve(listener) }()
	e.t.Cleanup(func() { _ = web.Close() })
	pages := map[string]*browser.Page{}
	for _, name := range names {
		p := b.Open(e.t, smallWindow)
		p.AddInitScript(recordEvents)
		if name == "hls.js" {
			p.Goto(fmt.Sprintf("http://%s:8090/modules/", e.serverHost.Addr))
			p.Do(strings.Replace(stockPlayers, `"hls.js-1.5", `, "", 1))
			p.Wait(waitTimeout, `window.all !== undefined`)
			p.Do(fmt.Sprintf(`play("http://%s:8080%s")`, e.serverHost.Addr, e.file("classic.m3u8?rewind=1")))
		} else if name == "default" {
			p.Goto("http://127.0.0.1:8080/w/" + e.uuid)
		} else {
			openOver(e.t, p, "http://127.0.0.1:8080/w/"+e.uuid+"?transport="+strings.Replace(strings.ToLower(name), "webrtc", "whep", 1), name)
		}
		p.Wait(waitTimeout, `document.querySelector("video")?.currentTime > 0`)
		p.Do(pauseMeter)
		pages[name] = p
	}
	const control = 10 * time.Second // shows the stalls that a busy machine causes
	time.Sleep(control)
	for name, p := range pages {
		e.t.Logf("%s: stalled for %.0f ms while starting", name, browser.Eval[float64](p, `meter.stalled`))
		p.Do(`meter.stalled = 0`)
	}
	return pages
}

// The outage is long enough that the board must read its recording.
//
//shoal:test delivery
func TestSafetyDelay(t *testing.T) {
	parallel(t, 90*time.Second)
	bitRate, delay, outage, full := "300k", 30*time.Second, 13*time.Second, testenv.Bench() || testenv.Soak()
	if full {
		bitRate, delay, outage = "3M", time.Minute, 45*time.Second
	}
	e := newOutageEvent(t, bitRate, delay)
	target := e.startPublicService()
	e.set("restream", map[string]any{"targets": []restreamTarget{{URL: target.url + "/concert"}}})
	e.begin()
	e.studio.waitFor("the server holds the stream back", func() bool { return e.publicStatus() != "live" })
	e.awaitDelayed(e.beganAt, "live")
	remote := e.read(e.server, e.serverHost, "classic-main.m3u8?rewind=1")
	var players map[string]*browser.Page
	if full {
		players = e.openPlayers(strings.Fields(*delayPlayers)...)
	}

	e.cutLine(outage, func() {
		if status := e.publicStatus(); status != "live" {
			t.Errorf("during the outage, the server reports %q", status)
		}
	})
	sent := e.framesSent()
	if full {
		time.Sleep(delay) // until the players have passed the outage
		sent = e.framesSent()
	}
	for name, p := range players {
		p.Wait(waitTimeout, `meter.steady > 0`)
		stalled := time.Duration(browser.Eval[float64](p, `meter.stalled`)) * time.Millisecond
		if name != "hls.js" && !browser.Eval[bool](p, playsOver(name)) {
			t.Logf("%s: the player has left that transport", name)
		}
		t.Log(name, browser.Eval[[]string](p, `events`))
		testenv.Within(t, name+": the stall", stalled, 0)
		p.Goto("about:blank")
	}
	e.checkWhole("hall", e.hall, sent)

	e.timeWrite(0, waitTimeout)
	pausedAt := time.Now()
	e.set("break", map[string]any{"message": "Interval"})
	e.studio.awaitEvent(e.uuid, "the break", isOnBreak)
	time.Sleep(4 * time.Second)
	endedAt := time.Now()
	e.end()
	e.awaitDelayed(pausedAt, "interrupted Interval")
	if v := e.studio.video(e.uuid); v.State.ID == waiting && time.Since(endedAt) < delay {
		t.Error("remote instances learn of the end before their viewers reach it")
	}
	e.awaitDelayed(endedAt, "ended")
	e.checkWhole("server", remote, sent)
	// The restream may begin at the second keyframe.
	e.checkWhole("restream", readFrames(t, e.serverHost, e.clip, "-i", target.recording("concert")), sent-2*paintedFrameRate)
	e.checkReplay(sent)
}

// The next broadcast begins while the server still holds back the previous one, and lacks its end.
//
//shoal:test delivery
func TestSafetyDelayNextBroadcast(t *testing.T) {
	parallel(t, 80*time.Second)
	e := newOutageEvent(t, "300k", 30*time.Second)
	e.startEncoder()
	e.studio.waitFor("the server holds the stream back", func() bool { return e.publicStatus() != "live" })
	e.awaitDelayed(e.beganAt, "live")
	remote := e.read(e.server, e.serverHost, "classic-main.m3u8?rewind=1")

	// The outage is long enough that the board must read the first broadcast's recording.
	e.net.Isolate(e.boardHost)
	time.Sleep(12 * time.Second)
	sent, endedAt := e.framesSent(), time.Now()
	e.end()
	time.Sleep(3 * time.Second) // so that the end lasts long enough to be seen
	e.startEncoder()
	e.studio.awaitEvent(e.uuid, "the next broadcast", func(s eventState) bool { return s.State == "live" })
	e.net.Heal()

	e.awaitDelayed(endedAt, "ended")
	e.checkWhole("server", remote, sent)
	e.awaitDelayed(e.beganAt, "live")
	awaitBody(t, e.server, e.file("main.m3u8"), "#EXT-X-PART")
	e.checkReplay(sent)
}

// A change of privacy does not wait for the delay, and does not publish the media that is in it.
//
//shoal:test delivery
func TestSafetyDelayPrivacy(t *testing.T) {
	parallel(t, 50*time.Second)
	const public, private = 1, 3
	e := newOutageEvent(t, "300k", 30*time.Second)
	admin := logInAsRoot(t, e.server)
	check := func(privacy, want int) {
		t.Helper()
		admin.mustCall(http.MethodPut, "/api/v1/videos/"+e.uuid, map[string]any{"privacy": privacy}, nil)
		if status, _, err := e.server.Get(waitContext(t), e.server.URL(e.file("main.m3u8"))); status != want {
			t.Errorf("privacy %d: status %d, %v; want %d", privacy, status, err, want)
		}
	}
	check(private, http.StatusForbidden)
	e.startEncoder()
	e.studio.awaitEvent(e.uuid, "private media", func(s eventState) bool { return s.Recording.Seconds >= 4 })
	publishedAt := time.Now()
	check(public, http.StatusNotFound)
	time.Sleep(e.delay - 10*time.Second)
	if awaitBody(t, e.server, e.file("main.m3u8"), "#EXT-X-PART"); time.Since(publishedAt) < e.delay {
		t.Errorf("the server played private media after %v", time.Since(publishedAt))
	}
	check(private, http.StatusForbidden)
	e.end()
	check(public, http.StatusNotFound)
	var replays struct{ Total int }
	if err := e.server.Anonymous().Call(waitContext(t), http.MethodGet, "/api/v1/videos?isLive=false", nil, &replays); err != nil || replays.Total > 0 {
		t.Errorf("%d public replays, %v", replays.Total, err)
	}
}

//shoal:test delivery
func TestLongOutage(t *testing.T) {
	if !testenv.Bench() {
		testenv.SoakOnly(t)
	}
	for _, delay := range []time.Duration{0, time.Minute} {
		t.Run(fmt.Sprint("delay ", delay), func(t *testing.T) {
			t.Parallel() // they mostly wait
			e := newOutageEvent(t, "3M", delay)
			e.begin()
			time.Sleep(delay + 10*time.Second)
			p := e.openPlayers("default")["default"]
			e.cutLine(*longOutage, func() {})
			returnedAt, sent := time.Now(), e.framesSent()
			p.Do(`meter.stalled = 0; console.info("the line is back")`)
			e.studio.waitFor("the stream is live again", func() bool { return e.publicStatus() == "live" })
			t.Logf("the server had media after %v", ms(time.Since(returnedAt)))
			p.Wait(waitTimeout, `meter.stalled > 0`) // counted when the pause ends
			t.Logf("the player continued after %v", ms(time.Since(returnedAt)))
			testenv.Within(t, "resuming playback", time.Since(returnedAt), 3*time.Second)
			t.Log(browser.Eval[[]string](p, `events.slice(-20)`))
			p.Goto("about:blank")

			for range retry.Poll(e.within(8*time.Minute), 2*time.Second) {
				_, list, _ := e.server.Get(waitContext(t), e.server.URL(e.file("dvr-main.m3u8")))
				listed := time.Duration(strings.Count(string(list), "#EXTINF")) * 2 * time.Second
				if listed > time.Since(e.beganAt)-delay-20*time.Second {
					t.Logf("rewind crossed the outage after %v", ms(time.Since(returnedAt)))
					break
				}
			}
			sent += 20 * paintedFrameRate
			e.checkWhole("rewind", e.read(e.server, e.serverHost, "dvr-main.m3u8"), sent)
			sent = e.framesSent()
			e.checkWhole("hall", e.hall, sent)
			e.end()
			time.Sleep(delay)
			e.checkReplay(sent)
		})
	}
}
