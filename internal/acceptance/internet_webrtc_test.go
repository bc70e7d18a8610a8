//go:build linux

package acceptance

import (
	"fmt"
	"io"
	"net/http"
	"path"
	"regexp"
	"slices"
	"strings"
	"time"

	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/browser"
	"shoal/internal/testkit/dnshost"
	"shoal/internal/testkit/testenv"
)

// homeStation is a station on the board of a homeLine, with one presenter.
type homeStation struct {
	*site
	api, uuid string
}

func (h *homeLine) startStation() homeStation {
	admin := logInAsRoot(h.T, h.board)
	api := admin.startStation()
	admin.mustCall(http.MethodPost, api+"/presenters", map[string]any{"name": "Anna"}, nil)
	return homeStation{site: admin, api: api, uuid: path.Base(api)}
}

// awaitUses waits for the Internet page to show these states for watching, presenters and sharing.
func (p adminTab) awaitUses(states ...string) {
	p.t.Helper()
	p.Wait(restartPatience, fmt.Sprintf(`[...document.querySelectorAll("[data-use]")].map((e) => e.dataset.status).join() === %q`, strings.Join(states, ",")))
}

// readLink reveals the first secret link on the page that has the given prefix.
func (p adminTab) readLink(prefix string) string {
	p.t.Helper()
	field := fmt.Sprintf(`[...document.querySelectorAll(".key-field code")].find((e) => e.textContent.startsWith(%q))`, prefix)
	p.Wait(waitTimeout, field)
	p.Do(field + `.parentElement.querySelector("button").click()`)
	return browser.Eval[string](p.Page, field+".textContent")
}

// copyOutsideLinks checks that pages on the local network offer each link in both forms. It returns
// the presenter's link for the Internet.
func (p adminTab) copyOutsideLinks(s homeStation) string {
	p.t.Helper()
	s.mustCall(http.MethodPut, s.api+"/control", map[string]any{}, nil)
	s.mustCall(http.MethodPut, s.api+"/languages", map[string]any{"languages": []any{map[string]any{"code": "fr"}}}, nil)
	p.Goto(homePlainOrigin + "/studio/" + s.uuid)
	p.Wait(waitTimeout, `document.querySelector(".interpreters li")`)
	for panel, path := range map[string]string{".interpreters": "/interpret#", "#panel-control": "/api/v1/shoal/control/"} {
		p.Wait(waitTimeout, fmt.Sprintf(`document.querySelector(%q)`, panel))
		p.Do(fmt.Sprintf(`document.querySelector(%q).closest(".setting").open = true`, panel))
		p.readLink(homePlainOrigin + path)
		p.readLink(homePublicOrigin + path)
	}
	p.Goto(homePlainOrigin + "/station/presenters")
	p.readLink(homePlainOrigin + "/present#")
	p.checkLayout("internet-presenters")
	return p.readLink(homePublicOrigin + "/present#")
}

var ipv4Address = regexp.MustCompile(`\b\d+\.\d+\.\d+\.\d+\b`)

// expectWHEPOutside watches anonymously from a page of the public name. It checks the addresses in
// the answer, and the protocol by which the video arrives.
func (h *homeLine) expectWHEPOutside(p *browser.Page, stream, protocol string) {
	h.Helper()
	answer := browser.Eval[string](p, fmt.Sprintf(`(async () => {
		window.viewer = new RTCPeerConnection();
		viewer.addTransceiver("video", { direction: "recvonly" });
		await viewer.setLocalDescription();
		const headers = { "Content-Type": "application/sdp" };
		const response = await fetch("/whep/%s", { method: "POST", headers, body: viewer.localDescription.sdp });
		const sdp = await response.text();
		if (!response.ok) throw new Error(sdp);
		await viewer.setRemoteDescription({ type: "answer", sdp });
		return sdp;
	})()`, stream))
	for _, address := range ipv4Address.FindAllString(answer, -1) {
		if address != h.router.Addr.String() && address != "0.0.0.0" {
			h.Errorf("the answer names %s, want only %s:\n%s", address, h.router.Addr, answer)
		}
	}
	p.Do(`void (window.polling = setInterval(async () => {
		const stats = await viewer.getStats();
		const pair = stats.get([...stats.values()].find((s) => s.type === "transport")?.selectedCandidatePairId);
		if (pair?.bytesReceived > 5000) window.arrivedBy = stats.get(pair.remoteCandidateId).protocol;
	}, 200))`)
	p.Wait(waitTimeout, fmt.Sprintf(`window.arrivedBy === %q`, protocol))
	p.Do(`(clearInterval(polling), viewer.close())`)
}

// changeAddress has the provider change the line's address, and waits for the name to follow. Only
// the soak suite waits the minutes until the board notices that by itself.
func (h *homeLine) changeAddress(p adminTab) {
	h.Helper()
	h.network.ChangeAddress(h, h.router)
	if !testenv.Soak() {
		p.press("#line-form button")
	}
	p.Wait(testenv.Scale(waitTimeout, 4*time.Minute), fmt.Sprintf(`document.querySelector("#name-state").textContent.includes(%q)`, h.router.Addr.String()))
	if got := h.outside.Record(dnshost.Domain, "A"); got != h.router.Addr.String() {
		h.Fatalf("the name points to %s, want %s", got, h.router.Addr)
	}
}

// expectPresenterOutside has a presenter go on the air from behind a firewall that blocks UDP, and
// decodes what a listener on the Internet hears. It returns the presenter's page, still on the air.
func (h *homeLine) expectPresenterOutside(link string) *browser.Page {
	h.Helper()
	const voice = 1000 // Hz
	office := h.network.NAT(h, "presenter")
	office.AllowOnlyHTTPS(h)
	microphone := microphoneFlags(h.T, fmt.Sprintf("0.3*sin(2*PI*%d*t)", voice), 10)
	p := h.startBrowser(office, h.outside.Host.Addr.String(), microphone...).Open(h, laptopWindow)
	p.Goto(link)
	awaitVisibleText(p, "#status", "Off air")
	p.Click("#browser-music")
	p.Click("#toggle")
	awaitVisibleText(p, "#status", "can hear you")

	visitor := h.visitor()
	if titles := h.expect(visitor, homePublicOrigin+"/listen/harbor.json", http.StatusOK); strings.Contains(titles, "http://") {
		h.Errorf("the radio page offers the Internet a closed port: %s", titles)
	}
	visitor.Timeout = restartPatience
	stream, err := visitor.Get(homePublicOrigin + "/listen/harbor")
	assert.NoError(h.T, err)
	defer stream.Body.Close()
	var heard []byte
	var tones []int
	for !slices.Contains(tones, voice) {
		more := make([]byte, 32<<10) // two seconds
		if _, err := io.ReadFull(stream.Body, more); err != nil {
			h.Fatalf("the listener heard %v Hz, but not the presenter: %v", tones, err)
		}
		heard = append(heard, more...)
		tones = decodeTones(h.T, heard)
	}
	h.Logf("the listener heard %v Hz", tones)
	return p
}
