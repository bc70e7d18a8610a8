package web_test

import (
	"fmt"
	"strings"
	"testing"

	"shoal/internal/simulate/encoder"
	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/browser"
	"shoal/internal/testkit/testenv"
)

// TestFullServer sets an uplink budget below the stream's bit rate while a viewer is watching.
func TestFullServer(t *testing.T) {
	testenv.SoakOnly(t)
	t.Parallel()
	n := startNode(t)
	demo, err := encoder.Demo()
	assert.NoError(t, err)
	n.publish(t, nodeKey, encoder.Publisher{Source: demo.Loop()})
	viewer := browser.Shared(t).Open(t, browser.Emulation{Width: 360, Height: 400})
	viewer.Goto(n.URL + "/w/" + liveUUID)
	viewer.Wait(waitTimeout, playing)

	admin := n.logIn(t, browser.Emulation{})
	setUplink := func(mbit, state string) {
		admin.Goto(n.URL + "/admin/delivery")
		admin.Wait(waitTimeout, `document.querySelector('#capacity-figures dd')`)
		admin.Do(fill("#capacity-form", map[string]string{"bitRate": mbit}))
		submit(admin, "#capacity-form")
		admin.Wait(waitTimeout, fmt.Sprintf(`document.querySelector('#capacity-figures dd').textContent === %q`, state))
	}
	setUplink("0.1", "Full")
	newcomer := browser.Shared(t).Open(t, browser.Emulation{Width: 360, Height: 400})
	newcomer.Goto(n.URL + "/w/" + liveUUID)
	newcomer.Wait(waitTimeout, status("The server is full"))

	awaitPlayback(t, viewer, 1)
	viewer.Do(`performance.clearResourceTimings(); performance.setResourceTimingBufferSize(10000)`)
	viewer.Press("a") // audio only, and back: both open the stream again
	viewer.Press("a")
	viewer.Wait(waitTimeout, playing+` && document.querySelector('video').videoWidth > 0 &&
		performance.getEntriesByType('resource').some(r => r.name.endsWith('master.m3u8?resume=1'))`)

	setUplink("", "Accepts new viewers")
	newcomer.Wait(waitTimeout, playing)
}

func TestAccessLink(t *testing.T) {
	t.Parallel()
	n := startNode(t)
	owner := n.logIn(t, browser.Emulation{})
	api := func(method, path, body string) map[string]any {
		return browser.Eval[map[string]any](owner, fmt.Sprintf(
			`fetch('/api/v1' + %q, {method: %q, headers: {'Content-Type': 'application/json'}, body: %q || undefined}).then(r => r.status === 204 ? {} : r.json())`,
			path, method, body))
	}
	channel := api("GET", "/users/me", "")["videoChannels"].([]any)[0].(map[string]any)["id"]
	created := api("POST", "/videos/live", fmt.Sprintf(`{"name":"Assembly","channelId":%v,"privacy":5,"videoPasswords":["sesame"]}`, channel))
	uuid := created["video"].(map[string]any)["uuid"].(string)
	fragment := api("GET", "/shoal/lives/"+uuid+"/access-link", "")["fragment"].(string)
	link := n.URL + "/w/" + uuid + fragment

	guest := browser.Shared(t).Open(t, browser.Emulation{})
	guest.Goto(link)
	guest.Wait(waitTimeout, status("This stream has not started yet")+` && location.hash === ''`)
	guest.Reload()
	guest.Wait(waitTimeout, status("This stream has not started yet"))
	if key := strings.TrimPrefix(fragment, "#access="); strings.Contains(strings.Join(guest.Requests(), " "), key) {
		t.Error("the key is in the URL of a request")
	}

	api("PUT", "/videos/"+uuid, `{"videoPasswords":["changed"]}`)
	late := browser.Shared(t).Open(t, browser.Emulation{})
	late.Goto(link)
	late.Wait(waitTimeout, `document.querySelector('#gate-password')`)
}
