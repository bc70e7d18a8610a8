package web_test

import (
	"bytes"
	"io/fs"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"testing"

	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/browser"
)

// TestAudienceLimits applies a hall's limit below the stream's bit rate, which has room for the first
// guest and the crew.
func TestAudienceLimits(t *testing.T) {
	t.Parallel() // it mostly waits
	s := ownSite(t, "--moq.max-connections", "50")
	owner := s.newUser(roleUser)
	live := owner.newStream("Winter concert", object{"saveReplay": true, "permanentLive": true})
	limitHall := func() { s.root.put("/shoal/hall-check/budget", object{"phones": 1, "bitRate": 16_000}) }
	limitHall()
	stop := s.publish(live)

	phone := browser.Emulation{Width: 390, Height: 844}
	laptop := browser.Emulation{Width: 1366, Height: 768}
	studio := s.openAs(owner, laptop)
	first := s.open(phone)
	second := s.open(phone)
	watchURL := s.URL + "/w/" + live.uuid
	const hall = "#limit-list [data-kind=hall]"
	audit := func(t *testing.T, p *browser.Page, name string) {
		t.Helper()
		p.Emulate(phone)
		p.Do(`document.querySelector('#limits').scrollIntoView({block: 'end'})`)
		auditPage(t, p, name+"-390")
		p.Emulate(laptop)
		auditPage(t, p, name+"-1366")
	}

	t.Run("the preview leaves the first guest's place free", func(t *testing.T) {
		studio.Goto(s.URL + "/studio/" + live.uuid)
		studio.Wait(waitTimeout, playing+` && `+contains(hall, "1 place left"))
		studio.Wait(waitTimeout, visible(hall+" .limit-warning")+` && `+contains(hall, "checked for 16 kbit/s"))
		first.Goto(watchURL)
		first.Wait(waitTimeout, playing)
	})
	t.Run("a waiting guest counts once", func(t *testing.T) {
		second.Goto(watchURL)
		second.Wait(waitTimeout, status("The server is full"))
		studio.Wait(waitTimeout, contains(hall, "1 person refused"))
		second.Reload()
		second.Wait(waitTimeout, status("The server is full"))
	})
	t.Run("the owner plays in a full hall", func(t *testing.T) {
		playlists := s.count(".m3u8")
		studio.Goto(watchURL)
		studio.Wait(waitTimeout, playing)
		if s.count(".m3u8") > playlists {
			t.Error("the owner's player had to fall back from WebSocket to HLS")
		}
		studio.Goto(s.URL + "/studio/" + live.uuid)
		studio.Wait(waitTimeout, playing+` && `+contains(hall, "No places left")+` && `+contains(hall, "1 person refused"))
		studio.Wait(waitTimeout, contains(hall, "An administrator can lift")+` && !`+visible(hall+" button"))
		audit(t, studio, "limits-owner")
		if got := owner.status("POST", "/shoal/studio/"+live.uuid+"/limits/lift", object{"kind": "hall"}); got != http.StatusForbidden {
			t.Errorf("the owner's attempt to lift the limit got status %d", got)
		}
		studio.Goto(s.URL + "/studio")
	})

	admin := s.openAs(s.root, laptop)
	t.Run("one click lifts the limit", func(t *testing.T) {
		admin.Goto(s.URL + "/studio/" + live.uuid)
		admin.Wait(waitTimeout, playing+` && `+visible(hall+" button"))
		audit(t, admin, "limits-admin")
		admin.Click(hall + " button")
		admin.Wait(waitTimeout, `!document.querySelector('`+hall+`') && document.activeElement.id === 'limits-outcome'`)
		second.Wait(waitTimeout, playing)
	})
	t.Run("a budget is offered behind a proxy", func(t *testing.T) {
		admin.Wait(waitTimeout, `!`+visible("#proxy-advice"))
		target, err := url.Parse(s.base)
		assert.NoError(t, err)
		front := httptest.NewServer(httputil.NewSingleHostReverseProxy(target))
		defer front.Close()
		for range 8 {
			body(t, get(t, front.URL+"/static/streaming-playlists/hls/"+live.uuid+"/master.m3u8"))
		}
		admin.Wait(waitTimeout, visible("#proxy-form"))
		audit(t, admin, "limits-proxy")
		admin.Do(fill("#proxy-form", map[string]string{"bitRate": "40"}))
		submit(admin, "#proxy-form")
		const uplink = "#limit-list [data-kind=uplink]"
		admin.Wait(waitTimeout, contains(uplink, "40 Mbit/s")+` && `+contains(uplink, "places left")+` && !`+visible("#proxy-advice"))
		admin.Click(uplink + " button")
		admin.Wait(waitTimeout, `!document.querySelector('`+uplink+`')`)
	})
	t.Run("limits that cannot be removed", func(t *testing.T) {
		// One node on loopback has no line to measure and no peers, and its memory cannot be filled cheaply.
		s.rewrite("/api/v1/shoal/studio/"+live.uuid+"/limits", func(reply object) {
			reply["nodes"] = []object{
				{"node": "a", "name": "board", "limits": []object{
					{"kind": "measured", "state": "lifted", "bitRate": 0, "refused": 17},
					{"kind": "memory", "state": "past", "bitRate": 0, "refused": 2},
				}},
				{"node": "b", "name": "server", "uplinkConfigured": true, "limits": []object{
					{"kind": "uplink", "state": "active", "bitRate": 50_000_000, "placesLeft": 12, "refused": 0},
				}},
				{"node": "c", "name": "spare", "unknown": true, "limits": []object{}},
			}
		})
		defer s.restore()
		for _, text := range []string{"Lifted until the broadcast ends", "limits.memory_bytes", "limits.uplink_bit_rate", "on spare"} {
			admin.Wait(waitTimeout, contains("#limit-list", text))
		}
		admin.Wait(waitTimeout, `!document.querySelector('#limit-list button:not([hidden])')`)
		audit(t, admin, "limits-cluster")
		admin.Goto(s.URL + "/studio")
	})
	t.Run("a refused download says why", func(t *testing.T) {
		first.Goto(s.URL + "/about")
		stop()
		replay := s.root.await("/shoal/lives/"+live.uuid, "nextRef", anyValue{}).text("nextRef")
		limitHall()
		guest := client{t: t, base: s.base}
		eventually(t, func() string {
			guest.post("/videos/"+replay+"/views", object{"currentTime": 1, "sessionId": "anotherguest"})
			if guest.get("/shoal/lives/"+replay).at("full") != true {
				return "the hall is not full"
			}
			return ""
		})
		second.Goto(s.URL + "/w/" + replay)
		second.Wait(waitTimeout, visible("#download"))
		guest.post("/videos/"+replay+"/views", object{"currentTime": 2, "sessionId": "anotherguest"})
		second.Click("#download")
		second.Wait(waitTimeout, visible("#download-failure")+` && `+contains("#download-failure", "The server is full"))
		auditPage(t, second, "limits-download")

		studio.Goto(s.URL + "/my/videos/" + replay)
		studio.Wait(waitTimeout, visible("#download"))
		expectDownload(t, studio)

		s.root.call("DELETE", "/shoal/hall-check/budget", nil)
		expectDownload(t, second)
		second.Wait(waitTimeout, `!`+visible("#download-failure"))
	})
}

// expectDownload clicks Download, and waits until the browser has saved the whole video.
func expectDownload(t *testing.T, p *browser.Page) {
	t.Helper()
	saved := os.DirFS(p.SaveDownloads())
	p.Click("#download")
	eventually(t, func() string {
		names, err := fs.Glob(saved, "*.mp4")
		assert.NoError(t, err)
		if len(names) == 0 {
			return "no video was saved"
		}
		data, err := fs.ReadFile(saved, names[0])
		assert.NoError(t, err)
		if !bytes.Contains(data, []byte("mdat")) {
			return "the saved file has no media"
		}
		return ""
	})
}
