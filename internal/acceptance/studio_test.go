//go:build linux

//shoal:test studio

package acceptance

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"shoal/internal/simulate/encoder"
	"shoal/internal/testkit/browser"
	"shoal/internal/testkit/node"
	"shoal/internal/testkit/testenv"
)

func (h *site) openStudio(uuid string, look browser.Emulation) *browser.Page {
	p := browser.Shared(h.T).Open(h.T, look)
	p.Goto(h.node.URL("/login"))
	p.Wait(waitTimeout, `document.querySelector('#login-form button')`)
	p.Click("#username")
	p.Press("root")
	p.Click("#password")
	p.Press(node.RootPassword + "\r")
	p.Wait(waitTimeout, `location.pathname !== '/login'`)
	p.Goto(h.node.URL("/studio/" + uuid))
	p.Wait(waitTimeout, `document.querySelector('#panel-restream form:not([hidden])')`)
	return p
}

func chooseProtocol(p *browser.Page, name string) {
	p.Do(fmt.Sprintf(`{ const s = document.querySelector('#protocol'); s.value = %q; s.dispatchEvent(new Event('change')) }`, name))
}

func TestStudioProtocolsAndRestream(t *testing.T) {
	parallelHeavy(t, 5*time.Second)
	h := newSite(t, node.Options{Args: []string{"--srt", "127.0.0.1:0"}})
	v, in := h.createLive("Concert", nil)
	p := h.openStudio(v.UUID, browser.Emulation{Width: 360, Height: 900})
	shows := func(selector, text string) {
		t.Helper()
		p.Wait(waitTimeout, fmt.Sprintf(`document.querySelector(%q).innerText.includes(%q)`, selector, text))
	}
	if got := browser.Eval[string](p, `[...document.querySelector('#protocol').options].filter(o => !o.text.endsWith('(off)')).map(o => o.value).join()`); got != "rtmp,srt" {
		t.Errorf("the studio shows %q as on, want only the enabled protocols", got)
	}
	shows("#encoder", in.URL)
	chooseProtocol(p, "srt")
	shows("#encoder", "srt://127.0.0.1:")
	if text := browser.Eval[string](p, `document.querySelector('#encoder').innerText`); strings.Contains(text, in.Key) || strings.Contains(text, in.URL) {
		t.Errorf("the SRT view shows the key or the RTMP address:\n%s", text)
	}
	p.Click("#protocol-fields [aria-expanded]")
	shows("#encoder", in.Key)

	p.Click("#tab-delivery")
	p.Click("#panel-restream summary")
	service := func(name string) string {
		return browser.Eval[string](p, fmt.Sprintf(`{ const s = document.querySelector('#panel-restream select'); s.value = %q; s.dispatchEvent(new Event('change'));
			document.querySelector('#panel-restream [name$=url]').value }`, name))
	}
	if preset, other := service("Twitch"), service(""); !strings.HasPrefix(preset, "rtmps://") || other != "" {
		t.Errorf("the URL is %q for Twitch and %q for another server", preset, other)
	}
	p.Click(`#panel-restream [name$=url]`)
	p.Press(in.URL + "\r")
	shows("#panel-restream", "Enter the key that the target gave you")
	p.Press("wrong-key\r") // the error has moved the focus to the key
	shows("#panel-restream", "Waiting for the stream")
	h.startEncoder(v, in, "25", 0)
	shows("#panel-restream", "The server refused the stream")
	p.Click("#panel-restream .target-actions button")
	p.Click("#panel-restream [type=submit]")
	p.Wait(waitTimeout, `document.querySelector('#panel-restream summary .badge').hidden`)
}

// TestStudioLayout opens every tab, source and protocol. Run it with -keep to review the screenshots.
func TestStudioLayout(t *testing.T) {
	testenv.SoakOnly(t)
	cert, key, _ := certificate(t)
	flags := []string{"--tls.cert", cert, "--tls.key", key}
	for _, listener := range []string{"rtsp", "icecast", "srt", "rtmps", "https", "webrtc"} {
		flags = append(flags, "--"+listener, "127.0.0.1:0")
	}
	h := newSite(t, node.Options{Args: flags})
	r := newRestreamer(h, restreamTarget{URL: h.node.Server(), Key: "wrong-key"})
	runPublisher(t, &encoder.Publisher{URL: r.publishURL, Source: clip(t, "25").Loop()})
	r.await(0, "retrying", "rejected")
	for name, look := range map[string]browser.Emulation{
		"phone-fr":   {Width: 360, Height: 3200, Language: "fr"},
		"desktop-en": {Width: 1280, Height: 1800},
	} {
		t.Run(name, func(t *testing.T) {
			p := logInAsRoot(t, h.node).openStudio(r.UUID, look)
			check := func(view string) {
				if browser.Eval[bool](p, `document.documentElement.scrollWidth > innerWidth`) {
					t.Errorf("%s: the page scrolls sideways", view)
				}
				if key := browser.Eval[string](p, `/\b(panel|protocol|job|room)\.[a-z.]+/.exec(document.body.innerText)?.[0] ?? ''`); key != "" {
					t.Errorf("%s: %s is not translated", view, key)
				}
				keepScreenshot(t, "studio-"+name+"-"+view+".png", p)
			}
			p.Click("#tab-source")
			for _, protocol := range browser.Eval[[]string](p, `[...document.querySelector('#protocol').options].map(o => o.value)`) {
				chooseProtocol(p, protocol)
				check(protocol)
			}
			p.Do(`for (const d of document.querySelectorAll('.feature')) d.open = true`)
			p.Do(`document.querySelector('#source-capture').click()`) // it is hidden unless a device is plugged in
			check("source-capture")
			for _, id := range []string{"source-browser", "source-pull", "tab-health", "tab-share", "tab-languages", "tab-delivery", "tab-settings"} {
				p.Click("#" + id)
				check(id)
				for _, panel := range browser.Eval[[]string](p, `[...document.querySelectorAll('.setting')].filter(d => d.checkVisibility()).map(d => d.id)`) {
					p.Reveal("#" + panel + " .setting-body")
					check(panel)
				}
			}
		})
	}
}
