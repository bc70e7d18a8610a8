//go:build linux

package acceptance

import (
	"bytes"
	"errors"
	"image"
	"image/color"
	"image/draw"
	"image/png"
	"mime/multipart"
	"net/http"
	"net/url"
	"strconv"
	"testing"
	"time"

	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/browser"
)

const radioPlays = `(v => v && !v.paused && v.currentTime > 0 && v.readyState > 2)(document.querySelector('.player.radio video'))`

func showsRadioTitle(title string) string {
	q := strconv.Quote(title)
	return `document.querySelector('.radio-title')?.textContent === ` + q + ` && navigator.mediaSession.metadata?.title === ` + q
}

//shoal:test quick
func TestRadioPage(t *testing.T) {
	parallelHeavy(t, 20*time.Second)
	const first, second = "Nina Simone - Feeling Good", `Édith Piaf - <b>Non</b>, je ne regrette rien`
	h := newSite(t, radioOptions())
	v, in := h.createLive("Harbour Radio", nil)
	sendTone(t, h.node, in.Key, 400, "-b:a 128k -f mp3")
	h.awaitPlayable(v.UUID)
	setTitle(h, in.Key, url.QueryEscape(first))
	h.waitFor("the first title is set", func() bool {
		var titles struct{ Title string }
		h.mustCall(http.MethodGet, "/listen/"+v.UUID+".json", nil, &titles)
		return titles.Title == first
	})

	b := browser.Shared(t)
	phoneLook := browser.Emulation{Width: 360, Height: 800, Phone: true, Language: "fr"}
	phone := b.Open(t, phoneLook)
	phone.Goto(h.node.URL("/w/" + v.UUID))
	phone.Wait(waitTimeout, radioPlays+` && `+showsRadioTitle(first))
	setTitle(h, in.Key, url.QueryEscape(second))
	phone.Wait(waitTimeout, showsRadioTitle(second)+` && document.querySelectorAll('.radio-recent li').length === 2`)
	keepScreenshot(t, "radio-phone.png", phone)
	if !browser.Eval[bool](phone, `document.documentElement.scrollWidth <= innerWidth && !document.querySelector('.radio-details b') &&
		document.querySelector('.radio-links code').textContent === location.origin + '/listen/`+v.UUID+`'`) {
		t.Error("the page overflows, interprets a title as HTML or lacks the stream URL")
	}
	leavePage(t, phone)

	// Safari's vendor string makes the player use /listen.
	embed := b.Open(t, browser.Emulation{Width: 560, Height: 200})
	embed.AddInitScript(`Object.defineProperty(navigator, 'vendor', {value: 'Apple Computer, Inc.'})`)
	embed.Goto(h.node.URL("/videos/embed/" + v.UUID))
	embed.Wait(waitTimeout, showsRadioTitle(second))
	keepScreenshot(t, "radio-embed.png", embed)
	embed.Click(".begin")
	embed.Wait(waitTimeout, radioPlays+` && document.querySelector('video').src.includes('/listen/')`)
	frame := pasteIntoWordPress(embed, h.node.URL("/w/"+v.UUID))
	frame.Wait(waitTimeout, showsRadioTitle(second))
	frame.Click(".begin")
	frame.Wait(waitTimeout, radioPlays)
	leavePage(t, embed)

	if *keep != "" {
		desktop := b.Open(t, browser.Emulation{Dark: true})
		desktop.Goto(h.node.URL("/w/" + v.UUID))
		desktop.Wait(waitTimeout, radioPlays+` && `+showsRadioTitle(second))
		keepScreenshot(t, "radio-desktop.png", desktop)
		leavePage(t, desktop)
	}

	h.mustCall(http.MethodPost, "/api/v1/shoal/studio/"+v.UUID+"/end", nil, nil)
	h.awaitVideo(v.UUID, "a replay", isReplay)
	uploadArtwork(h, v.UUID)
	phone = b.Open(t, phoneLook)
	phone.Goto(h.node.URL("/w/" + v.UUID))
	phone.Wait(waitTimeout, `document.querySelector('video')?.currentTime > 0 && document.querySelector('#radio').innerText === '' && `+showsRadioTitle("Harbour Radio"))
	phone.Wait(waitTimeout, `(i => i?.naturalWidth > 0 && navigator.mediaSession.metadata.artwork[0].src === i.src)(document.querySelector('.radio-artwork img'))`)
	keepScreenshot(t, "radio-replay.png", phone)
	leavePage(t, phone)

	checkAACOnApple(t, h)
}

// checkAACOnApple checks that a browser with Safari's vendor string plays AAC from /listen too.
func checkAACOnApple(t *testing.T, h *site) {
	v, in := h.createLive("Island Radio", nil)
	sendTone(t, h.node, in.Key, 400, "-content_type audio/aac -f adts")
	h.awaitPlayable(v.UUID)
	p := browser.Shared(t).Open(t, smallWindow)
	p.AddInitScript(`Object.defineProperty(navigator, 'vendor', {value: 'Apple Computer, Inc.'})`)
	p.Goto(h.node.URL("/w/" + v.UUID))
	p.Wait(waitTimeout, radioPlays+` && document.querySelector('video').src.includes('/listen/')`)
	leavePage(t, p)
}

// leavePage checks the page for errors and stops its playback. The tab must not be checked again:
// Chromium may still request the media session's artwork, from the blank page, which may not load it.
func leavePage(t *testing.T, p *browser.Page) {
	t.Helper()
	if errs := p.Errors(); len(errs) > 0 {
		t.Errorf("browser errors: %q", errs)
	}
	p.Goto("about:blank")
}

func uploadArtwork(h *site, uuid string) {
	picture := image.NewRGBA(image.Rect(0, 0, 400, 400))
	draw.Draw(picture, picture.Rect, image.NewUniform(color.RGBA{R: 200, G: 90, A: 255}), image.Point{}, draw.Src)
	var body bytes.Buffer
	form := multipart.NewWriter(&body)
	file, err := form.CreateFormFile("previewfile", "artwork.png")
	assert.NoError(h.T, errors.Join(err, png.Encode(file, picture), form.Close()))
	header := http.Header{"Content-Type": {form.FormDataContentType()}}
	resp, err := h.Send(waitContext(h.T), http.MethodPut, "/api/v1/videos/"+uuid, header, &body, int64(body.Len()))
	assert.NoError(h.T, err)
	defer resp.Body.Close()
	if resp.StatusCode != http.StatusNoContent {
		h.Fatalf("upload artwork: status %d", resp.StatusCode)
	}
}
