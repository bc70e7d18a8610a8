package web_test

import (
	"strings"
	"testing"
	"time"

	"shoal/internal/testkit/browser"
)

// chooseImage draws an image in the page and selects it in a file input. An empty colour selects an
// invalid file.
func chooseImage(p *browser.Page, field, colour string) {
	p.Do(`new Promise((done) => {
		const c = document.createElement('canvas');
		c.width = 900; c.height = 500;
		const pen = c.getContext('2d');
		pen.fillStyle = ` + quote(colour) + `;
		pen.fillRect(0, 0, 900, 500);
		` + quote(colour) + ` ? c.toBlob(done, 'image/png') : done(new Blob(['no picture'], { type: 'image/png' }));
	}).then((blob) => {
		const files = new DataTransfer();
		files.items.add(new File([blob], 'me', { type: blob.type }));
		const field = document.querySelector(` + quote(field) + `);
		field.files = files.files;
		for (const event of ['input', 'change']) field.dispatchEvent(new Event(event, { bubbles: true }));
	})`)
}

// TestAvatars sets the images of the account, its channel and the instance, checks where they
// appear, and removes them.
func TestAvatars(t *testing.T) {
	t.Parallel() // it mostly waits
	s := ownSite(t)
	s.root.put("/users/me", object{"displayName": "Harbour master"})
	s.root.put("/video-channels/root_channel", object{"displayName": "Town channel"})
	s.newReplay(s.root, "Regatta", 2*time.Second)
	playlist := s.root.post("/video-playlists", object{"displayName": "Boats", "privacy": public, "videoChannelId": s.root.channelID})
	p := s.openAs(s.root, browser.Emulation{Width: 360, Height: max(800, *height), Phone: true})
	show := func(name string) {
		t.Helper()
		saveScreenshot(t, p, name)
		for _, f := range browser.Eval[[]string](p, audit) {
			t.Errorf("%s: %s", name, f)
		}
	}
	p.Goto(s.URL + "/my/account#picture")
	p.Wait(waitTimeout, `document.querySelector('#user-menu span.face').dataset.letter === 'H'`)
	p.Wait(waitTimeout, `document.querySelector('#picture .face-place span.face') && document.querySelector('#channels details')`)
	form := "#picture form"
	submit(p, form)
	p.Wait(waitTimeout, formResult(form, "This field is required."))
	chooseImage(p, "#account-picture", "")
	p.Wait(waitTimeout, formResult(form, "Unsupported image format. Choose a JPEG or PNG file."))
	submit(p, form)
	p.Wait(waitTimeout, formResult(form, "Unsupported image format. Choose a JPEG or PNG file.")+` && document.activeElement.id === 'account-picture'`)
	chooseImage(p, "#account-picture", "teal")
	p.Wait(waitTimeout, formResult(form, "Preview. The image has not been uploaded yet.")+` && document.querySelector('#picture canvas.face').width === 600`)
	s.root.get("/shoal/session").expect(object{"account.avatar": nil})
	show("face-preview")
	submit(p, form)
	p.Wait(waitTimeout, formResult(form, "Image updated.")+` && document.querySelector('#user-menu img.face').src.includes('/lazy-static/avatars/')`)

	p.Do(`document.querySelector('#channels details').open = true`)
	for _, kind := range []string{"avatar", "banner"} {
		imageForm := "#channels form:has(#channel-1-" + kind + ")"
		p.Reveal(imageForm)
		chooseImage(p, "#channel-1-"+kind, "orange")
		p.Wait(waitTimeout, formResult(imageForm, "Preview. The image has not been uploaded yet."))
		submit(p, imageForm)
		p.Wait(waitTimeout, formResult(imageForm, "Image updated.")+` && document.querySelector('#channels summary img.face')`)
	}
	show("face-account")
	p.Goto(s.URL + "/c/root_channel")
	p.Wait(waitTimeout, `document.querySelector('#owner-banner img').complete && document.querySelector('#owner-face img').complete && document.querySelector('.card-channel img.face')`)
	show("face-channel")
	p.Goto(s.URL + "/w/p/" + playlist.text("videoPlaylist.uuid"))
	p.Wait(waitTimeout, `document.querySelector('#whose img.face')`)
	p.Goto(s.URL + "/search?search=town")
	p.Wait(waitTimeout, `document.querySelector('#channels img.face')`)

	p.Goto(s.URL + "/admin/instance")
	for _, kind := range []string{"avatar", "banner"} {
		imageForm := "#" + kind + " form"
		p.Wait(waitTimeout, `document.querySelector('#instance-`+kind+`')`)
		p.Reveal(imageForm)
		chooseImage(p, "#instance-"+kind, "purple")
		p.Wait(waitTimeout, formResult(imageForm, "Preview. The image has not been uploaded yet."))
		submit(p, imageForm)
		p.Wait(waitTimeout, formResult(imageForm, "Image updated."))
	}
	show("face-instance")
	p.Goto(s.URL + "/about")
	p.Wait(waitTimeout, `document.querySelector('#instance-banner img') && document.querySelector('#instance-face img')`)
	show("face-about")
	p.Goto(s.URL + "/")
	p.Wait(waitTimeout, `document.querySelector('#node-name img.face')`)

	p.Goto(s.URL + "/my/account#picture")
	p.Wait(waitTimeout, `document.querySelector('#picture .face-place img.face')`)
	p.Do(`document.querySelector('#picture .danger').click()`)
	p.Wait(waitTimeout, formResult(form, "Image removed.")+` && document.querySelector('#picture .danger').hidden && document.activeElement.id === 'account-picture' && document.querySelector('#user-menu span.face')`)
	for _, url := range p.Requests() {
		if !strings.HasPrefix(url, s.URL) && !strings.HasPrefix(url, "data:") && !strings.HasPrefix(url, "blob:") {
			t.Errorf("external request for %s", url)
		}
	}
	expectNoPageErrors(t, p)
}
