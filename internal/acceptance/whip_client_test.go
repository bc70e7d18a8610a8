//go:build linux

package acceptance

import (
	"bytes"
	"errors"
	"io"
	"net"
	"net/http"
	"os"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/pion/ice/v4"
	pion "github.com/pion/webrtc/v4"
	pionmedia "github.com/pion/webrtc/v4/pkg/media"

	"shoal/internal/media/ogg"
	"shoal/internal/sys/retry"
	"shoal/internal/testkit/assert"
)

// whipClient is a WHIP source of Opus audio.
type whipClient struct {
	h      *site
	pc     *pion.PeerConnection
	track  *pion.TrackLocalStaticSample
	status int    // of the response to the offer
	answer string // its body
	sent   atomic.Int64
}

// offerWHIP posts an offer. The client does not connect until send is called.
func (h *site) offerWHIP(key string) *whipClient {
	h.Helper()
	var settings pion.SettingEngine
	settings.SetIPFilter(net.IP.IsLoopback)
	settings.SetRemoteIPFilter(net.IP.IsLoopback)
	settings.SetIncludeLoopbackCandidate(true)
	settings.SetICEMulticastDNSMode(ice.MulticastDNSModeDisabled)
	pc, err := pion.NewAPI(pion.WithSettingEngine(settings)).NewPeerConnection(pion.Configuration{})
	assert.NoError(h.T, err)
	h.Cleanup(func() { _ = pc.Close() })
	track, err := pion.NewTrackLocalStaticSample(pion.RTPCodecCapability{MimeType: pion.MimeTypeOpus}, "audio", "test")
	assert.NoError(h.T, err)
	_, err = pc.AddTrack(track)
	assert.NoError(h.T, err)
	offer, err := pc.CreateOffer(nil)
	assert.NoError(h.T, errors.Join(err, pc.SetLocalDescription(offer)))

	request, err := http.NewRequestWithContext(waitContext(h.T), http.MethodPost, h.node.URL("/whip"), strings.NewReader(offer.SDP))
	assert.NoError(h.T, err)
	request.Header.Set("Authorization", "Bearer "+key)
	request.Header.Set("Content-Type", "application/sdp")
	response, err := http.DefaultClient.Do(request)
	assert.NoError(h.T, err)
	defer response.Body.Close()
	answer, err := io.ReadAll(response.Body)
	assert.NoError(h.T, err)
	return &whipClient{h: h, pc: pc, track: track, status: response.StatusCode, answer: string(answer)}
}

// send connects, and sends an Ogg file with frames of 20 ms in the background.
func (c *whipClient) send(file string) {
	const frameDuration, headerPackets = 20 * time.Millisecond, 2
	h := c.h
	h.Helper()
	data, err := os.ReadFile(file)
	assert.NoError(h.T, err)
	var packets [][]byte
	var assembler ogg.Assembler
	for pages := ogg.NewReader(bytes.NewReader(data)); ; {
		page, err := pages.Next()
		if err != nil {
			break
		}
		for _, packet := range assembler.Packets(page) {
			packets = append(packets, bytes.Clone(packet))
		}
	}
	assert.NoError(h.T, c.pc.SetRemoteDescription(pion.SessionDescription{Type: pion.SDPTypeAnswer, SDP: c.answer}))
	h.waitFor("the WHIP client connects", func() bool { return c.pc.ConnectionState() == pion.PeerConnectionStateConnected })
	var sending sync.WaitGroup
	h.Cleanup(sending.Wait)
	sending.Go(func() {
		start := time.Now()
		for i, packet := range packets[headerPackets:] {
			if retry.Sleep(h.Context(), time.Until(start.Add(time.Duration(i)*frameDuration))) != nil {
				return
			}
			if c.track.WriteSample(pionmedia.Sample{Data: packet, Duration: frameDuration}) != nil {
				return
			}
			c.sent.Add(1)
		}
	})
}
