// Package repack derives segments for third-party HLS players from the segmenter's fragmented MP4.
// It produces MPEG-TS copies of MP3 segments, and filler segments for breaks in a broadcast. It
// decodes nothing, and the same input gives the same bytes on every node.
package repack

import (
	"bytes"
	"fmt"

	"github.com/bluenviron/mediacommon/v2/pkg/formats/fmp4"

	"shoal/internal/media"
	"shoal/internal/media/codec"
)

// Tracks returns the ID, codec and timescale of each track of an init segment.
func Tracks(initSegment []byte) ([]media.Track, error) {
	var init fmp4.Init
	if err := init.Unmarshal(bytes.NewReader(initSegment)); err != nil {
		return nil, fmt.Errorf("parse init segment: %w", err)
	}
	tracks := make([]media.Track, len(init.Tracks))
	for i, t := range init.Tracks {
		c, err := codec.FromSampleEntry(t.Codec)
		if err != nil {
			return nil, fmt.Errorf("parse init segment: %w", err)
		}
		tracks[i] = media.Track{ID: uint32(t.ID), Codec: c, Timescale: t.TimeScale}
	}
	return tracks, nil
}
