package web_test

import (
	"strings"
	"testing"

	"github.com/chromedp/chromedp/kb"

	"shoal/internal/testkit/browser"
)

func (a *api) searchChannels(c *call) {
	if c.r.URL.Query().Get("search") == "new@tube.example" { // of which nothing is here yet
		c.page(1, func(from, to int) any {
			return []map[string]any{{
				"id": 0, "name": "new", "host": "tube.example", "displayName": "Opens soon", "isLocal": false, "ownerAccount": nil,
				"url": "https://tube.example/video-channels/new", "avatars": []any{},
			}}[from:to]
		})
		return
	}
	all := []*channel{}
	for _, u := range a.users {
		for _, ch := range u.channels {
			if strings.Contains(strings.ToLower(ch.Name+" "+ch.DisplayName), strings.ToLower(c.r.URL.Query().Get("search"))) {
				all = append(all, ch)
			}
		}
	}
	c.page(len(all), func(from, to int) any { return all[from:to] })
}

// TestSearchPage looks for something as people do, by keys and on a phone.
func TestSearchPage(t *testing.T) {
	t.Parallel() // it mostly waits
	w := some()
	withTube(w, "https://media.example")
	s := newStand(t, w)
	b := browser.Shared(t)
	p := b.Open(t, browser.Look{Width: 1280, Height: max(900, *height)})
	p.Goto(s.URL + "/")
	p.Click("#to-search")
	p.Wait(soon, `document.activeElement.id === "search" && document.querySelector("#found").textContent === ""`)
	p.Do(`document.querySelector("#search").value = "knots"`)
	p.Press(kb.Enter)
	p.Wait(soon, `location.search === "?search=knots" && document.querySelector("#found").textContent === "1 video found"`)
	p.Wait(soon, `document.querySelector("#videos .card-name").textContent === "How to tie knots" && document.querySelector("#search").value === "knots"`)
	p.Goto(s.URL + "/search?search=town&isLocal=true")
	p.Wait(soon, `document.querySelector("#channels a").getAttribute("href") === "/c/town" && document.querySelector("#filters").open && document.querySelector("#where").value === "true"`)
	p.Goto(s.URL + "/search?isLocal=")
	p.Wait(soon, `document.querySelectorAll("#videos .card").length > 2`)
	look(t, p, "search")
	p.Goto(s.URL + "/search?search=new@tube.example")
	p.Wait(soon, `document.querySelector("#channels a").href === "https://tube.example/video-channels/new" && document.querySelector("#subscribe").checkVisibility()`)
	look(t, p, "search-stranger")
	p.Goto(s.URL + "/search?search=unheard-of")
	p.Wait(soon, `document.querySelector("#found").textContent.startsWith("No results.")`)
	for _, c := range p.Complaints() {
		t.Errorf("the browser complains: %s", c)
	}

	phone := b.Open(t, browser.Look{Width: 360, Height: max(740, *height), Language: "fr"})
	phone.Goto(s.URL + "/search?isLocal=false&sort=-views")
	phone.Wait(soon, `document.querySelector("#found").textContent === "2 vidéos trouvées"`)
	phone.Wait(soon, `document.documentElement.scrollWidth <= innerWidth`)
	look(t, phone, "search-phone")
	phone.Goto(s.URL + "/c/town")
	phone.Wait(soon, `document.querySelector("#feed").getAttribute("href") === "/feeds/videos.xml?videoChannelName=town" && document.querySelector("#podcast").checkVisibility()`)
	phone.Wait(soon, `document.documentElement.scrollWidth <= innerWidth`)
	look(t, phone, "channel-phone")
}
