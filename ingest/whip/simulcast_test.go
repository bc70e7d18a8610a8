package whip

import (
	"errors"
	"maps"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/pion/interceptor"
	"github.com/pion/rtcp"
	"github.com/pion/rtp"
	"github.com/pion/sdp/v3"
	pion "github.com/pion/webrtc/v4"

	"shoal/internal/media"
	"shoal/internal/testkit/assert"
)

// obsOffer has the shape that libdatachannel gives to OBS's offer: session-level credentials, no
// transport-wide feedback, and no SSRCs for the layers.
func obsOffer(credentials string, rids ...string) string {
	offer := `v=0
o=rtc 1 0 IN IP4 127.0.0.1
s=-
t=0 0
a=group:BUNDLE 0 1
a=group:LS 0 1
a=msid-semantic:WMS *
a=setup:actpass
` + credentials + `
a=ice-options:ice2,trickle
m=audio 9 UDP/TLS/RTP/SAVPF 111
c=IN IP4 0.0.0.0
a=mid:0
a=sendonly
a=ssrc:7 cname:c
a=ssrc:7 msid:s s-audio
a=msid:s s-audio
a=rtcp-mux
a=rtpmap:111 opus/48000/2
a=fmtp:111 minptime=10;maxaveragebitrate=96000;stereo=1;sprop-stereo=1;useinbandfec=1
m=video 9 UDP/TLS/RTP/SAVPF 96
c=IN IP4 0.0.0.0
a=mid:1
a=extmap:1 urn:ietf:params:rtp-hdrext:sdes:mid
a=extmap:2 urn:ietf:params:rtp-hdrext:sdes:rtp-stream-id
a=sendonly
a=msid:s s-video
a=rid:` + strings.Join(rids, " send\na=rid:") + ` send
a=simulcast:send ` + strings.Join(rids, ";") + `
a=rtcp-mux
a=rtpmap:96 H264/90000
a=rtcp-fb:96 nack
a=rtcp-fb:96 nack pli
a=rtcp-fb:96 goog-remb
a=fmtp:96 profile-level-id=42e01f;packetization-mode=1;level-asymmetry-allowed=1
`
	return strings.ReplaceAll(offer, "\n", "\r\n")
}

const testCredentials = "a=ice-ufrag:user\na=ice-pwd:0123456789abcdefghijkl\na=fingerprint:sha-256 00:11"

func (r *recorder) Alternate(t *media.Track, _ media.Unit) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.alternates[t.ID] = t.Width
}

func (r *recorder) EndAlternate(id uint32) {
	r.mu.Lock()
	defer r.mu.Unlock()
	delete(r.alternates, id)
}

func TestSimulcastAnswer(t *testing.T) {
	f := newFixture(t)
	// OBS counts the semicolons of the first such line, which must end with CRLF.
	simulcast := regexp.MustCompile(`a=simulcast(.*)\r\n|$`)
	four := obsOffer(testCredentials, "0", "1", "2", "3")
	for offer, want := range map[string]string{
		four: ":recv 0;1;2;3",
		strings.Replace(four, "send 0;1", "send 0;~1", 1):      ":recv 0;~1;2;3",
		strings.Replace(four, "rtp-stream-id", "something", 1): "",
	} {
		w := f.post(offer, http.StatusCreated)
		answer := w.Body.String()
		if got := simulcast.FindStringSubmatch(answer)[1]; got != want || strings.Contains(answer, "a=extmap:2 "+sdp.SDESRTPStreamIDURI) != (want != "") {
			t.Errorf("want simulcast %q in:\n%s", want, answer)
		}
		f.request("DELETE", w.Header().Get("Location"), "", "", "", http.StatusOK)
	}
	f.post(obsOffer(testCredentials, "0", "0"), http.StatusBadRequest)
	if w := f.post(obsOffer(testCredentials, strings.Split("0123456", "")...), http.StatusUnprocessableEntity); !strings.Contains(w.Body.String(), "at most 6") {
		t.Errorf("the refusal does not state the limit: %s", w.Body)
	}
}

