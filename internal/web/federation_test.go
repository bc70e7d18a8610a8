package web_test

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"

	"github.com/chromedp/chromedp/kb"

	"shoal/internal/testkit/browser"
	"shoal/internal/testkit/testenv"
	"shoal/internal/testkit/tube"
)

func TestFederationPage(t *testing.T) {
	t.Parallel() // it mostly waits
	s := ownSite(t, federationFlags(t)...)
	s.root.changeSettings(object{"follows.approve": true})
	const instance = "/accounts/peertube"
	lighthouse, island, social, spam := s.newRemoteInstance(), s.newRemoteInstance(), s.newRemoteInstance(), s.newRemoteInstance()
	silent, closed := s.newRemoteInstance(), s.newRemoteInstance()
	silent.requestFollow()
	closed.send(closed.Reject(closed.requestFollow(), "1"))
	island.send(island.Accept(island.requestFollow(), "1"))
	for _, inbox := range []string{"/inbox", instance + "/inbox"} {
		island.Status(inbox, http.StatusInternalServerError)
	}
	for _, r := range []remoteInstance{lighthouse, island, spam} {
		r.follow(r.actor(), instance)
	}
	social.follow(social.Account.ID, "/video-channels/root_channel")
	s.root.await("/server/followers", "total", 4)
	s.root.post("/server/followers/peertube@"+island.Host()+"/accept", nil)
	s.root.post("/server/followers/peertube@"+spam.Host()+"/reject", nil)
	alice := "alice@" + social.Host()
	s.root.post("/server/followers/"+alice+"/accept", nil)
	s.root.await("/shoal/federation", "inboxes.0.host", island.Host())

	p := s.openAs(s.root, browser.Emulation{Width: 1280, Height: 900})
	p.Goto(s.URL + "/admin/federation")
	// rows returns a list's text, with one line per follow.
	rows := func(list string) string {
		return `[...document.querySelectorAll('#` + list + ` .row')].map((r) => [r.querySelector('.row-name').textContent, ...[...r.querySelectorAll('.facts > :not(:last-child)')].map((f) => f.textContent),
			...[...r.querySelectorAll('button:not([hidden])')].map((b) => b.dataset.action)].join())`
	}
	// wait expects the rows in any order, except that pending ones come first.
	wait := func(list string, want ...string) {
		t.Helper()
		p.Wait(waitTimeout, rows(list)+`.sort().join('|') === `+quote(strings.Join(slices.Sorted(slices.Values(want)), "|")))
		if strings.Contains(want[0], "Pending") {
			p.Wait(waitTimeout, rows(list)+`[0] === `+quote(want[0]))
		}
	}
	awaitMessage := func(list, text string) {
		t.Helper()
		p.Wait(waitTimeout, `document.querySelector('#`+list+`-said').textContent === `+quote(text))
	}
	row := func(handle string) string { return `[data-handle="` + handle + `"]` }
	islandRow := island.Host() + ",Accepted,reject,remove"
	silentRow, closedRow := silent.Host()+",Pending,unfollow", closed.Host()+",Rejected,unfollow"

	wait("followers", lighthouse.Host()+",Pending approval,accept,reject,remove", islandRow, alice+",Accepted,Follows root_channel,reject,remove", spam.Host()+",Rejected,accept,remove")
	wait("following", silentRow, island.Host()+",Accepted,help,unfollow", closedRow)
	if got := browser.Eval[string](p, `document.querySelector('#host code').textContent`); got != publicHost {
		t.Errorf("advertised host = %q", got)
	}
	if got := browser.Eval[int](p, `[...document.querySelectorAll('.row .outcome')].filter((o) => !o.closest('[hidden]') && /^Unreachable since .* \(\d+ attempts?\): ./.test(o.textContent)).length`); got != 2 {
		t.Errorf("%d rows show the error, want 2", got)
	}

	t.Run("rules", func(t *testing.T) {
		p.Wait(waitTimeout, `document.querySelector('#rules-approve').checked && !document.querySelector('#rules-back').checked`)
		p.Do(`document.querySelector('#rules-back').click()`)
		submit(p, "#rules-form")
		p.Wait(waitTimeout, formResult("#rules-form", "Saved."))
		s.root.get("/shoal/settings").expect(object{"follows.approve": true, "follows.back": true})
	})
	t.Run("accept by keyboard", func(t *testing.T) {
		p.Reveal("#followers")
		p.Do(`document.querySelector('` + row("peertube@"+lighthouse.Host()) + ` [data-action=accept]').focus()`)
		p.Press(kb.Enter)
		awaitMessage("followers", "Accepted "+lighthouse.Host()+".")
		p.Wait(waitTimeout, `document.activeElement.matches('`+row("peertube@"+lighthouse.Host())+` [data-action=reject]')`)
		s.root.await("/server/following", "total", 4) // the instance follows back
		s.root.call(http.MethodDelete, "/server/following/peertube@"+lighthouse.Host(), nil)
	})
	t.Run("rejected and removed", func(t *testing.T) {
		p.Click(row(alice) + ` [data-action=reject]`)
		p.Click("#confirm-yes")
		awaitMessage("followers", "Rejected "+alice+".")
		p.Click(row("peertube@"+spam.Host()) + ` [data-action=remove]`)
		p.Click("#confirm-yes")
		awaitMessage("followers", "Removed "+spam.Host()+".")
		wait("followers", lighthouse.Host()+",Accepted,reject,remove", islandRow, alice+",Rejected,Follows root_channel,accept,remove")
	})
	t.Run("helped", func(t *testing.T) {
		p.Reveal("#following")
		p.Do(`document.querySelector('#following ` + row("peertube@"+island.Host()) + ` [data-action=help]').focus()`)
		p.Press(kb.Enter)
		awaitMessage("following", "Now mirroring live streams and the latest videos from "+island.Host()+".")
		wait("following", silentRow, island.Host()+",Accepted,Mirrored,leave,unfollow", closedRow)
		p.Wait(waitTimeout, `document.activeElement.dataset.action === 'leave'`)
		saveScreenshot(t, p, "federation-helped")
		p.Press(kb.Enter)
		awaitMessage("following", "Stopped mirroring "+island.Host()+".")
	})
	t.Run("unfollowed", func(t *testing.T) {
		p.Click(`#following ` + row("peertube@"+island.Host()) + ` [data-action=unfollow]`)
		p.Click("#confirm-yes")
		awaitMessage("following", "Unfollowed "+island.Host()+".")
		wait("following", silentRow, closedRow)
	})
	t.Run("follow several instances", func(t *testing.T) {
		submit(p, "#follow-form")
		p.Wait(waitTimeout, formResult("#follow-form", "This field is required."))
		var hosts, broken []string
		for range 4 {
			hosts = append(hosts, s.newRemoteInstance().Host())
		}
		for range 2 {
			other := httptest.NewTLSServer(http.NotFoundHandler())
			defer other.Close()
			broken = append(broken, other.Listener.Addr().String())
		}
		p.Do(fill("#follow-form", map[string]string{"hosts": hosts[0] + ", " + broken[0] + "\n " + hosts[1] + "\n" + broken[1]}))
		submit(p, "#follow-form")
		p.Wait(waitTimeout, contains("#follow-form .outcome", broken[0])+` && `+contains("#follow-form .outcome", broken[1]))
		p.Wait(waitTimeout, `document.querySelector('#follow-hosts').value === `+quote(strings.Join(broken, "\n"))+` && document.querySelectorAll('#following .row').length === 4`)
		p.Do(fill("#follow-form", map[string]string{"hosts": hosts[2] + " venue@" + hosts[3]}))
		submit(p, "#follow-form")
		p.Wait(waitTimeout, formResult("#follow-form", "Follow requests sent. Most sites respond within a minute.")+` && document.querySelector('#follow-hosts').value === '' && document.querySelector('`+row("venue@"+hosts[3])+`')`)
	})
	t.Run("mirrors", func(t *testing.T) {
		p.Reveal("#mirrors-form")
		p.Wait(waitTimeout, `document.querySelector('#mirrors-accept').value === 'nobody' && !document.querySelector('#mirrors-hosts').checkVisibility()`)
		p.Do(fill("#mirrors-form", map[string]string{"accept": "chosen"}))
		submit(p, "#mirrors-form")
		p.Wait(waitTimeout, formResult("#mirrors-form", "This field is required."))
		p.Do(fill("#mirrors-form", map[string]string{"hosts": "one.example, two.example"}))
		submit(p, "#mirrors-form")
		p.Wait(waitTimeout, formResult("#mirrors-form", "Saved."))
		s.root.get("/shoal/federation/mirrors").expect(object{"accept": "chosen", "hosts": []string{"one.example", "two.example"}})
	})
	t.Run("many", func(t *testing.T) {
		// The page asks for 50 more rows at a time, and the API returns at most 100.
		s.root.changeSettings(object{"follows.approve": false})
		hosts := testenv.Scale(1, 2)
		total := 3 + 50*hosts
		tube.NewCrowd(s.t, hosts, 50).Follow(strings.TrimPrefix(s.base, "http://"), "https://"+publicHost+"/video-channels/root_channel")
		s.root.await("/server/followers", "total", total)
		p.Reload()
		for shown := 50; shown < total+50; shown += 50 {
			p.Wait(waitTimeout, fmt.Sprintf(`document.querySelectorAll('#followers .row').length === %d`, min(shown, total)))
			if shown < total {
				p.Click("#followers-more")
			}
		}
		p.Wait(waitTimeout, `document.querySelector('#followers-more').hidden`)
	})
	t.Run("off", func(t *testing.T) {
		alone := sharedSite(t)
		alone.logIn(p, alone.root)
		p.Goto(alone.URL + "/admin/federation")
		p.Wait(waitTimeout, `document.querySelector('#off').checkVisibility() && !document.querySelector('#follow-form').checkVisibility()`)
	})
	expectNoPageErrors(t, p, "400 (Bad Request)")
}
