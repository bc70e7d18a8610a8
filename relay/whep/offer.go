package whep

import (
	"errors"
	"net/http"
	"slices"
	"strings"

	"github.com/pion/sdp/v3"
	pion "github.com/pion/webrtc/v4"

	"shoal/internal/media"
)

const maxMediaSections = 4

// kinds is a set of track kinds.
type kinds struct{ video, audio bool }

func kindsOf(init *media.Init) kinds {
	return kinds{init.Track(media.Video) != nil, init.Track(media.Audio) != nil}
}

func (k kinds) intersect(o kinds) kinds { return kinds{k.video && o.video, k.audio && o.audio} }

var opusCapability = pion.RTPCodecCapability{
	MimeType: pion.MimeTypeOpus, ClockRate: 48000, Channels: 2, SDPFmtpLine: "stereo=1;sprop-stereo=1",
	RTCPFeedback: []pion.RTCPFeedback{{Type: "nack"}},
}

// h264Profiles are Constrained Baseline, Baseline, Main, High and Constrained High. Receivers
// decode by the parameter sets in the stream, whichever profile was negotiated.
var h264Profiles = []string{"42e01f", "42001f", "4d001f", "64001f", "640c1f"}

// h264Capability describes H.264 with the given profile. It offers no picture loss indication
// (PLI), because an RTMP encoder cannot be asked for a keyframe.
func h264Capability(profile string) pion.RTPCodecCapability {
	return pion.RTPCodecCapability{
		MimeType: pion.MimeTypeH264, ClockRate: 90000, RTCPFeedback: []pion.RTCPFeedback{{Type: "nack"}},
		SDPFmtpLine: "level-asymmetry-allowed=1;packetization-mode=1;profile-level-id=" + profile,
	}
}

func mediaEngine() (*pion.MediaEngine, error) {
	m := &pion.MediaEngine{}
	err := m.RegisterCodec(pion.RTPCodecParameters{RTPCodecCapability: opusCapability, PayloadType: 111}, pion.RTPCodecTypeAudio)
	for i, profile := range h264Profiles {
		c := pion.RTPCodecParameters{RTPCodecCapability: h264Capability(profile), PayloadType: pion.PayloadType(96 + i)}
		err = errors.Join(err, m.RegisterCodec(c, pion.RTPCodecTypeVideo))
	}
	return m, err
}

// parseOffer validates an offer and returns the kinds of tracks that the client wants to receive.
func parseOffer(body []byte) (offer *sdp.SessionDescription, k kinds, err error) {
	offer = &sdp.SessionDescription{}
	if err := offer.Unmarshal(body); err != nil {
		return nil, k, refuse(http.StatusBadRequest, "the offer is not valid SDP")
	}
	if n := len(offer.MediaDescriptions); n == 0 || n > maxMediaSections {
		return nil, k, refuse(http.StatusBadRequest, "the offer must have 1 to 4 media sections")
	}
	for _, m := range offer.MediaDescriptions {
		switch kind := m.MediaName.Media; {
		case hasAttribute(m, "sendonly", ""), hasAttribute(m, "inactive", ""): // the client receives nothing here
		case kind == "video" && hasAttribute(m, "rtpmap", " h264/90000"):
			k.video = true
		case kind == "audio" && hasAttribute(m, "rtpmap", " opus/48000"):
			k.audio = true
		case kind == "video", kind == "audio":
			return nil, k, refuse(http.StatusNotAcceptable, "the offer must accept H.264 for video and Opus for audio")
		}
	}
	return offer, k, nil
}

// hasAttribute reports whether a media section has an attribute whose value, in lower case,
// contains text. An empty text matches any value.
func hasAttribute(m *sdp.MediaDescription, key, text string) bool {
	return slices.ContainsFunc(m.Attributes, func(a sdp.Attribute) bool {
		return a.Key == key && strings.Contains(strings.ToLower(a.Value), text)
	})
}
