//go:build linux

//shoal:test studio

package acceptance

import (
	"encoding/base64"
	"fmt"
	"testing"
	"time"

	"shoal/internal/testkit/browser"
	"shoal/internal/testkit/node"
)

// TestUploadPage uploads a file in the browser, waits for processing, and plays it to the end
// despite its long last frame. The page reports that its second audio track is left out.
func TestUploadPage(t *testing.T) {
	parallelHeavy(t, 10*time.Second)
	h := newSite(t, node.Options{})
	p := browser.Shared(t).Open(t, browser.Emulation{})
	p.Goto(h.node.URL("/my/upload"))
	p.Wait(waitTimeout, `document.querySelector("#login-form button")`)
	for field, text := range map[string]string{"#username": "root", "#password": node.RootPassword} {
		p.Click(field)
		p.Press(text)
	}
	p.Click("#login-form button[type=submit]")
	p.Wait(waitTimeout, `location.pathname === "/setup" && !document.querySelector("#content").hidden`) // it is a new node
	p.Goto(h.node.URL("/my/upload"))
	p.Wait(waitTimeout, `document.querySelector("#upload-privacy")?.value`)
	p.Do(fmt.Sprintf(`(() => {
		const files = new DataTransfer();
		files.items.add(new File([Uint8Array.from(atob(%q), (c) => c.charCodeAt(0))], "summer_fair.mp4"));
		document.querySelector("#upload-file").files = files.files;
		document.querySelector("#upload-file").dispatchEvent(new Event("change", { bubbles: true }));
	})()`, base64.StdEncoding.EncodeToString(encodeFile(t, "fair.mp4", nil, short+sound+x264+"-map 0 -map 1 -map 1 -t 12 -c:a aac"))))
	p.Click("#upload-form button[type=submit]")
	p.Wait(2*time.Minute, `document.querySelector("#making-said").textContent === "The video is ready." && document.querySelector("#see").pathname.startsWith("/w/")`)
	p.Wait(waitTimeout, `!document.querySelector("#making-track").hidden`)
	keepScreenshot(t, "uploaded.png", p)
	p.Click("#see")
	p.Wait(waitTimeout, `document.querySelector("#player video")?.duration > 3 && document.title.startsWith("summer fair")`)
	p.Do(`(() => { const v = document.querySelector("#player video"); v.muted = true; v.playbackRate = 4; v.play(); })()`)
	p.Wait(waitTimeout, `document.querySelector("#player video").ended`)
}
