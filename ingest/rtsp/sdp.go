package rtsp

import (
	"errors"
	"fmt"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"github.com/bluenviron/gortsplib/v4/pkg/description"
	"github.com/bluenviron/gortsplib/v4/pkg/sdp"
	"github.com/bluenviron/mediacommon/v2/pkg/codecs/mpeg4audio"
	psdp "github.com/pion/sdp/v3"

	"shoal/ingest/rtp"
)

const (
	maxSDPSize = 32 << 10
	maxMedias  = 16
	// sparePayloadType is the payload type of the formats that RepairSDP adds.
	sparePayloadType = "127"
)

// staticClocks has the rates and channels of the static payload types for PCM (RFC 3551, table 4).
var staticClocks = map[string]string{"0": "8000", "8": "8000", "10": "44100/2", "11": "44100"}

// ErrSDP reports a session description that cannot be used.
var ErrSDP = errors.New("invalid session description (SDP)")

// RepairSDP returns a session description that gortsplib can read. The library rejects a whole
// description because of one odd line or track, and some descriptions make it panic in goroutines
// where we cannot recover.
//
// Invalid parameters are removed from a track, so that the parameters in the stream apply. If the
// track is still invalid, it becomes a track of an unknown codec.
func RepairSDP(text []byte) (repaired []byte, err error) {
	defer func() {
		if recover() != nil {
			repaired, err = nil, ErrSDP
		}
	}()
	if len(text) > maxSDPSize {
		return nil, fmt.Errorf("%w: larger than 32 KiB", ErrSDP)
	}
	session := parseSDP(string(text))
	if len(session.MediaDescriptions) > maxMedias {
		return nil, fmt.Errorf("%w: more than %d tracks", ErrSDP, maxMedias)
	}
	// "sendonly" marks an ONVIF back channel, which carries audio to the camera. A stream cannot
	// consist only of those, so without a regular audio or video track, the marks are wrong.
	hasRegularTrack := slices.ContainsFunc(session.MediaDescriptions, func(m *psdp.MediaDescription) bool {
		_, sendOnly := m.Attribute("sendonly")
		return !sendOnly && m.MediaName.Media != "application"
	})
	for _, m := range session.MediaDescriptions {
		if !hasRegularTrack {
			deleteAttribute(m, "sendonly")
		}
		if err := repairMedia(m); err != nil {
			return nil, err
		}
	}
	if repaired, err = session.Marshal(); err != nil {
		return nil, ErrSDP
	}
	var check sdp.SessionDescription
	if check.Unmarshal(repaired) != nil || new(description.Session).Unmarshal(&check) != nil {
		return nil, ErrSDP // the library's errors quote URLs, which may contain secrets
	}
	return repaired, nil
}

// parseSDP reads only the lines that are used. It ignores all other lines, because cameras often
// send invalid ones.
func parseSDP(text string) *sdp.SessionDescription {
	session := &sdp.SessionDescription{SessionName: "-", TimeDescriptions: make([]psdp.TimeDescription, 1), Origin: psdp.Origin{
		Username: "-", NetworkType: "IN", AddressType: "IP4", UnicastAddress: "127.0.0.1",
	}}
	var m *psdp.MediaDescription // the current track; nil before the first m= line
	for line := range strings.FieldsFuncSeq(text, func(r rune) bool { return r == '\r' || r == '\n' }) {
		kind, value, _ := strings.Cut(strings.TrimSpace(line), "=")
		switch kind {
		case "m":
			m = parseMediaLine(value)
			session.MediaDescriptions = append(session.MediaDescriptions, m)
		case "a":
			key, value, _ := strings.Cut(value, ":")
			a := psdp.NewAttribute(key, strings.TrimSpace(value))
			if m != nil && isUsedTrackAttribute(a) {
				m.Attributes = append(m.Attributes, a)
			} else if m == nil && isUsedSessionAttribute(a) {
				session.Attributes = append(session.Attributes, a)
			}
		}
	}
	return session
}

func isUsedTrackAttribute(a psdp.Attribute) bool {
	return slices.Contains([]string{"control", "key-mgmt", "rtpmap", "fmtp", "sendonly"}, a.Key)
}

func isUsedSessionAttribute(a psdp.Attribute) bool {
	isAbsoluteControlURL := a.Key == "control" && strings.HasPrefix(a.Value, "rtsp")
	return a.Key == "key-mgmt" || isAbsoluteControlURL
}

// parseMediaLine parses the value of an m= line, such as "video 0 RTP/AVP 96 97".
func parseMediaLine(line string) *psdp.MediaDescription {
	name, fields := psdp.MediaName{Media: "application", Protos: []string{"RTP", "AVP"}}, strings.Fields(line)
	if len(fields) > 3 {
		name.Formats = fields[3:]
		if fields[0] == "video" || fields[0] == "audio" {
			name.Media = fields[0]
		}
		if strings.HasSuffix(fields[2], "/SAVP") {
			name.Protos[1] = "SAVP"
		}
	}
	return &psdp.MediaDescription{MediaName: name}
}

func deleteAttribute(m *psdp.MediaDescription, key string) {
	m.Attributes = slices.DeleteFunc(m.Attributes, func(a psdp.Attribute) bool { return a.Key == key })
}

