package web_test

import (
	"strings"
	"testing"

	"shoal/internal/testkit/browser"
)

func TestNetworkPage(t *testing.T) {
	t.Parallel()
	s := ownSite(t, "--rtsp=")
	p := s.openAs(s.root, browser.Emulation{})
	p.Goto(s.URL + "/admin/network")
	p.Reveal("#protocol-srt")
	p.Wait(waitTimeout, visible("#protocol-srt")+` && document.querySelector('#protocol-rtsp').disabled`)
	boot := s.root.get("/shoal/network").text("boot")

	p.Do(`document.querySelector('#protocol-icecast').click()`)
	httpPort := s.base[strings.LastIndex(s.base, ":")+1:]
	for _, bad := range []struct{ field, value, message string }{
		{"publicUrl", "live.example/watch", "without a path"},
		{"icecast", "70000", "65535"},
		{"icecast", httpPort, "already in use"},
	} {
		p.Do(fill("#network-form", map[string]string{bad.field: bad.value}))
		submit(p, "#network-form")
		p.Wait(waitTimeout, `document.activeElement.name === `+quote(bad.field)+
			` && document.activeElement.closest('.form-row').querySelector('.outcome')?.textContent.includes(`+quote(bad.message)+`)`)
		p.Do(fill("#network-form", map[string]string{bad.field: ""}))
	}
	s.root.get("/shoal/network").expect(object{"boot": boot, "publicUrl.value": ""})

	submit(p, "#network-form")
	p.Wait(waitTimeout, `document.querySelector('#protocol-icecast-state').textContent === 'Listening' && document.querySelector('#network-form .outcome.good')`)

	// WebRTC needs no restart, so the button must not promise one.
	boot = s.root.get("/shoal/network").text("boot")
	p.Do(`document.querySelector('#protocol-webrtc').click()`)
	p.Wait(waitTimeout, `document.querySelector('#network-form [type=submit]').textContent === 'Apply'`)
	submit(p, "#network-form")
	p.Wait(waitTimeout, `document.querySelector('#protocol-webrtc-state').textContent === 'Listening'`)
	s.root.get("/shoal/network").expect(object{"boot": boot})
}
