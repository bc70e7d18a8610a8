package web_test

import (
	"os/exec"
	"strings"
	"testing"

	"github.com/chromedp/chromedp/kb"

	"shoal/internal/testkit/browser"
	"shoal/internal/testkit/testenv"
)

// TestOrganizerPages brands a site, shares a stream and trims its replay, on a phone.
func TestOrganizerPages(t *testing.T) {
	ffmpeg := testenv.Program(t, "ffmpeg")
	t.Parallel()
	n := startNode(t)
	p := n.logIn(t, browser.Emulation{Width: 360, Height: 740})
	const fits = ` && document.documentElement.scrollWidth <= innerWidth`

	p.Goto(n.URL + "/admin/instance")
	p.Wait(waitTimeout, `!document.querySelector('#front-form').hidden && document.querySelector('.swatches [aria-pressed]') && !document.querySelector('#instance-form').hidden`)
	p.Do(fill("#instance-form", map[string]string{"name": "The Hall"}))
	submit(p, "#instance-form")
	p.Wait(waitTimeout, formResult("#instance-form", "Saved."))
	p.Do(`const files = new DataTransfer();
		files.items.add(new File(['<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 9 9"><circle cx="4" cy="4" r="3"/></svg>'], 'logo.svg', { type: 'image/svg+xml' }));
		document.querySelector('#logo-file').files = files.files`)
	submit(p, "#logo-form")
	p.Wait(waitTimeout, formResult("#logo-form", "Saved."))
	p.Click(".swatches [aria-label=Blue]")
	p.Wait(waitTimeout, `document.querySelector('#brand-color').value === '#1d4fb8'`)
	p.Do(fill("#color-form", map[string]string{"color": "#800040"}))
	submit(p, "#color-form")
	p.Wait(waitTimeout, formResult("#color-form", "Saved."))
	auditPage(t, p, "branding")
	p.Do(fill("#front-form", map[string]string{"front": "w:" + liveUUID}))
	submit(p, "#front-form")
	p.Wait(waitTimeout, formResult("#front-form", "Saved."))
	p.Goto(n.URL + "/poster")
	p.Wait(waitTimeout, `document.querySelector('#poster-url').textContent.endsWith('/streams') && document.querySelector('#poster-brand .logo')`)
	p.Goto(n.URL + "/")
	p.Wait(waitTimeout, `location.pathname === '/w/`+liveUUID+`' && document.title.endsWith(' · The Hall') && document.querySelector('.brand .logo.light').naturalWidth > 0 &&
		document.querySelector('.brand').textContent === 'The Hall' && !document.querySelector('.brand').hasAttribute('aria-label') &&
		getComputedStyle(document.body).getPropertyValue('--accent') === '#800040' &&
		getComputedStyle(document.body).getPropertyValue('--ground') !== '#f3f8f8' && getComputedStyle(document.querySelector('.fish')).display === 'none'`+fits)

	p.Do(`const send = async (path, body) => (await fetch('/api/v1/videos/live' + path, body && { method: 'POST', body: new URLSearchParams(body) })).json();
		send('', { name: 'Concert', channelId: 1, privacy: 1, saveReplay: true }).then(async ({ video }) => {
			window.created = [video.uuid, (await send('/' + video.uuid)).streamKey];
		})`)
	p.Wait(waitTimeout, `window.created`)
	created := browser.Eval[[]string](p, `window.created`)
	uuid, key := created[0], created[1]
	p.Goto(n.URL + "/studio/" + uuid)
	p.Wait(waitTimeout, `document.querySelector('#share-poster[href]')`)
	p.Click("#tab-share")
	p.Do(`document.querySelector('#share-name').value = 'Été 2'`)
	submit(p, "#share-form")
	p.Wait(waitTimeout, `document.querySelector('#share-links code')?.textContent === '/s/ete-2'`+fits)
	p.Goto(n.URL + "/poster/" + uuid)
	p.Wait(waitTimeout, `document.querySelector('#poster-url').textContent.endsWith('/s/ete-2') && document.querySelector('#poster-code .qr')`+fits)

	args := strings.Fields("-v error -f lavfi -i testsrc2=s=160x90:r=10:d=8 -c:v libx264 -preset ultrafast -g 20 -f flv rtmp://" + n.Addr("rtmp").String() + "/live/" + key)
	if out, err := exec.CommandContext(t.Context(), ffmpeg, args...).CombinedOutput(); err != nil {
		t.Fatalf("publish: %v: %s", err, out)
	}
	p.Goto(n.URL + "/s/ete-2")
	p.Wait(waitTimeout, `document.querySelector('#badge.replay')`)
	p.Goto(n.URL + "/my/videos/" + uuid)
	p.Wait(waitTimeout, contains("#trim-editor summary", "Full length, 0:08")+" && "+visible(`.continue-stream[href="/studio/`+uuid+`"]`))
	p.Do(`document.querySelector('#trim-editor').open = true`)
	p.Wait(waitTimeout, `document.querySelector('#trim-video')?.readyState > 0`)
	// A start beyond the end is refused, instead of moving to the last cut point.
	p.Do(`Object.assign(document.querySelector('#trim-start'), { value: '5:00' }).dispatchEvent(new Event('change'))`)
	submit(p, "#video-form")
	p.Wait(waitTimeout, `document.querySelector('#trim-form .outcome.bad') && document.querySelector('#trim-start[aria-invalid]')?.value === '5:00'`)
	p.Do(`for (const [id, time] of [['#trim-start', '0:02'], ['#trim-end', '6']]) {
			document.querySelector(id).value = time;
			document.querySelector(id).dispatchEvent(new Event('change'));
		}`)
	p.Wait(waitTimeout, `document.querySelector('#trim-summary').textContent === 'Selected: 0:04 of 0:08' && document.querySelector('#trim-video').currentTime > 5`+fits)
	// An arrow key moves a handle on the timeline by one cut point.
	p.Do(`document.querySelector('#trim-end-slider').focus()`)
	p.Press(kb.ArrowLeft)
	p.Wait(waitTimeout, `document.querySelector('#trim-end').value === '0:04'`)
	p.Press(kb.ArrowRight)
	p.Wait(waitTimeout, `document.querySelector('#trim-end').value === '0:06'`)
	submit(p, "#video-form")
	p.Wait(waitTimeout, `document.querySelector('#video-form .outcome.good')`)
	p.Wait(waitTimeout, contains("#trim-editor summary", "From 0:02 to 0:06"))
	auditLayouts(t, p, "editor-trim")
	p.Emulate(browser.Emulation{Width: 1366, Height: 768})
	p.Wait(waitTimeout, `document.querySelectorAll('video').length === 1`)

	// With Trim closed, the player plays only what viewers see.
	p.Click("#trim-editor summary")
	p.Wait(waitTimeout, `document.documentElement.scrollHeight <= 1.5 * innerHeight`)
	p.Do(`Object.assign(` + video + `, { currentTime: 5.5 }).play()`)
	p.Wait(waitTimeout, video+`.paused && `+video+`.currentTime === 2`)
	p.Goto(n.URL + "/s/ete-2")
	p.Wait(waitTimeout, `Math.round(`+video+`?.duration) === 4`)
}