// repairMedia edits one track until gortsplib can parse it.
func repairMedia(m *psdp.MediaDescription) error {
	for _, a := range m.Attributes {
		if a.Key == "control" && !isValidControl(a.Value) {
			return fmt.Errorf("%w: invalid control URL", ErrSDP)
		}
	}
	placeholder := "unknown" // the encoding name that the track gets if it cannot be repaired
	if len(m.MediaName.Formats) > 0 {
		if name := repairFormat(m); name == "mpeg4-generic" || name == "mp4a-latm" {
			placeholder = rtp.InvalidAACEncoding
		}
	}
	if !libraryCanParse(m) {
		deleteAttribute(m, "fmtp")
	}
	if !libraryCanParse(m) {
		// Replace the track's formats with a placeholder that the library accepts as an unknown
		// codec.
		m.MediaName.Formats = []string{sparePayloadType}
		deleteAttribute(m, "rtpmap")
		deleteAttribute(m, "key-mgmt")
		m.WithValueAttribute("rtpmap", sparePayloadType+" "+placeholder+"/90000")
	}
	return nil
}

// isValidControl reports whether a control attribute can be appended to a URL and has no fragment.
func isValidControl(value string) bool {
	if _, err := url.Parse("rtsp://host/" + value); err != nil {
		return false
	}
	return !strings.Contains(value, "#")
}

// repairFormat fixes the attributes of a track's first format, and returns its encoding name in
// lower case.
func repairFormat(m *psdp.MediaDescription) string {
	payloadType := m.MediaName.Formats[0]
	rtpmap, fmtp := formatAttribute(m, "rtpmap"), formatAttribute(m, "fmtp")
	name, clock, _ := strings.Cut(strings.ToLower(rtpmap), "/")
	prepend := func(key, value string) { // prepend, because the library uses the first match
		m.Attributes = slices.Insert(m.Attributes, 0, psdp.NewAttribute(key, value))
	}
	staticClock, isStatic := staticClocks[payloadType]
	hasUnusualClock := isStatic && clock != "" && strings.TrimSuffix(clock, "/1") != staticClock
	switch {
	case hasUnusualClock && !slices.Contains(m.MediaName.Formats, sparePayloadType):
		// The library ignores the rate and channels of a static payload type. If the camera
		// declares unusual ones, add a copy of the format under a dynamic type, for which the
		// library reads them.
		m.MediaName.Formats = slices.Insert(m.MediaName.Formats, 0, sparePayloadType)
		prepend("rtpmap", sparePayloadType+" "+rtpmap)
	case name == "mpeg4-generic":
		prepend("fmtp", payloadType+" "+aacDefaults(clock, fmtp)+fmtp)
	}
	return name
}

// formatAttribute returns the value of the first format's rtpmap or fmtp attribute. If that format
// has a dynamic payload type and lacks the attribute, formatAttribute looks for an attribute whose
// payload type matches none of the track's formats. It assumes that the number is wrong, and adds a
// copy to m with the correct number.
func formatAttribute(m *psdp.MediaDescription, key string) (found string) {
	formats := m.MediaName.Formats
	for _, a := range m.Attributes {
		if a.Key != key {
			continue
		}
		number, value, _ := strings.Cut(a.Value, " ")
		switch {
		case number == formats[0]:
			return strings.TrimSpace(value)
		case found == "" && !slices.Contains(formats, number): // the first with a wrong number
			found = strings.TrimSpace(value)
		}
	}
	const firstDynamicType = 96
	if n, _ := strconv.Atoi(formats[0]); n < firstDynamicType || found == "" {
		return ""
	}
	m.WithValueAttribute(key, formats[0]+" "+found)
	return found
}

// aacDefaults returns the parameters that fmtp lacks, for AAC-LC in the usual mode (RFC 3640,
// section 3.3.6). The clock is RATE or RATE/CHANNELS.
func aacDefaults(clock, fmtp string) (defaults string) {
	if fmtp = strings.ToLower(fmtp); !strings.Contains(fmtp, "sizelength=") {
		defaults = "sizelength=13;indexlength=3;indexdeltalength=3;"
	}
	rate, channels := 0, uint8(1)
	_, _ = fmt.Sscanf(clock, "%d/%d", &rate, &channels) // the channels are optional
	config, err := mpeg4audio.AudioSpecificConfig{Type: mpeg4audio.ObjectTypeAACLC, SampleRate: rate, ChannelConfig: channels}.Marshal()
	isUsualFormat := rate > 0 && rate <= 48000 && channels <= 2
	if err == nil && isUsualFormat && !strings.Contains(fmtp, "config=") {
		defaults += fmt.Sprintf("config=%x;", config)
	}
	return defaults
}

// libraryCanParse reports whether gortsplib can parse m without a panic, and finds valid clock
// rates.
func libraryCanParse(m *psdp.MediaDescription) (ok bool) {
	defer func() { ok = recover() == nil && ok }()
	var parsed description.Media
	if parsed.Unmarshal(m) != nil {
		return false
	}
	for _, f := range parsed.Formats {
		if f.ClockRate() <= 0 {
			return false
		}
	}
	return true
}
