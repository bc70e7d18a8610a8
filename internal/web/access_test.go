package web_test

import (
	"bytes"
	"fmt"
	"net/http"
	"os"
	"strings"
	"testing"

	"shoal/internal/app"
	"shoal/internal/app/apptest"
	"shoal/internal/network/control"
	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/browser"
)

// TestAccessPage reviews a restored backup, and then blocks an administrator.
func TestAccessPage(t *testing.T) {
	t.Parallel()
	oldData, cfg := t.TempDir(), apptest.Config(t)
	old := ownSite(t, "--data", oldData)
	hall, mistake := old.root.newStream("Main hall", nil), old.root.newStream("Mistake", nil)
	live := "/shoal/lives/" + hall.uuid
	old.root.put(live+"/restream", object{"targets": []object{{"url": "rtmp://127.0.0.1/live", "key": "restream-secret"}}})
	old.root.put(live+"/calendar", object{"timeZone": "UTC", "times": []object{{"repeat": "once", "date": "2099-01-01", "start": "19:00", "end": "21:00"}}})
	sam := old.namedUser("sam", 0)
	link := sam.put(live+"/control", object{}).text("value.key")
	sam.post("/shoal/webhooks", object{"name": "Chat", "url": old.base + "/hook-secret", "events": []string{"report.created"}})
	var backup bytes.Buffer
	assert.NoError(t, control.Dial(oldData).Backup(t.Context(), &backup, false))
	_, err := app.Restore(t.Context(), cfg, "test", &backup)
	assert.NoError(t, err)

	s := ownSite(t, "--data", cfg.Data)
	phone := s.openAs(s.root, browser.Emulation{Width: 390, Height: 844, Phone: true})
	phone.Goto(s.URL + "/studio/" + hall.uuid)
	phone.Wait(waitTimeout, visible("#review-pending a")+` && `+contains("#panel-restream", "Waiting for review"))
	auditPage(t, phone, "access-studio")
	phone.Click("#review-pending a")
	phone.Wait(waitTimeout, `document.querySelectorAll('#waiting li').length === 3 && `+contains("#waiting", "Added by sam"))
	auditPage(t, phone, "access-review")
	clickAndConfirm(phone, "#waiting [data-kind=restream] .danger")
	phone.Wait(waitTimeout, contains("#access-said", "Revoked: Restream target (Main hall"))
	s.root.get(live + "/restream").expect(object{"value.targets.0.paused": true})

	p := s.openAs(s.root, browser.Emulation{Width: 1366, Height: 768})
	p.Goto(s.URL + "/admin/overview")
	p.Wait(waitTimeout, contains("[data-problem=review_pending]", "waiting for your review"))
	p.Click("[data-problem=review_pending] a")
	p.Wait(waitTimeout, `document.querySelectorAll('#waiting li').length === 2`)
	p.Click("#kind-stream-key summary")
	p.Wait(waitTimeout, contains("#kind-stream-key", "Main hall"))
	auditPage(t, p, "access-desk")
	p.Click("#waiting-video summary")
	p.Wait(waitTimeout, contains("#waiting-video", "Main hall"))
	auditPage(t, p, "access-videos")
	clickAndConfirm(p, `#waiting-video .danger[aria-label*="Mistake"]`)
	p.Wait(waitTimeout, contains("#access-said", "Mistake")+` && !`+contains("#waiting-video", "Mistake"))
	p.Click("#review-actions button")
	p.Wait(waitTimeout, `document.querySelector('#review').hidden`)
	for video, want := range map[string]int{hall.uuid: http.StatusOK, mistake.uuid: http.StatusUnauthorized} {
		if got := s.anonymous.status(http.MethodGet, "/videos/"+video, nil); got != want {
			t.Errorf("a guest gets status %d for %s, want %d", got, video, want)
		}
	}
	list := s.root.get("/shoal/access")
	for _, secret := range []string{hall.key, link, "restream-secret", "hook-secret", "argon2", "waiting:true"} {
		if strings.Contains(fmt.Sprint(list.value), secret) {
			t.Errorf("the list contains %q", secret)
		}
	}
	words, err := os.ReadFile("ui/locales/en/access.json")
	for _, kind := range list.list("kinds") {
		key := `"grants.kind.` + strings.ReplaceAll(strings.ToLower(kind.text("name")), " ", "_") + `"`
		if !bytes.Contains(words, []byte(key)) {
			t.Errorf("the page has no text %s (error: %v)", key, err)
		}
	}
	for _, g := range list.list("grants") {
		if g.text("label") == "root" && s.root.status(http.MethodDelete, "/shoal/access/"+g.text("id"), nil) != http.StatusConflict {
			t.Errorf("root has revoked its own %s", g.text("kind"))
		}
	}

	phone.Goto(s.URL + "/admin/users")
	phone.Wait(waitTimeout, visible("[data-user=sam]")+` && !`+visible("#review-pending"))
	phone.Click("[data-user=sam] summary")
	clickAndConfirm(phone, "[data-user=sam] .danger")
	phone.Wait(waitTimeout, contains("#ended", "Control link")+` && `+contains("#ended", "Chat")+` && `+contains("#undecided", "Stream key"))
	auditPage(t, phone, "access-blocked")
	clickAndConfirm(phone, `#undecided [aria-label*="Stream key (Main hall"]`)
	phone.Wait(waitTimeout, contains("#undecided", "Revoked"))
	if s.root.get("/videos/live/"+hall.uuid).text("streamKey") == hall.key {
		t.Error("the stream key was not replaced")
	}
}
