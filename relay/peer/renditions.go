package peer

import (
	"encoding/binary"
	"math"
	"slices"

	"shoal/internal/media"
)

// maxRenditions bounds the renditions of an init or a snapshot.
const maxRenditions = 32

// isAlternate reports whether a rendition is an alternate (a lower quality). On the wire, an
// alternate's init segment is followed by its part target and tracks. The main and audio-only
// renditions omit these values, so that every release can read their encoding.
func isAlternate(id media.RenditionID) bool { return id != media.Main && id != media.AudioOnly }

// appendRenditionList appends the ID and init segment of each of the init's renditions.
func appendRenditionList(b []byte, init *media.Init) []byte {
	all := init.Renditions()
	b = binary.AppendUvarint(b, uint64(len(all)))
	for _, r := range all {
		b = appendBytes(appendText(b, string(r.ID)), init.Data[r.ID])
		if !isAlternate(r.ID) {
			continue
		}
		b = binary.AppendUvarint(b, uint64(r.PartTarget))
		b = binary.AppendUvarint(b, uint64(len(r.Tracks)))
		for _, track := range r.Tracks {
			b = binary.AppendUvarint(b, uint64(track))
		}
	}
	return b
}

// renditionList decodes the output of appendRenditionList into the init's Data and Alternates
// fields. The init's tracks must already have been read.
func (r *reader) renditionList(init *media.Init) {
	for range r.count(maxRenditions) {
		id := r.rendition()
		if _, duplicate := init.Data[id]; duplicate {
			r.fail()
		}
		init.Data[id] = r.bytes(maxInitSize)
		if !isAlternate(id) {
			continue
		}
		alt := r.alternateRendition(id, init)
		init.Alternates = append(init.Alternates, alt)
	}
}

// alternateRendition decodes an alternate's part target and track IDs, and checks them against init.
func (r *reader) alternateRendition(id media.RenditionID, init *media.Init) media.Rendition {
	alt := media.Rendition{ID: id, PartTarget: r.duration(maxPartTarget)}
	for range r.count(maxTracks) {
		track := uint32(r.number(math.MaxUint32))
		if !slices.ContainsFunc(init.Tracks, func(t media.Track) bool { return t.ID == track }) {
			r.fail()
		}
		alt.Tracks = append(alt.Tracks, track)
	}
	if alt.PartTarget == 0 || len(alt.Tracks) == 0 || len(init.Data[id]) == 0 {
		r.fail()
	}
	return alt
}
