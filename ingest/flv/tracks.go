package flv

import (
	"shoal/internal/media"
	"shoal/internal/media/codec"
)

// maxTracks is how many tracks of one kind an encoder may send.
const maxTracks = 16

// AvMultitrackType values.
const (
	oneTrack             = 0
	manyTracks           = 1
	manyTracksManyCodecs = 2
)

// appendEnhanced splits b, the body of an enhanced tag, into one tag per track (E-RTMP,
// "Multitrack"). A multitrack body starts with a byte that holds its layout and its packet type.
// For any other body, packetType gives the type.
func appendEnhanced(tags []tag, packetType byte, multitrack bool, b []byte) (_ []tag, err error) {
	t, layout := tag{packetType: packetType}, byte(oneTrack)
	if multitrack {
		if len(b) == 0 || b[0]>>4 > manyTracksManyCodecs {
			return nil, malformed("invalid multitrack header")
		}
		layout = b[0] >> 4
		t.packetType = b[0] & 0x0f
		b = b[1:]
	}
	for first := true; first || len(b) > 0; first = false {
		// The codec is named once for all tracks, unless each track has its own.
		if first || layout == manyTracksManyCodecs {
			if t.codec, b, err = cutFourCC(b); err != nil {
				return nil, err
			}
		}
		if multitrack {
			if len(b) == 0 || len(tags) == maxTracks {
				return nil, malformed("missing track ID or too many tracks in one tag")
			}
			t.trackID, b = b[0], b[1:]
		}
		if t.data, b, err = cutTrackData(b, layout); err != nil {
			return nil, err
		}
		tags = append(tags, t)
	}
	return tags, nil
}

// cutTrackData splits off one track's data. With several tracks in one tag, each track's data
// follows its 24-bit size. A single track takes the rest of the tag.
func cutTrackData(b []byte, layout byte) (data, rest []byte, err error) {
	size := len(b)
	if layout != oneTrack {
		var ok bool
		if len(b) >= 3 {
			// ok is false if the data is shorter than its declared size.
			size, ok = unitLength(b, 3)
		}
		if !ok {
			return nil, nil, malformed("truncated track in multitrack tag")
		}
		b = b[3:]
	}
	return b[:size:size], b[size:], nil
}

// track is the state of one of the encoder's tracks.
type track struct {
	id            byte
	format        fourCC
	header        []byte      // the last sequence header
	codec         media.Codec // nil until the parameters are known
	nalLengthSize int         // size of a NAL unit's length in bytes, 0 for the default of 4
}

// trackList numbers tracks in the order of their first tags. Encoders start with the default track,
// but nothing requires its ID to be 0 or the other IDs to be consecutive.
type trackList []*track

// find returns the index and state of a tag's track.
func (l *trackList) find(kind media.Kind, t tag) (int, *track, error) {
	index := 0
	for index < len(*l) && (*l)[index].id != t.trackID {
		index++
	}
	if index == maxTracks {
		return 0, nil, &UnsupportedError{kind, multipleTracks}
	}
	if index == len(*l) {
		*l = append(*l, &track{id: t.trackID})
	}
	state := (*l)[index]
	// If the codec has changed, forget the parameters of the previous one.
	if state.format != t.codec {
		*state = track{id: t.trackID, format: t.codec}
	}
	return index, state, nil
}

// supported reports whether f names a codec of the given kind that Shoal carries.
func (f fourCC) supported(kind media.Kind) bool {
	for _, format := range codec.Formats {
		if format.Kind == kind && format.FourCC == string(f[:]) {
			return true
		}
	}
	return false
}
