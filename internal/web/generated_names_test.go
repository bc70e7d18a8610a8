package web_test

import (
	"testing"

	"shoal/internal/testkit/browser"
)

// TestGeneratedNames visits a site whose first channel was never named.
func TestGeneratedNames(t *testing.T) {
	t.Parallel()
	s := ownSite(t)
	stream := s.root.post("/videos/live", object{"name": "Concert", "privacy": public, "channelId": s.root.channelID})
	name := s.root.get("/config").text("instance.name")
	p := s.open(browser.Emulation{Width: 390, Height: 740})
	const shown = `[document.title, document.body.innerText, document.querySelector('meta[name=description]')?.content].join()`
	for _, path := range []string{"/w/" + stream.text("video.uuid"), "/c/root_channel"} {
		p.Goto(s.URL + path)
		p.Wait(waitTimeout, contains("main", name)+` && !/\broot\b/.test(`+shown+`)`)
	}
	s.root.get("/video-channels/root_channel").expect(object{"displayName": "Main root channel"})
}
