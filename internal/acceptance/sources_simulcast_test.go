//go:build linux

package acceptance

import (
	"fmt"

	"shoal/internal/testkit/browser"
)

// publishSimulcast sends two layers, the smaller one first, and offers a third that it never sends.
const publishSimulcast = `(async (key) => {
	const stream = await navigator.mediaDevices.getUserMedia({ audio: true, video: { width: 640, height: 360 } });
	const pc = new RTCPeerConnection({ bundlePolicy: "max-bundle" });
	pc.addTransceiver(stream.getAudioTracks()[0], { direction: "sendonly" });
	const video = pc.addTransceiver(stream.getVideoTracks()[0], { direction: "sendonly", sendEncodings: [
		{ rid: "low", scaleResolutionDownBy: 2, maxBitrate: 50e3 },
		{ rid: "high", scaleResolutionDownBy: 1, maxBitrate: 200e3 },
		{ rid: "off", scaleResolutionDownBy: 1, active: false },
	] });
	video.setCodecPreferences(RTCRtpSender.getCapabilities("video").codecs.filter((c) => c.sdpFmtpLine?.includes("packetization-mode=1")));
	await pc.setLocalDescription();
	await video.sender.setParameters({ ...video.sender.getParameters(), degradationPreference: "maintain-resolution" });
	const headers = { Authorization: "Bearer " + key, "Content-Type": "application/sdp" };
	const response = await fetch("/whip", { method: "POST", headers, body: pc.localDescription.sdp });
	await pc.setRemoteDescription({ type: "answer", sdp: await response.text() });
	window.sendHigh = (active) => {
		const parameters = video.sender.getParameters();
		parameters.encodings[1].active = active;
		video.sender.setParameters(parameters);
	};
	window.finish = () => fetch(response.headers.get("Location"), { method: "DELETE" });
})(%q)`

// checkSimulcast sends a new stream from a tab that is logged in, and stops its larger layer.
func checkSimulcast(h *site, tab *browser.Page) {
	tab.Emulate(browser.Emulation{Width: 360, Height: 740, Phone: true})
	p := h.showBrowserPanel(tab, h.node.URL(""), nil)

	// The same page has the other way to send several qualities.
	p.Click("#tab-delivery")
	p.Click("#panel-obs summary")
	p.Do(`{ const s = document.querySelector("#obs-qualities"); s.selectedIndex = 1; s.dispatchEvent(new Event("change")); s.scrollIntoView(); }`)
	p.Wait(waitTimeout, `JSON.parse(document.querySelector("#obs-config").value).encoder_configurations.length === 3 && document.documentElement.scrollWidth <= 360`)
	keepScreenshot(h.T, "obs-phone.png", p.Page)

	p.Do(fmt.Sprintf(publishSimulcast, h.studioOf(p.stream.UUID).StreamKey))
	p.Wait(waitTimeout, `window.finish`)
	master := h.node.URL("/static/streaming-playlists/hls/" + p.stream.UUID + "/master.m3u8")
	h.waitFor("both layers are offered", func() bool { return h.heights(master) == "360 180" })
	p.awaitRecorded(1)
	p.Do(`sendHigh(false)`)
	h.waitFor("the smaller layer is the main one", func() bool { return h.heights(master) == "180" })
	p.awaitRecorded(1)

	p.Do(`finish()`)
	v, _ := h.awaitVideo(p.stream.UUID, "a replay", isReplay)
	h.mediaTool("ffmpeg", "-xerror -i "+v.StreamingPlaylists[0].Files[0].Download+" -enc_time_base -1 -f null", "-")
}
