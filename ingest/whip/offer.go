package whip

import (
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/bluenviron/gortsplib/v4/pkg/format"
	"github.com/pion/sdp/v3"
	pion "github.com/pion/webrtc/v4"

	"shoal/internal/live/vitals"
)

const (
	// Browsers send Opus in mono at 32 kbit/s unless the receiver asks for more
	// (RFC 7587, section 6.1).
	opusPreferences = "stereo=1;maxaveragebitrate=128000"
	// Chromium otherwise starts at 300 kbit/s, and changes the resolution several times as it ramps
	// up.
	videoPreferences = "x-google-start-bitrate=1500"
	maxCodecName     = 32
	// maxLayers allows for the main rendition plus the maximum number of alternates in a session.
	maxLayers = 6
)

// offer is a client's validated SDP offer, with one codec chosen for each track.
type offer struct {
	description *sdp.SessionDescription
	tracks      []offeredTrack
	unsupported *vitals.Rejection // set if a track has no usable codec
}

type offeredTrack struct {
	kind   pion.RTPCodecType
	codec  pion.RTPCodecParameters
	format format.Format
	rids   []string // one for each simulcast layer; nil without simulcast
}

// parseOffer checks the constraints of RFC 9725, section 4.4.
func parseOffer(body []byte) (*offer, error) {
	o := &offer{description: &sdp.SessionDescription{}}
	invalid := httpError(http.StatusBadRequest, "the offer must be valid SDP with at least one track")
	if err := o.description.Unmarshal(body); err != nil {
		return nil, invalid
	}
	if len(o.description.MediaDescriptions) == 0 {
		return nil, invalid
	}
	seen := map[pion.RTPCodecType]bool{}
	for _, m := range o.description.MediaDescriptions {
		kind := pion.NewRTPCodecType(m.MediaName.Media)
		if kind == 0 || seen[kind] { // 0 is neither audio nor video
			return nil, httpError(http.StatusUnprocessableEntity, "the offer may have only one video track and one audio track")
		}
		seen[kind] = true
		if slices.ContainsFunc(m.Attributes, func(a sdp.Attribute) bool { return a.Key == "recvonly" || a.Key == "inactive" }) {
			return nil, httpError(http.StatusUnprocessableEntity, "every track of the offer must be sendonly or sendrecv")
		}
		rids, err := acceptSimulcast(kind, m)
		if err != nil {
			return nil, err
		}
		if track, rejection := chooseCodec(kind, m); rejection != nil {
			o.unsupported = rejection
		} else {
			track.rids = rids
			o.tracks = append(o.tracks, track)
		}
	}
	return o, nil
}

// reorderDelay returns how long to wait for a missing packet. The wait is short if the offer has only
// audio and no retransmission (NACK), as from a browser. A long wait would only interrupt listeners.
func (o *offer) reorderDelay() time.Duration {
	offersNACK := func(a sdp.Attribute) bool { return a.Key == "rtcp-fb" && strings.HasSuffix(a.Value, " nack") }
	for _, m := range o.description.MediaDescriptions {
		if m.MediaName.Media != "audio" || slices.ContainsFunc(m.Attributes, offersNACK) {
			return reorderDelay
		}
	}
	return shortReorderDelay
}

// acceptSimulcast returns the IDs of a track's layers (RFC 8853), and edits the description so that
// pion answers with exactly those. It accepts either all layers or none, because OBS gives up if a
// layer is missing.
func acceptSimulcast(kind pion.RTPCodecType, m *sdp.MediaDescription) (rids []string, err error) {
	rids, err = offeredRIDs(m)
	if err != nil {
		return nil, err
	}
	_, offersSimulcast := m.Attribute("simulcast")
	isUsable := offersSimulcast && len(rids) > 0 && slices.ContainsFunc(m.Attributes, isRIDExtension)
	if !isUsable || kind != pion.RTPCodecTypeVideo {
		// A client whose simulcast is not accepted sends its first layer.
		m.Attributes = slices.DeleteFunc(m.Attributes, func(a sdp.Attribute) bool { return a.Key == "simulcast" || a.Key == "rid" })
		return nil, nil
	}
	m.WithValueAttribute("msid", "whip video") // pion ignores the layers of a track without an msid
	return rids, nil
}

