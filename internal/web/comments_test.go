package web_test

import (
	"testing"

	"shoal/internal/testkit/browser"
)

// TestComments reads and writes below a video.
func TestComments(t *testing.T) {
	t.Parallel() // it mostly waits
	w := some()
	withTube(w, "")
	const injection = `<img src=x onerror="document.title='taken'"> <script>document.title='taken'</script> https://a.example/?a="b`
	w.says("bea", "far.example", injection, 0)
	w.says("root", "", "Second\n\nparagraph", 1)
	w.says("crew", "", "In French, please", 2)
	w.says("eve", "evil.example", "Buy this", 0).Held = true
	s := newStand(t, w)
	b := browser.Shared(t)
	const list = `document.querySelectorAll('.threads > li')`

	t.Run("a visitor reads", func(t *testing.T) {
		p := b.Open(t, browser.Look{Width: 360, Height: 740, Phone: true})
		p.Goto(s.URL + "/w/" + replayUUID)
		p.Wait(soon, list+`.length === 2 && document.querySelector('#comments-heading').textContent === '3 comments'`)
		if got := browser.Eval[string](p, `document.querySelector('#comment-1 .comment-text').textContent`); got != injection {
			t.Errorf("it says %q", got)
		}
		if n := browser.Eval[int](p, `document.querySelectorAll('.comments :is(img, script, textarea), .comment-actions button').length`); n != 0 {
			t.Errorf("%d things are there that should not be", n)
		}
		p.Do(`[...document.querySelectorAll('.threads button')].find((b) => b.textContent === 'View 2 replies').click()`)
		p.Wait(soon, `document.querySelector('#comment-3') && document.activeElement.id === 'comment-2'`)
		if browser.Eval[bool](p, `document.documentElement.scrollWidth > innerWidth || document.title.includes('taken')`) {
			t.Error("the page is too wide, or somebody else's")
		}
		p.Do(`document.querySelector('.comments').scrollIntoView()`)
		look(t, p, "comments-phone")
	})
	t.Run("somebody writes", func(t *testing.T) {
		p := b.Open(t, browser.Look{})
		logIn(t, p, s, "root", rootPassword)
		p.Goto(s.URL + "/w/" + replayUUID)
		p.Wait(soon, `document.querySelector('#comment-text-new')`)
		p.Do(`document.querySelector('#comment-text-new').focus()`)
		p.Press("Hello\t\r")
		p.Wait(soon, list+`.length === 3 && document.querySelector('#comment-5 .comment-text').textContent === 'Hello' && document.querySelector('#comment-text-new').value === ''`)

		p.Do(`document.querySelector('#comment-1 [aria-expanded]').click()`)
		p.Wait(soon, `document.activeElement.id === 'comment-text-1'`)
		look(t, p, "comments")
		p.Press("An answer\t\r")
		p.Wait(soon, `document.querySelector('#comment-6')?.closest('.answers') && !document.querySelector('#comment-text-1')`)

		click := func(of, words string) {
			p.Do(`[...document.querySelectorAll('` + of + ` button')].find((b) => b.textContent === '` + words + `').click()`)
		}
		click("#comment-4", "Approve")
		p.Wait(soon, `document.querySelector('#comments-heading').textContent === '6 comments' && document.querySelector('#comment-4 .badge').hidden`)
		click("#comment-5", "Delete")
		p.Wait(soon, `document.querySelector('#confirm-yes')`)
		p.Click("#confirm-yes")
		p.Wait(soon, `document.querySelector('#comment-5').textContent === 'This comment was deleted.' && document.activeElement.id === 'comments-heading'`)

		p.Click("#rate-like")
		p.Wait(soon, `document.querySelector('#rate-like[aria-pressed=true]').textContent === '3'`)
		w.eventually(t, "the like", func() bool { return w.rating == "like" })
		p.Click("#rate-dislike")
		p.Wait(soon, `document.querySelector('#rate-like[aria-pressed=false]').textContent === '2' && document.querySelector('#rate-dislike[aria-pressed=true]')`)
		w.eventually(t, "the dislike", func() bool { return w.rating == "dislike" })
	})
}
