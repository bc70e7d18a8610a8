package screenshots

import (
	"net/http/httptest"
	"net/http/httputil"
	"testing"
	"time"

	"shoal/internal/testkit/browser"
)

// TestVenue follows docs/venue.md.
func TestVenue(t *testing.T) {
	s := startSite(t)
	p := s.setUp("Events", "Town Hall")

	p.click("Admin", "Reach people at home", "Capacity")
	p.fill("Uplink budget per server", "400")
	p.save("Uplink budget per server")

	p.click("Studio")
	p.fill("Title", "Spring concert")
	p.click("Public", "When", "On a date")
	p.fill("Start", time.Now().Add(2*time.Hour).Format("2006-01-02T15:00"))
	p.click("Create")
	p.await("/s/spring-concert")
	studio := browser.Eval[string](p.Page, "location.href")
	p.click("Poster")
	p.await("Other devices cannot open") // the node listens only on loopback
	// Behind a proxy, guests' links name the machine's own address.
	proxy := httptest.NewServer(&httputil.ReverseProxy{Rewrite: func(r *httputil.ProxyRequest) {
		r.Out.URL.Scheme, r.Out.URL.Host = "http", s.node.HTTP
	}})
	t.Cleanup(proxy.Close)
	p.Goto(proxy.URL + browser.Eval[string](p.Page, "location.pathname"))
	p.await("Scan to watch")
	host := browser.Eval[string](p.Page, `document.querySelector(".poster-sheet").innerText.match(/http:..([^/]+)/)[1]`)
	s.shown = [][2]string{{host, "192.168.0.10"}}
	p.shoot("venue-poster", ".poster-sheet")

	phone := s.open(s.url+"/s/spring-concert", browser.Emulation{Width: 360, Height: 560, Phone: true})
	phone.await("Add to calendar")
	phone.shoot("venue-phone", "")

	p.Goto(studio)
	p.click("Encoder")
	encode := []string{"-re", "-stream_loop", "-1", "-i", demoClip, "-c", "copy", "-f", "flv", s.node.Server() + "/" + p.streamKey()}
	encoder := s.ffmpeg(encode...)
	p.await("You are rehearsing")
	p.awaitPlayback()
	p.awaitLevel()
	p.shoot("venue-rehearsal", "")
	phone.await("Add to calendar")

	p.click("Go live")
	phone.awaitPlayback()
	p.Reload()
	p.await("Live for")
	p.awaitPlayback()
	p.awaitLevel()
	p.shoot("studio", "")

	p.click("Break")
	p.fill("Message for viewers", "Back at 8:30")
	p.click("Start break")
	phone.await("Back at 8:30")
	p.click("Resume")
	phone.awaitPlayback()

	encoder.Kill()
	phone.await("Stream interrupted")
	s.ffmpeg(encode...)
	phone.awaitPlayback()

	p.confirm("End stream")
	p.await("Trim the replay")
	phone.Goto(s.url + "/s/spring-concert")
	phone.Wait(timeout, `document.querySelector("#badge.replay")`)
}
