package whep

import (
	"bytes"
	"encoding/binary"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/pion/rtp/codecs"
	"github.com/prometheus/client_golang/prometheus"

	"shoal/internal/network/webrtc"
	"shoal/internal/testkit/assert"
)

// FuzzOffer takes every offer that parseOffer accepts through negotiation.
func FuzzOffer(f *testing.F) {
	udp, err := net.ListenUDP("udp", &net.UDPAddr{IP: net.IPv4(127, 0, 0, 1)})
	assert.NoError(f, err)
	tcp, err := net.Listen("tcp", "127.0.0.1:0")
	assert.NoError(f, err)
	endpoint := webrtc.NewEndpoint(webrtc.Config{}, prometheus.NewRegistry())
	endpoint.Listen(udp, tcp)
	defer endpoint.Close()
	s, err := New(Options{Endpoint: endpoint})
	assert.NoError(f, err)
	defer s.Close()
	valid := "v=0\no=- 1 1 IN IP4 127.0.0.1\ns=-\nt=0 0\na=group:BUNDLE 0 1\na=ice-ufrag:abcd\n" +
		"a=ice-pwd:0123456789012345678901\na=fingerprint:sha-256 00:11\n" +
		"m=video 9 UDP/TLS/RTP/SAVPF 96\na=mid:0\na=recvonly\na=rtpmap:96 H264/90000\n" +
		"a=fmtp:96 packetization-mode=1;profile-level-id=42e01f\n" +
		"m=audio 9 UDP/TLS/RTP/SAVPF 111\na=mid:1\na=recvonly\na=rtpmap:111 opus/48000/2\n"
	f.Add(valid)
	f.Add(strings.Replace(valid, "recvonly", "sendonly", 1))
	f.Add(strings.Replace(valid, "a=mid:0\n", "", 1))
	f.Fuzz(func(t *testing.T, text string) {
		offer, k, err := parseOffer([]byte(text))
		if err == nil {
			v := &session{server: s, kinds: k, cancel: func() {}}
			_, err = v.negotiate(&http.Request{RemoteAddr: "127.0.0.1:9"}, offer)
			if err == nil {
				// The offer's own credentials are not an ICE restart.
				r := httptest.NewRequest(http.MethodPatch, "/", strings.NewReader(text))
				r.Header.Set("Content-Type", "application/trickle-ice-sdpfrag")
				err = webrtc.Patch(httptest.NewRecorder(), r, v.pc)
			}
			_ = v.pc.GracefulClose()
		}
		if text == valid && err != nil {
			t.Error(err)
		}
	})
}

// FuzzPacketize checks packetize against pion's depacketizer.
func FuzzPacketize(f *testing.F) {
	for _, size := range []int{1, maxPayload - 1, maxPayload, 2 * (maxPayload - 2), 5000} {
		f.Add(bytes.Repeat([]byte{0xff}, size))
	}
	f.Fuzz(func(t *testing.T, data []byte) {
		packetize(nil, data, false) // must not panic
		sample := append(binary.BigEndian.AppendUint32(nil, uint32(1+len(data))), 0x41)
		sample = bytes.Repeat(append(sample, data...), 2)
		depacketizer := codecs.H264Packet{IsAVC: true}
		var got []byte
		for _, payload := range packetize(nil, sample, false) {
			nal, err := depacketizer.Unmarshal(payload)
			if err != nil || len(payload) > maxPayload {
				t.Fatalf("payload of %d bytes: %v", len(payload), err)
			}
			got = append(got, nal...)
		}
		if !bytes.Equal(got, sample) {
			t.Errorf("got %x, want %x", got, sample)
		}
	})
}
