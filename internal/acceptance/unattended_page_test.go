//go:build linux

package acceptance

import (
	"fmt"
	"net/http"
	"testing"
	"time"

	"shoal/internal/testkit/browser"
	"shoal/internal/testkit/node"
)

// TestUnattendedPages sets up a station on a phone.
func TestUnattendedPages(t *testing.T) {
	parallelHeavy(t, 10*time.Second)
	h := newSite(t, node.Options{})
	v, in := h.createLive("Radio", map[string]any{"permanentLive": true})
	upload := h.privateUpload()
	p := browser.Shared(t).Open(t, browser.Emulation{Width: 360, Height: 900, Phone: true})
	p.Goto(h.node.URL("/login?next=/my/playlists"))
	p.Wait(waitTimeout, `document.querySelector("#login-form button")`)
	for field, text := range map[string]string{"#username": "root", "#password": node.RootPassword} {
		p.Click(field)
		p.Press(text)
	}
	p.Click("#login-form button[type=submit]")
	p.Wait(waitTimeout, `location.pathname !== "/login"`)
	p.Goto(h.node.URL("/studio/" + v.UUID))
	p.Wait(waitTimeout, `document.querySelector("#panel-rollover")`)
	p.Click("#tab-settings")

	open := func(panel string) {
		p.Wait(waitTimeout, fmt.Sprintf(`document.querySelector("%s")?.checkVisibility()`, panel))
		p.Click(panel + " > summary")
		p.Wait(waitTimeout, fmt.Sprintf(`document.querySelector("%s form").checkVisibility()`, panel))
	}
	choose := func(panel, value string) {
		p.Wait(waitTimeout, fmt.Sprintf(`document.querySelector('%s option[value="%s"]')`, panel, value))
		p.Do(fmt.Sprintf(`document.querySelector("%s select").value = %q`, panel, value))
	}
	save := func(panel, outcome string) {
		p.Click(panel + " button[type=submit]")
		p.Wait(waitTimeout, fmt.Sprintf(`document.querySelector("%s form .outcome:not(:empty)")?.textContent.startsWith(%q)`, panel, outcome))
	}
	stored := func(path, want string) {
		t.Helper()
		var reply struct{ Value, Settings map[string]any }
		h.mustCall(http.MethodGet, "/api/v1/shoal/"+path, nil, &reply)
		if got := fmt.Sprint(reply.Value, reply.Settings); got != want {
			t.Errorf("%s = %s, want %s", path, got, want)
		}
	}
	show := func(panel string) {
		p.Do(fmt.Sprintf(`document.querySelector("%s").scrollIntoView()`, panel))
		p.Wait(waitTimeout, `document.documentElement.scrollWidth <= 360`)
		keepScreenshot(t, panel[1:]+".png", p)
	}

	open("#panel-rollover")
	choose("#panel-rollover", "60")
	save("#panel-rollover", "Saved.")
	stored("lives/"+v.UUID+"/rollover", "map[keepAll:false minutes:60] map[]")
	show("#panel-rollover")

	open("#panel-fallback")
	choose("#panel-fallback", "video:"+upload)
	save("#panel-fallback", "This choice is not public.")
	p.Click("#panel-fallback [name=includePrivate]")
	save("#panel-fallback", "Saved.")
	p.Wait(waitTimeout, `document.querySelector("#panel-fallback .badge").textContent === "Standing by"`)

	open("#panel-deadair")
	p.Do(`document.querySelector("#panel-deadair input").value = 5`)
	p.Click("#panel-deadair input[type=checkbox]")
	save("#panel-deadair", "Saved.")
	stored("lives/"+v.UUID+"/deadair", "map[always:true seconds:5] map[]")
	h.awaitNotification(101) // without any broadcast

	stop := transmit(t, in.address(), radioClip(t, "sine"), 1)
	h.awaitSource(v.UUID, "rtmp")
	stop()
	p.Wait(waitTimeout, `document.querySelector("#panel-fallback .feature-status").textContent.includes("is on the air")`)
	show("#panel-fallback")
	p.Wait(waitTimeout, hasText("#event-text", "The fallback is on the air")+" && "+hasText("#on-air-source", "fallback"))
	show("#on-air")

	p.Goto(h.node.URL("/my/notifications"))
	p.Wait(waitTimeout, `document.querySelector("#notifications").textContent.includes("Dead air: “Radio” has no source")`)

	p.Goto(h.node.URL("/my/account#channels"))
	p.Wait(waitTimeout, `document.querySelector("#channels summary")?.checkVisibility()`)
	p.Click("#channels summary")
	podcast := fmt.Sprint("#podcast-", h.channel)
	open(podcast)
	choose(podcast, "Music/Music History")
	save(podcast, "Saved.")
	stored("video-channels/root_channel/podcast", "map[] map[audioOnly:false category:Music ownerEmail: subcategory:Music History]")
	show(podcast)
}