// offeredRIDs returns the IDs of the layers that a track offers to send, as in "a=rid:high send".
func offeredRIDs(m *sdp.MediaDescription) (rids []string, err error) {
	for _, a := range m.Attributes {
		fields := strings.Split(a.Value, " ")
		if a.Key != "rid" || len(fields) < 2 || fields[1] != "send" {
			continue
		}
		rid := fields[0]
		if rid == "" || slices.Contains(rids, rid) {
			return nil, httpError(http.StatusBadRequest, "every simulcast layer must have its own rid")
		}
		rids = append(rids, rid)
		if len(rids) > maxLayers {
			message := fmt.Sprintf("the offer may have at most %d simulcast layers", maxLayers)
			return nil, httpError(http.StatusUnprocessableEntity, message)
		}
	}
	return rids, nil
}

// isRIDExtension reports whether an attribute declares the RTP header extension in which packets
// carry the ID of their layer.
func isRIDExtension(a sdp.Attribute) bool {
	fields := strings.Split(a.Value, " ")
	return a.Key == "extmap" && len(fields) >= 2 && fields[1] == sdp.SDESRTPStreamIDURI
}

// chooseCodec returns the first supported codec in the client's order of preference.
func chooseCodec(kind pion.RTPCodecType, m *sdp.MediaDescription) (offeredTrack, *vitals.Rejection) {
	rejection := &vitals.Rejection{Code: vitals.RejectedAudioCodec}
	if kind == pion.RTPCodecTypeVideo {
		rejection.Code = vitals.RejectedVideoCodec
	}
	for i, id := range m.MediaName.Formats {
		payloadType, err := strconv.ParseUint(id, 10, 7)
		if err != nil {
			continue
		}
		name, _, _ := strings.Cut(formatAttribute(m, "rtpmap", id), "/")
		offered := offeredTrack{kind: kind, codec: pion.RTPCodecParameters{PayloadType: pion.PayloadType(payloadType)}}
		capability := &offered.codec.RTPCodecCapability
		capability.MimeType = kind.String() + "/" + name
		capability.ClockRate = 90000 // of all video codecs
		capability.SDPFmtpLine = formatAttribute(m, "fmtp", id)
		switch strings.ToLower(capability.MimeType) {
		case "video/h264":
			offered.format = &format.H264{PacketizationMode: 1} // also reads mode 0
		case "video/h265":
			offered.format = &format.H265{}
		case "video/av1":
			offered.format = &format.AV1{}
		case "audio/opus":
			offered.format = &format.Opus{ChannelCount: 2}
			capability.ClockRate = 48000
			capability.Channels = 2
		default:
			// If no codec is supported, the rejection names the one that the client prefers.
			if i == 0 && len(name) <= maxCodecName {
				rejection.Format = strings.ToValidUTF8(name, "")
			}
			continue
		}
		return offered, nil
	}
	return offeredTrack{}, rejection
}

// formatAttribute returns the value of an attribute, such as rtpmap, for one payload type.
func formatAttribute(m *sdp.MediaDescription, key, payloadType string) string {
	for _, a := range m.Attributes {
		if value, ok := strings.CutPrefix(a.Value, payloadType+" "); ok && a.Key == key {
			return value
		}
	}
	return ""
}

// addPreferences adds opusPreferences and videoPreferences to the format parameters of an SDP
// answer. By itself, pion only repeats the parameters of the offer.
func addPreferences(answer []byte) ([]byte, error) {
	var d sdp.SessionDescription
	if err := d.Unmarshal(answer); err != nil {
		return nil, err
	}
	for _, m := range d.MediaDescriptions {
		preferences := videoPreferences
		if m.MediaName.Media == "audio" {
			preferences = opusPreferences
		}
		for i, a := range m.Attributes {
			if a.Key == "fmtp" {
				m.Attributes[i].Value += missingPreferences(a.Value, preferences)
			}
		}
	}
	return d.Marshal()
}

// missingPreferences returns the preferences that an fmtp value lacks, each after a semicolon.
func missingPreferences(fmtp, preferences string) (missing string) {
	for preference := range strings.SplitSeq(preferences, ";") {
		name, _, _ := strings.Cut(preference, "=")
		if !strings.Contains(fmtp, ";"+name+"=") {
			missing += ";" + preference
		}
	}
	return missing
}
