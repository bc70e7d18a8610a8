package flv

import (
	"cmp"

	"shoal/internal/media"
)

// Legacy audio codecs (FLV, E.4.2.1, SoundFormat).
const (
	soundMP3      = 2
	soundALaw     = 7
	soundMuLaw    = 8
	soundAAC      = 10
	soundMP3At8k  = 14
	soundEnhanced = 9 // E-RTMP: ExAudioTagHeader follows
)

var legacyAudioNames = map[byte]string{
	0: "PCM", 1: "ADPCM", 3: "PCM", 4: "Nellymoser", 5: "Nellymoser", 6: "Nellymoser", 7: "G.711 A-law",
	8: "G.711 mu-law", 11: "Speex", 13: "legacy FLV Opus", 15: "a device-specific format",
}

// Enhanced audio codecs (E-RTMP, AudioFourCc).
var (
	fourCCAAC          = fourCC{'m', 'p', '4', 'a'}
	fourCCOpus         = fourCC{'O', 'p', 'u', 's'}
	fourCCMP3          = fourCC{'.', 'm', 'p', '3'}
	enhancedAudioNames = map[fourCC]string{{'f', 'L', 'a', 'C'}: "FLAC", {'a', 'c', '-', '3'}: "AC-3", {'e', 'c', '-', '3'}: "E-AC-3"}
)

const (
	exMultichannel    = 4 // E-RTMP, AudioPacketType
	exAudioMultitrack = 5
)

// readAudio reads the header of an audio tag and appends a tag for each track in it.
func readAudio(tags []tag, b []byte) ([]tag, error) {
	if len(b) < 1 {
		return nil, malformed("empty audio tag")
	}
	switch format := b[0] >> 4; format {
	case soundEnhanced:
		kind, rest, err := skipModEx(b[0]&0x0f, b[1:])
		if err != nil {
			return nil, err
		}
		return appendEnhanced(tags, kind, kind == exAudioMultitrack, rest)
	case soundMP3, soundMP3At8k:
		return append(tags, tag{packetType: exCodedFrames, codec: fourCCMP3, data: b[1:]}), nil
	case soundAAC:
		if len(b) < 2 {
			return nil, malformed("truncated AAC tag header")
		}
		// AACPacketType has the values of the first two enhanced packet types.
		if b[1] > exCodedFrames {
			return nil, malformed("unknown AAC packet type")
		}
		return append(tags, tag{packetType: b[1], codec: fourCCAAC, data: b[2:]}), nil
	default:
		return nil, &UnsupportedError{media.Audio, cmp.Or(legacyAudioNames[format], "an unknown codec")}
	}
}

// G711Rate is the sample rate of G.711 in Hz.
const G711Rate = 8000

// G711 returns the samples of an audio tag that holds G.711, which Parser does not accept. The
// first result is "alaw" or "mulaw", or "" for any other tag.
func G711(body []byte) (law string, channels int, samples []byte) {
	switch {
	case len(body) == 0:
		return "", 0, nil
	case body[0]>>4 == soundALaw:
		law = "alaw"
	case body[0]>>4 == soundMuLaw:
		law = "mulaw"
	}
	channels = 1 + int(body[0]&1) // the lowest bit of the header is set for stereo
	return law, channels, body[1:]
}
