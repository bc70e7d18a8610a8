package web_test

import (
	"fmt"
	"image/jpeg"
	"net/http"
	"strings"
	"testing"

	"shoal/internal/testkit/browser"
)

// faces are the pictures by which somebody is known, as our own interface names them and as PeerTube's does.
type faces struct {
	Avatar  string `json:"avatar,omitempty"`
	Banner  string `json:"banner,omitempty"`
	Avatars []face `json:"avatars"`
	Banners []face `json:"banners"`
}

type face struct {
	Path  string `json:"path"`
	Width int    `json:"width"`
}

func (f *faces) set(kind, path string) {
	one, all, width := &f.Avatar, &f.Avatars, 120
	if kind == "banner" {
		one, all, width = &f.Banner, &f.Banners, 1920
	}
	if *one, *all = path, nil; path != "" {
		*all = []face{{path, width}}
	}
}

// faceCalls change pictures, and tell what was wrong with the file.
func (a *api) faceCalls() map[string]func(*call) {
	calls := map[string]func(*call){}
	add := func(path, kind string, of func(*call) *faces) {
		calls["POST "+path+"/pick"] = a.mine(func(c *call) {
			file, _, err := c.r.FormFile(kind + "file")
			if err != nil {
				c.refuse(http.StatusBadRequest, "", err.Error())
				return
			}
			picture, err := jpeg.DecodeConfig(file)
			if want := map[string]int{"avatar": 600, "banner": 317}[kind]; err != nil || picture.Height != want {
				c.refuse(http.StatusBadRequest, "", fmt.Sprintf("%d x %d, %v", picture.Width, picture.Height, err))
				return
			}
			of(c).set(kind, fmt.Sprintf("/lazy-static/%ss/%d.jpg", kind, a.number()))
			c.answer(map[string]any{kind + "s": []any{}})
		})
		calls["DELETE "+path] = a.mine(func(c *call) { of(c).set(kind, ""); c.done() })
	}
	add("/api/v1/users/me/avatar", "avatar", func(c *call) *faces { return &c.me.faces })
	for _, kind := range []string{"avatar", "banner"} {
		add("/api/v1/video-channels/{name}/"+kind, kind, func(c *call) *faces {
			_, ch := a.channel(c.r.PathValue("name"))
			return &ch.faces
		})
		add("/api/v1/config/instance-"+kind, kind, func(*call) *faces { return &a.faces })
	}
	return calls
}

// pick chooses a file for a picture, as from the disk: the page itself draws it. "" is one that is no picture.
func pick(p *browser.Page, field, colour string) {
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

// TestFaces gives the account, its channel and the instance pictures, finds them where people look, and takes them away.
func TestFaces(t *testing.T) {
	t.Parallel() // it mostly waits
	w := some()
	s := newStand(t, w)
	p := browser.Shared(t).Open(t, browser.Look{Width: 360, Height: max(800, *height), Phone: true})
	show := func(name string) {
		t.Helper()
		look(t, p, name)
		for _, f := range browser.Eval[[]string](p, audit) {
			t.Errorf("%s: %s", name, f)
		}
	}
	logIn(t, p, s, "root", rootPassword)
	p.Wait(soon, `document.querySelector('#user-menu span.face').dataset.letter === 'H'`)

	p.Goto(s.URL + "/my/account")
	p.Wait(soon, `document.querySelector('#picture .face-place span.face') && document.querySelector('#channels details')`)
	form := "#picture form"
	submit(p, form)
	p.Wait(soon, outcome(form, "This field is required."))
	pick(p, "#account-picture", "")
	p.Wait(soon, outcome(form, "Unsupported image format. Choose a JPEG or PNG file."))
	submit(p, form)
	p.Wait(soon, outcome(form, "Unsupported image format. Choose a JPEG or PNG file.")+` && document.activeElement.id === 'account-picture'`)
	pick(p, "#account-picture", "teal")
	p.Wait(soon, outcome(form, "Preview. The image has not been uploaded yet.")+` && document.querySelector('#picture canvas.face').width === 600`)
	w.locked(func() {
		if a := w.user("root").Avatar; a != "" {
			t.Errorf("sent before it was wanted: %s", a)
		}
	})
	show("face-preview")
	submit(p, form)
	p.Wait(soon, outcome(form, "Image updated.")+` && document.querySelector('#user-menu img.face').src.includes('/lazy-static/avatars/')`)

	p.Do(`document.querySelector('#channels details').open = true`)
	for _, kind := range []string{"avatar", "banner"} {
		of := "#channels form:has(#channel-1-" + kind + ")"
		pick(p, "#channel-1-"+kind, "orange")
		p.Wait(soon, outcome(of, "Preview. The image has not been uploaded yet."))
		submit(p, of)
		p.Wait(soon, outcome(of, "Image updated.")+` && document.querySelector('#channels summary img.face')`)
	}
	show("face-account")
	p.Goto(s.URL + "/c/town")
	p.Wait(soon, `document.querySelector('#owner-banner img').complete && document.querySelector('#owner-face img').complete && document.querySelector('.card-channel img.face')`)
	show("face-channel")
	p.Goto(s.URL + "/search?search=town")
	p.Wait(soon, `document.querySelector('#channels img.face')`)

	p.Goto(s.URL + "/admin/instance")
	for _, kind := range []string{"avatar", "banner"} {
		of := "#pictures form:has(#instance-" + kind + ")"
		p.Wait(soon, `document.querySelector('#instance-`+kind+`')`)
		pick(p, "#instance-"+kind, "purple")
		p.Wait(soon, outcome(of, "Preview. The image has not been uploaded yet."))
		submit(p, of)
		p.Wait(soon, outcome(of, "Image updated."))
	}
	show("face-instance")
	p.Goto(s.URL + "/about")
	p.Wait(soon, `document.querySelector('#instance-banner img') && document.querySelector('#instance-face img')`)
	show("face-about")
	p.Goto(s.URL + "/")
	p.Wait(soon, `document.querySelector('#node-name img.face')`)

	p.Goto(s.URL + "/my/account")
	p.Wait(soon, `document.querySelector('#picture .face-place img.face')`)
	p.Do(`document.querySelector('#picture .danger').click()`)
	p.Wait(soon, outcome(form, "Image removed.")+` && document.querySelector('#picture .danger').hidden && document.activeElement.id === 'account-picture' && document.querySelector('#user-menu span.face')`)
	for _, url := range p.Requests() {
		if !strings.HasPrefix(url, s.URL) && !strings.HasPrefix(url, "data:") && !strings.HasPrefix(url, "blob:") {
			t.Errorf("asked for %s", url)
		}
	}
	if c := p.Complaints(); len(c) != 0 {
		t.Errorf("the browser complains: %q", c)
	}
}
