package web_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/chromedp/kb"

	"shoal/internal/testkit/browser"
)

func TestFederationPage(t *testing.T) {
	t.Parallel() // it mostly waits
	w := some()
	s := newStand(t, w)
	p := browser.Shared(t).Open(t, browser.Look{Width: 1280, Height: 900})
	logIn(t, p, s, "root", rootPassword)
	p.Goto(s.URL + "/admin/federation")
	// rows are what a list says, a line a follow.
	rows := func(list string) string {
		return `[...document.querySelectorAll('#` + list + ` .row')].map((r) => [r.querySelector('.row-name').textContent, ...[...r.querySelectorAll('.facts > :not(:last-child)')].map((f) => f.textContent),
			...[...r.querySelectorAll('button:not([hidden])')].map((b) => b.dataset.action)].join()).join('|')`
	}
	wait := func(list, want string) {
		t.Helper()
		p.Wait(soon, rows(list)+` === `+quote(want))
	}
	said := func(list, words string) {
		t.Helper()
		p.Wait(soon, `document.querySelector('#`+list+`-said').textContent === `+quote(words))
	}
	row := func(handle string) string { return `[data-handle="` + handle + `"]` }
	const island, spam = "tube.island.example,Accepted,reject,remove", "spam.example,Rejected,accept,remove"
	const ada = "ada@social.example,Accepted,Follows town,reject,remove"
	const long, closed = "a-very-long-name-of-an-instance.somewhere-far-away.example,Pending,unfollow", "closed.example,Rejected,unfollow"

	wait("followers", "videos.lighthouse.example,Pending approval,accept,reject,remove|"+island+"|"+ada+"|"+spam)
	wait("following", long+"|tube.island.example,Accepted,help,unfollow|"+closed)
	if got := browser.Eval[string](p, `document.querySelector('#host code').textContent`); got != ourHost {
		t.Errorf("others follow %q", got)
	}
	if got := browser.Eval[int](p, `[...document.querySelectorAll('.row .outcome')].filter((o) => o.checkVisibility() && /^Unreachable since .* \(12 attempts\): connection refused$/.test(o.textContent)).length`); got != 2 {
		t.Errorf("%d rows tell of the trouble", got)
	}

	t.Run("rules", func(t *testing.T) {
		p.Wait(soon, `document.querySelector('#rules-approve').checked && !document.querySelector('#rules-back').checked`)
		p.Do(`document.querySelector('#rules-back').click()`)
		submit(p, "#rules-form")
		p.Wait(soon, outcome("#rules-form", "Saved."))
		s.locked(func() {
			if got := fmt.Sprint(w.settings["follows"]); got != "map[approve:true back:true]" {
				t.Errorf("the rules are %s", got)
			}
		})
	})
	t.Run("accepted by keys", func(t *testing.T) {
		p.Do(`document.querySelector('` + row("peertube@videos.lighthouse.example") + ` [data-action=accept]').focus()`)
		p.Press(kb.Enter)
		said("followers", "Accepted videos.lighthouse.example.")
		p.Wait(soon, `document.activeElement.matches('`+row("peertube@videos.lighthouse.example")+` [data-action=reject]')`)
	})
	t.Run("rejected and removed", func(t *testing.T) {
		p.Click(row("ada@social.example") + ` [data-action=reject]`)
		p.Click("#confirm-yes")
		said("followers", "Rejected ada@social.example.")
		p.Click(row("peertube@spam.example") + ` [data-action=remove]`)
		p.Click("#confirm-yes")
		said("followers", "Removed spam.example.")
		wait("followers", "videos.lighthouse.example,Accepted,reject,remove|"+island+"|ada@social.example,Rejected,Follows town,accept,remove")
	})
	t.Run("helped", func(t *testing.T) {
		p.Do(`document.querySelector('#following ` + row("peertube@tube.island.example") + ` [data-action=help]').focus()`)
		p.Press(kb.Enter)
		said("following", "Now mirroring live streams and the latest videos from tube.island.example.")
		wait("following", long+"|tube.island.example,Accepted,Mirrored,leave,unfollow|"+closed)
		p.Wait(soon, `document.activeElement.dataset.action === 'leave'`)
		look(t, p, "federation-helped")
		p.Press(kb.Enter)
		said("following", "Stopped mirroring tube.island.example.")
	})
	t.Run("unfollowed", func(t *testing.T) {
		p.Click(`#following ` + row("peertube@tube.island.example") + ` [data-action=unfollow]`)
		p.Click("#confirm-yes")
		said("following", "Unfollowed tube.island.example.")
		wait("following", long+"|"+closed)
	})
	t.Run("several are followed", func(t *testing.T) {
		submit(p, "#follow-form")
		p.Wait(soon, outcome("#follow-form", "This field is required."))
		p.Do(fill("#follow-form", map[string]string{"hosts": "one.example, nowhere.invalid\n two.example\nelsewhere.invalid"}))
		submit(p, "#follow-form")
		p.Wait(soon, outcome("#follow-form", "nowhere.invalid does not answer. elsewhere.invalid does not answer."))
		p.Wait(soon, `document.querySelector('#follow-hosts').value === 'nowhere.invalid\nelsewhere.invalid' && document.querySelectorAll('#following .row').length === 4`)
		p.Do(fill("#follow-form", map[string]string{"hosts": "three.example boats@four.example"}))
		submit(p, "#follow-form")
		p.Wait(soon, outcome("#follow-form", "Follow requests sent. Most instances respond within a minute.")+` && document.querySelector('#follow-hosts').value === '' && document.querySelector('[data-handle="boats@four.example"]')`)
	})
	t.Run("copies elsewhere", func(t *testing.T) {
		p.Wait(soon, `document.querySelector('#mirrors-accept').value === 'nobody' && !document.querySelector('#mirrors-hosts').checkVisibility()`)
		p.Do(fill("#mirrors-form", map[string]string{"accept": "chosen"}))
		submit(p, "#mirrors-form")
		p.Wait(soon, outcome("#mirrors-form", "This field is required."))
		p.Do(fill("#mirrors-form", map[string]string{"hosts": "one.example, two.example"}))
		submit(p, "#mirrors-form")
		p.Wait(soon, outcome("#mirrors-form", "Saved."))
		s.locked(func() {
			if got := fmt.Sprint(w.fediverse.mirrors); got != "{chosen [one.example two.example]}" {
				t.Errorf("the rules are %s", got)
			}
		})
	})
	t.Run("many", func(t *testing.T) {
		w.locked(func() {
			for n := range 120 {
				w.fediverse.follows = append(w.fediverse.follows, &follow{1000 + n, actorAt(fmt.Sprintf("i%d.example", n), "peertube"), actorAt(ourHost, "peertube"), "accepted", time.Now()})
			}
		})
		p.Reload()
		for _, shown := range []int{50, 100, 123} {
			p.Wait(soon, fmt.Sprintf(`document.querySelectorAll('#followers .row').length === %d`, shown))
			if shown < 123 {
				p.Click("#followers-more")
			}
		}
		p.Wait(soon, `document.querySelector('#followers-more').hidden`)
	})
	t.Run("off", func(t *testing.T) {
		w.locked(func() { w.fediverse.off = true })
		p.Reload()
		p.Wait(soon, `document.querySelector('#off').checkVisibility() && !document.querySelector('#follow-form').checkVisibility()`)
	})
	for _, c := range p.Complaints() {
		if !strings.Contains(c, "400 (Bad Request)") {
			t.Errorf("the browser complains: %s", c)
		}
	}
}
