package cmaf

import (
	"encoding/binary"
	"errors"
	"fmt"

	"github.com/bluenviron/mediacommon/v2/pkg/formats/fmp4"
	"github.com/bluenviron/mediacommon/v2/pkg/formats/fmp4/seekablebuffer"

	"shoal/internal/media"
)

// ErrNoTracks is returned by Init when it is given no tracks.
var ErrNoTracks = errors.New("an init segment needs at least one track")

// ftyp is the file type box of every init segment. The major brand, iso6, covers the
// default-base-is-moof flag set by Chunk (ISO/IEC 14496-12, annex E). The brand "cmfc" is not
// listed, because CMAF does not allow muxed tracks.
var ftyp = []byte("\x00\x00\x00\x18ftypiso6\x00\x00\x00\x00iso6mp41")

// Init returns the init segment (ftyp+moov) for a set of tracks. It fails if there are no tracks or
// a track's codec cannot be described.
func Init(tracks []media.Track) ([]byte, error) {
	if len(tracks) == 0 {
		return nil, ErrNoTracks
	}
	var file fmp4.Init
	for i := range tracks {
		t := &tracks[i]
		file.Tracks = append(file.Tracks, &fmp4.InitTrack{
			ID:         int(t.ID),
			TimeScale:  t.Timescale,
			AvgBitrate: uint32(t.Bitrate),
			MaxBitrate: uint32(t.Bitrate),
			Codec:      t.Codec.SampleEntry(),
		})
	}
	var w seekablebuffer.Buffer
	if err := file.Marshal(&w); err != nil {
		return nil, fmt.Errorf("write init segment: %w", err)
	}
	encoded := w.Bytes()
	moov := encoded[binary.BigEndian.Uint32(encoded):] // skip the library's own ftyp
	for _, t := range tracks {
		if t.Kind() == media.Video {
			moov = withConfig(moov, t.Codec.Config())
		}
		if c, ok := t.Codec.(anamorphic); ok {
			if w, h := c.SampleAspectRatio(); w != h {
				moov = withAspectRatio(moov, c)
			}
		}
	}
	return append(append(make([]byte, 0, len(ftyp)+len(moov)), ftyp...), moov...), nil
}
