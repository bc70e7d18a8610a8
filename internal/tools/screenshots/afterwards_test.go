package screenshots

import (
	"fmt"
	"testing"
	"time"

	"shoal/internal/testkit/browser"
)

// api calls the API from the page, and returns a field of the reply. The body is JavaScript.
func (p tab) api(method, path, body, field string) string {
	p.t.Helper()
	return browser.Eval[string](p.Page, fmt.Sprintf(`fetch("/api/v1" + %q, {
		method: %q, headers: { "Content-Type": "application/json" }, body: JSON.stringify(%s),
	}).then(r => r.json()).then(reply => reply.%s.toString())`, path, method, body, field))
}

// TestAfterwards follows docs/afterwards.md.
func TestAfterwards(t *testing.T) {
	s := startSite(t)
	p := s.setUp("Events", "Harbor Days")
	channel := p.api("GET", "/users/me", "undefined", "videoChannels.at(-1).id")
	room := p.api("POST", "/videos/live", `{ name: "Main hall", privacy: 1, saveReplay: true, channelId: `+channel+` }`, "video.uuid")
	talks := "/shoal/lives/" + room + "/talks"
	p.api("PUT", talks, `{ talks: [["Welcome", "Organizing team"], ["Reading the tides", "Harbor pilots"], ["Restoring a lighthouse", "Heritage society"]]
		.map(([title, speakers], i) => ({ id: String(i), title, speakers, start: new Date(), end: new Date() })) }`, "revision")
	key := p.api("GET", "/videos/live/"+room, "undefined", "streamKey")
	for i, viewers := range []int{14, 31, 48} {
		p.api("PUT", talks+"/now", fmt.Sprintf(`{ talk: "%d" }`, i), "revision")
		if i == 0 {
			s.ffmpeg("-re", "-stream_loop", "-1", "-i", demoClip, "-c", "copy", "-f", "flv", s.node.Server()+"/"+key)
		}
		time.Sleep(5 * time.Second)
		p.Do(fmt.Sprintf(`for (let i = 0; i < %d; i++) fetch("/api/v1/videos/%s/views", {
			method: "POST", headers: { "Content-Type": "application/json" }, body: JSON.stringify({ currentTime: 1, sessionId: "viewer" + i }),
		})`, viewers, room))
		time.Sleep(5 * time.Second)
	}
	p.Goto(s.url + "/studio/" + room)
	p.confirm("End stream")
	p.find("#summary a", "Restoring a lighthouse")
	p.shoot("afterwards-room", "#aired")
	p.click("Download all")
	p.await("3 videos")
	p.click("Event report")
	p.await("Harbor pilots")
	p.shoot("afterwards-report", "#report-result")
}