func TestSimulcastMedia(t *testing.T) {
	f := newFixture(t)
	engine := &pion.MediaEngine{}
	h264 := pion.RTPCodecCapability{MimeType: pion.MimeTypeH264, ClockRate: 90000, SDPFmtpLine: "profile-level-id=42e01f;packetization-mode=1"}
	opus := pion.RTPCodecCapability{MimeType: pion.MimeTypeOpus, ClockRate: 48000, Channels: 2}
	assert.NoError(f, errors.Join(
		engine.RegisterCodec(pion.RTPCodecParameters{RTPCodecCapability: h264, PayloadType: 96}, pion.RTPCodecTypeVideo),
		engine.RegisterCodec(pion.RTPCodecParameters{RTPCodecCapability: opus, PayloadType: 111}, pion.RTPCodecTypeAudio),
		pion.ConfigureSimulcastExtensionHeaders(engine)))
	pc := f.newClient(engine, &interceptor.Registry{})
	_, err := pc.AddTransceiverFromKind(pion.RTPCodecTypeAudio, pion.RTPTransceiverInit{Direction: pion.RTPTransceiverDirectionSendonly})
	assert.NoError(f, err)

	rids, sizes := []string{"0", "1", "2"}, []string{"96x54", "160x90", "64x36"}
	var sender *pion.RTPSender
	var tracks []*pion.TrackLocalStaticRTP
	var packets [][]*rtp.Packet
	for i, rid := range rids {
		track, err := pion.NewTrackLocalStaticRTP(h264, "s-video", "s", pion.WithRTPStreamID(rid))
		if assert.NoError(f, err); i == 0 {
			sender, err = pc.AddTrack(track)
		} else {
			err = sender.AddEncoding(track)
		}
		assert.NoError(f, err)
		tracks, packets = append(tracks, track), append(packets, packetize(t, sizes[i]))
	}
	f.negotiate(pc, func(offer string) string {
		find := func(key string) string { return regexp.MustCompile(`a=` + key + `:[^\r]*`).FindString(offer) }
		return obsOffer(find("ice-ufrag")+"\n"+find("ice-pwd")+"\n"+find("fingerprint"), rids...)
	})
	s := <-f.sessions
	requests := make([]atomic.Bool, len(rids))
	for i, rid := range rids {
		ssrc := uint32(sender.GetParameters().Encodings[i].SSRC)
		go func() {
			for {
				feedback, _, err := sender.ReadSimulcastRTCP(rid)
				if err != nil {
					return
				}
				for _, p := range feedback {
					if pli, ok := p.(*rtcp.PictureLossIndication); ok && pli.MediaSSRC == ssrc {
						requests[i].Store(true)
					}
				}
			}
		}()
	}

	// The layers repeat until the result is right, however late the server notices one of them.
	round := 0
	eventually.True(f, "the largest layer as the main one, the others as renditions, and a keyframe request for each", func() bool {
		for i, track := range tracks {
			for n, p := range packets[i] {
				out := p.Clone()
				out.SequenceNumber, out.Timestamp = uint16(round*len(packets[i])+n), p.Timestamp-packets[i][0].Timestamp+uint32(round*36000)
				assert.NoError(f, errors.Join(out.SetExtension(1, []byte("1")), out.SetExtension(2, []byte(rids[i])), track.WriteRTP(out)))
			}
		}
		round++
		time.Sleep(400 * time.Millisecond) // the length of the frames
		s.mu.Lock()
		defer s.mu.Unlock()
		return len(s.widths) > 0 && s.widths[len(s.widths)-1] == 160 && slices.Equal(slices.Sorted(maps.Values(s.alternates)), []int{64, 96}) &&
			requests[0].Load() && requests[1].Load() && requests[2].Load()
	})
}
