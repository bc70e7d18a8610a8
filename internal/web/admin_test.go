package web_test

import (
	"encoding/json"
	"os"
	"testing"

	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/browser"
)

// TestAdminPages checks that every panel shows a state, and that former URLs lead to their settings.
func TestAdminPages(t *testing.T) {
	t.Parallel()
	data, err := os.ReadFile("ui/admin/sections.json")
	assert.NoError(t, err)
	var sections []struct {
		Pages []struct {
			Name                  string
			Replaces, MovedPanels map[string]string
		}
	}
	assert.NoError(t, json.Unmarshal(data, &sections))
	s := ownSite(t)
	p := s.open(browser.Emulation{Width: 1366, Height: 768})
	s.logIn(p, s.root)
	follow := func(from, page, id string) {
		t.Helper()
		p.Goto("about:blank")
		p.Goto(s.URL + "/admin/" + from)
		p.Wait(waitTimeout, `location.href === `+quote(s.URL+"/admin/"+page+"#"+id)+` && `+visible("#"+id+":not(details:not([open]))"))
	}
	count := 0
	for _, section := range sections {
		for _, page := range section.Pages {
			count++
			p.Goto(s.URL + "/admin/" + page.Name)
			p.Wait(waitTimeout, visible("#content")+` && ![...document.querySelectorAll('.setting-state:empty')].some((e) => e.parentElement.checkVisibility())`)
			for former, id := range page.Replaces {
				follow(former, page.Name, id)
			}
			for id, target := range page.MovedPanels {
				follow(page.Name+"#"+id, target, id)
			}
		}
	}
	if count > 12 {
		t.Errorf("Admin has %d pages, want at most 12", count)
	}
	follow("delivery?from=bookmark#cdn-form", "internet?from=bookmark", "cdn-form")

	p.Click("#reach-next")
	p.Wait(waitTimeout, visible("#line-form"))

	s.root.put("/shoal/hall-check/budget", object{"phones": 120, "bitRate": 1_000_000})
	follow("delivery", "internet", "capacity")
	p.Wait(waitTimeout, visible("#hall-limit a")+` && `+contains("#hall-limit", "120, at 1.0 Mbit/s")+` && `+visible("#uplink"))
	p.Do(fill("#capacity-form", map[string]string{"bitRate": "40"}))
	submit(p, "#capacity-form")
	p.Wait(waitTimeout, formResult("#capacity-form", "Saved.")+` && `+contains("#capacity .setting-state", "Up to 40 Mbit/s"))
}
