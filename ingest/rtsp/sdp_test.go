package rtsp

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/bluenviron/gortsplib/v4/pkg/description"
	"github.com/bluenviron/gortsplib/v4/pkg/format"
	"github.com/bluenviron/gortsplib/v4/pkg/sdp"
)

const (
	sdpHead  = "v=0\r\no=- 1 1 IN IP4 0.0.0.0\r\ns=x\r\nt=0 0\r\n"
	sdpVideo = "m=video 0 RTP/AVP 96\r\na=rtpmap:96 H264/90000\r\na=control:a\r\n"
	// The second layer shares the first one's configuration, on which the library panics.
	sdpTwoLayers = "m=audio 0 RTP/AVP 97\r\na=rtpmap:97 MP4A-LATM/48000/2\r\na=fmtp:97 cpresent=0;config=400223203fe3fc\r\n"
)

func codecsOf(text []byte) (string, error) {
	var parsed sdp.SessionDescription
	var session description.Session
	err := errors.Join(parsed.Unmarshal(text), session.Unmarshal(&parsed))
	var names []string
	for _, m := range session.Medias {
		names = append(names, m.Formats[0].Codec())
		if f, ok := m.Formats[0].(*format.G711); ok && f.SampleRate != 8000 {
			names[len(names)-1] += fmt.Sprint("/", f.SampleRate)
		}
	}
	return strings.Join(names, " "), err
}

func TestRepairSDP(t *testing.T) {
	for medias, want := range map[string]string{
		sdpVideo: "H264",
		sdpVideo + "a=fmtp:96 sprop-parameter-sets=?,?\r\n":    "H264",
		sdpVideo + "m=application 0 RTP/AVP smart/1/90000\r\n": "H264 Generic",
		sdpVideo + "m=audio 0 RTP/AVP 98\r\n":                  "H264 Generic",
		sdpVideo + "a=mid:1\r\nm=audio 0 RTP/AVP 0\r\n":        "H264 G711",
		sdpVideo + sdpTwoLayers:                                "H264 Generic",
		"m=audio 0 RTP/AVP 8\r\na=rtpmap:8 PCMA/16000\r\n":     "G711/16000",
		sdpVideo + "a=control:%zz\r\n":                         "",
		strings.Repeat(sdpVideo, 17):                           "",
		"":                                                     "",
	} {
		got := ""
		repaired, err := RepairSDP([]byte(sdpHead + medias))
		if err == nil {
			got, err = codecsOf(repaired)
		}
		if got != want || (want == "") != errors.Is(err, ErrSDP) {
			t.Errorf("%q: got %q, %v; want %q", medias, got, err, want)
		}
	}
}

func FuzzRepairSDP(f *testing.F) {
	f.Add([]byte(sdpHead + sdpVideo + sdpTwoLayers))
	f.Fuzz(func(t *testing.T, text []byte) {
		if repaired, err := RepairSDP(text); err == nil {
			if _, err := codecsOf(repaired); err != nil {
				t.Error(err)
			}
		}
	})
}
