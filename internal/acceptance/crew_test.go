//go:build linux

package acceptance

import (
	"context"
	"fmt"
	"net/http"
	"sync"
	"testing"
	"time"

	"shoal/internal/simulate/encoder"
	"shoal/internal/sys/retry"
	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/browser"
	"shoal/internal/testkit/mediacheck"
	"shoal/internal/testkit/node"
	"shoal/internal/testkit/testenv"
)

const crewPassword = "stage left"

// addRegularUser creates a user and logs in.
func (h *site) addRegularUser(name string) *node.Account {
	h.mustCall(http.MethodPost, "/api/v1/users", map[string]any{"username": name, "password": crewPassword}, nil)
	account, err := h.node.LogIn(waitContext(h.T), name, crewPassword)
	assert.NoError(h.T, err)
	return account
}

// inviteCrew invites a user to root_channel, and returns the invitation's path.
func (h *site) inviteCrew(name string) string {
	const crew = "/api/v1/video-channels/root_channel/collaborators/"
	var reply struct{ Collaborator struct{ ID int } }
	h.mustCall(http.MethodPost, crew+"invite", map[string]any{"accountHandle": name}, &reply)
	return fmt.Sprint(crew, reply.Collaborator.ID)
}

// publishAndReconnect publishes a clip until stop is called. Like OBS, it retries when it is cut off.
func (h *site) publishAndReconnect(in ingestEndpoint, c *encoder.Clip) (stop func()) {
	ctx, cancel := context.WithCancel(h.Context())
	var running sync.WaitGroup
	running.Go(func() {
		for range retry.Poll(ctx, 2*time.Second) {
			_ = (&encoder.Publisher{URL: in.address(), Source: c.Loop(), Abort: true}).Run(ctx) // the studio shows a failure
		}
	})
	h.Cleanup(running.Wait)
	return cancel
}

// TestCrewContinuesStream ends a one-time stream by accident, and continues it with the same key.
func TestCrewContinuesStream(t *testing.T) {
	parallel(t, 10*time.Second)
	h := newSite(t, node.Options{})
	crew := &site{T: t, Account: h.addRegularUser("crew"), node: h.node, channel: h.channel}
	const limit = "/api/v1/shoal/video-channels/root_channel/stream-limit"
	h.expectStatus(crew.Account, http.StatusForbidden, http.MethodGet, limit, nil)
	crew.mustCall(http.MethodPost, h.inviteCrew("crew")+"/accept", nil, nil)
	v, in := crew.createLive("Main hall", nil)

	var before, after struct {
		Reason         string
		Limit, Streams int
	}
	crew.mustCall(http.MethodGet, limit, nil, &before)
	h.mustCall(http.MethodPut, "/api/v1/shoal/setup", map[string]any{"instanceName": "Conference", "replays": true, "events": true}, nil)
	crew.mustCall(http.MethodGet, limit, nil, &after)
	if t.Logf("limit: %v before the setup, %v after", before, after); fmt.Sprint(before) != "{user 3 1}" || after.Reason != "memory" || after.Limit < 4 {
		t.Error("want only memory to limit an events site")
	}

	studio := "/api/v1/shoal/studio/" + v.UUID
	broadcast := func() video {
		end := crew.publishUntilEnd(v.UUID, in, clip(t, "25 small").Loop())
		h.waitFor("the broadcast is recorded", func() bool { return h.studioOf(v.UUID).Recording.Seconds >= 1 })
		h.expectStatus(crew.Account, http.StatusConflict, http.MethodPost, studio+"/reopen", nil)
		end()
		replay, _ := h.awaitVideo(v.UUID, "a replay", func(v video) bool { return isReplay(v) && len(v.StreamingPlaylists[0].Files) > 0 })
		return replay
	}
	playlist := func(v video) string {
		return string(h.mustGet(waitContext(t), h.node.URL("/static/streaming-playlists/hls/"+v.UUID+"/"+v.UUID+"-main.m3u8")))
	}
	first := playlist(broadcast())
	var reply struct{ Replay string }
	crew.mustCall(http.MethodPost, studio+"/reopen", nil, &reply)
	crew.awaitStudio(v.UUID, "waiting", "")
	second := broadcast()
	if playlist(second) == first {
		t.Error("the link still serves the first replay")
	}
	for _, v := range []video{h.video(reply.Replay), second} {
		if got, warnings, err := mediacheck.Decode(waitContext(t), v.StreamingPlaylists[0].PlaylistURL, 20); err != nil || warnings != "" || got.Video == 0 {
			t.Errorf("decoding %s: %+v, %v, %s", v.Name, got, err, warnings)
		}
	}
}

