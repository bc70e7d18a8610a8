package media

import (
	"slices"
	"time"
)

// Rendition is a set of tracks that a viewer plays together: at most one video and one audio track.
type Rendition struct {
	ID         RenditionID
	Tracks     []uint32 // track IDs
	PartTarget time.Duration
}

// Renditions returns Main, then the alternates, then AudioOnly if the stream has it.
func (i *Init) Renditions() []Rendition {
	all := append([]Rendition{i.buildRendition(Main, i.PartTarget)}, i.Alternates...)
	if _, ok := i.Data[AudioOnly]; ok {
		all = append(all, i.buildRendition(AudioOnly, i.AudioPartTarget))
	}
	return all
}

func (i *Init) buildRendition(id RenditionID, partTarget time.Duration) Rendition {
	r := Rendition{ID: id, PartTarget: partTarget}
	for n := range i.Tracks {
		if track := i.Tracks[n].ID; i.Carries(id, track) {
			r.Tracks = append(r.Tracks, track)
		}
	}
	return r
}

// Rendition returns the rendition with the given ID and reports whether it exists.
func (i *Init) Rendition(id RenditionID) (Rendition, bool) {
	for _, r := range i.Renditions() {
		if r.ID == id {
			return r, true
		}
	}
	return Rendition{}, false
}

// TrackOf returns a rendition's track of the given kind, or nil.
func (i *Init) TrackOf(id RenditionID, k Kind) *Track {
	for n := range i.Tracks {
		if t := &i.Tracks[n]; t.Kind() == k && i.Carries(id, t.ID) {
			return t
		}
	}
	return nil
}

// Carries reports whether a rendition contains a track.
func (i *Init) Carries(id RenditionID, track uint32) bool {
	isFirst := func(k Kind) bool {
		t := i.Track(k)
		return t != nil && t.ID == track
	}
	switch id {
	case Main:
		// Without alternates, Main has every track. With them, it has the first of each kind.
		return len(i.Alternates) == 0 || isFirst(Video) || isFirst(Audio)
	case AudioOnly:
		return isFirst(Audio)
	}
	return slices.ContainsFunc(i.Alternates, func(r Rendition) bool {
		return r.ID == id && slices.Contains(r.Tracks, track)
	})
}
