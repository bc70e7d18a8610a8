package web_test

import (
	"testing"

	"shoal/internal/simulate/encoder"
	"shoal/internal/testkit/browser"
)

func TestWrongKeyAppearsInStudio(t *testing.T) {
	t.Parallel()
	const warning = `document.querySelector('.warning[data-problem=wrong_key]')`
	s := ownSite(t)
	owner := s.newUser(roleUser)
	live := owner.newStream("Regatta", nil)
	mistyped := encoder.Publisher{URL: "rtmp://" + s.rtmp + "/live/" + live.key[1:], Source: clip.get(t).Loop()}
	if err := mistyped.Run(t.Context()); err == nil {
		t.Fatal("the wrong key was accepted")
	}
	studio := s.openAs(owner, browser.Emulation{Width: 390, Height: 800})
	studio.Goto(s.URL + "/studio/" + live.uuid)
	studio.Wait(waitTimeout, warning+`?.textContent.includes('wrong stream key')`)
	auditPage(t, studio, "studio-wrong-key")
	owner.get("/shoal/problems/studio").list("problems")[0].expect(object{"detail": nil})
	s.root.get("/shoal/problems/studio").list("problems")[0].expect(object{"detail": "Incorrect stream key over rtmp from 127.0.0.1"})

	s.publish(live)
	studio.Wait(waitTimeout, `!`+warning)
}