// addCrew creates an invitation, and returns its path. It starts on the list of streams.
func (p adminTab) addCrew() string {
	p.t.Helper()
	p.press("#crew-link")
	p.awaitText("#members-none", "")
	p.press("#link-form [type=submit]")
	p.awaitText("#invitation code", "")
	return "/invitation" + browser.Eval[string](p.Page, `new URL(document.querySelector("#invitation code").textContent).hash`)
}

// joinCrew creates an account. It starts on an invitation's page, and ends on the list of streams.
func (p adminTab) joinCrew(name string) {
	p.t.Helper()
	p.enter("#username", name)
	p.checkLayout("crew-invitation")
	p.enter("#password", crewPassword+"\r")
	p.awaitText("#lives .row", "")
}

// watchAllRooms opens the monitor from the list of streams, and waits until the given number of rooms
// have video and an audio level, and all fit on a laptop's screen.
func (p adminTab) watchAllRooms(playing int) {
	p.t.Helper()
	p.Emulate(browser.Emulation{Width: 1366, Height: 768})
	p.press("#monitor-link")
	p.Wait(waitTimeout, fmt.Sprintf(`document.querySelectorAll(".monitor-cover[hidden]").length === %d`, playing))
	p.Click("h1") // browsers measure audio only after a click
	p.Wait(waitTimeout, fmt.Sprintf(`[...document.querySelectorAll(".monitor-room [role=meter]")].filter((m) => m.ariaValueNow > -60).length === %d`, playing))
	p.Wait(waitTimeout, `document.querySelector("#monitor-rooms").getBoundingClientRect().bottom <= innerHeight`)
}

// switchRoom moves a guest from one watch page to another.
func (p adminTab) switchRoom(uuid string) {
	p.t.Helper()
	p.press(`#rooms a[href$="` + uuid + `"]`)
	p.awaitText(`#rooms a[aria-current][href$="`+uuid+`"]`, "")
	p.awaitText(`#player[data-phase="playing"]`, "")
}

// TestCrewPages follows an owner, a crew member and a guest through an event with four rooms.
//
//shoal:test studio
func TestCrewPages(t *testing.T) {
	testenv.SoakOnly(t)
	parallelHeavy(t, 90*time.Second)
	h := newSite(t, node.Options{Args: withMoQ()})
	var rooms []string
	var encoders []ingestEndpoint
	for i, name := range []string{"Main hall", "Workshop", "Library <b>", "Lightning talks in the courtyard"} {
		v, in := h.createLive(name, map[string]any{"rehearsal": i == 2, "absenceTimeout": 900})
		rooms, encoders = append(rooms, v.UUID), append(encoders, in)
	}
	b := browser.StartLowCPU(t)
	open := func(path string) adminTab {
		p := adminTab{b.Open(t, laptopWindow), t}
		p.Goto(h.node.URL(path))
		return p
	}
	owner := open("/login")
	owner.logIn()
	owner.Goto(h.node.URL("/studio"))
	owner.press("#create-link")
	owner.awaitText("#create-limit", "stream number 5, but only 3")
	owner.checkLayout("crew-limit")
	owner.Goto(h.node.URL("/setup"))
	owner.press("#purpose-event")
	owner.enter("#instance-name", "Conference\r")
	invitation := owner.addCrew()
	owner.press("#crew-by-name summary")
	owner.expectRejected("#crew-name", "nobody", "no such user")
	owner.checkLayout("crew")

	crew := open(invitation)
	crew.joinCrew("camera")
	var crash func()
	source := h.tinyClip("-r 5 -g 5")
	for _, in := range encoders {
		crash = h.publishAndReconnect(in, source)
	}
	crew.AddInitScript(`window.playerLog = []; console.info = (...words) => playerLog.push(Math.round(performance.now()) + " ms " + words.join(" "))`)
	defer func() {
		t.Log(browser.Eval[string](crew.Page, `window.playerLog?.join("\n") ?? ""`))
		keepScreenshot(t, "crew-last.png", crew.Page)
	}()
	crew.watchAllRooms(4)
	crew.awaitText(".monitor-room:nth-child(3)", "Rehearsal")
	crew.press(".monitor-room [aria-pressed]")
	crew.Wait(waitTimeout, `[...document.querySelectorAll("video")].map((v) => +v.muted).join() === "0,1,1,1"`)
	crash()
	crew.awaitText(`.monitor-room[data-level="error"]`, "No source is connected")
	guest := open("/w/" + rooms[1])
	guest.switchRoom(rooms[0])
	guest.checkLayout("crew-guest")
	crew.awaitText(".monitor-room:first-child", "1 viewer")
	keepScreenshot(t, "crew-monitor.png", crew.Page)
	crew.checkLayout("crew-monitor")

	crew.press(".monitor-room a")
	crew.press("#end")
	crew.press("#confirm-yes")
	guest.awaitText(`#player[data-phase="offered"]`, "")
	crew.awaitText("#reopen", "")
	crew.checkLayout("crew-ended")
	crew.press("#reopen")
	crew.press("#confirm-yes")
	crew.awaitText("#state", "Live")
	guest.awaitText(`#player[data-phase="playing"]`, "")
	guest.awaitText("#badge", "Live")
	guest.Goto("about:blank")

	crew.Goto(h.node.URL("/my/monitor?transport=hls"))
	crew.Wait(waitTimeout, `document.querySelectorAll(".monitor-cover[hidden]").length >= 3`)
	owner.press("#members button")
	owner.awaitText("#crew-removal", "Send the new links")
	owner.checkLayout("crew-removal")
	owner.press("#crew-removal [type=submit]")
	began := time.Now()
	crew.awaitText("#monitor-none", "")
	testenv.Within(t, "emptying a former member's monitor", time.Since(began), 10*time.Second)
}

// TestCrewCamera checks that a member's studio stops sending when the member is removed.
//
//shoal:test studio
func TestCrewCamera(t *testing.T) {
	testenv.SoakOnly(t)
	parallelHeavy(t, 30*time.Second)
	h := newSite(t, whepOptions())
	account := h.addRegularUser("camera")
	member := h.inviteCrew("camera")
	assert.NoError(t, account.Call(waitContext(t), http.MethodPost, member+"/accept", nil, nil))
	v, _ := h.createLive("Main hall", nil)
	p := adminTab{startCaptureBrowser(t, 5).Open(t, laptopWindow), t}
	p.Goto(h.node.URL("/login"))
	p.enter("#username", "camera")
	p.enter("#password", crewPassword+"\r")
	p.Wait(waitTimeout, `location.pathname !== "/login"`)
	p.Goto(h.node.URL("/studio/" + v.UUID))
	p.press("#source-browser")
	p.press("#browser-start")
	p.awaitText("#state", "Live")
	h.mustCall(http.MethodDelete, member, nil, nil)
	began := time.Now()
	h.awaitVideo(v.UUID, "off the air", func(v video) bool { return !onAir(v) })
	testenv.Within(t, "stopping the camera", time.Since(began), 10*time.Second)
}
