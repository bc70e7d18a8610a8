package moq

import (
	"cmp"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"hash/crc32"
	"slices"
	"time"

	"shoal/internal/live"
	"shoal/internal/media"
)

const (
	// broadcastName is the moq-lite name of the only broadcast that a session offers. Its suffix
	// names the catalog format.
	broadcastName = "live.hang"
	catalogTrack  = "catalog.json"
)

// trackName returns a track's name in the catalog. The name includes a checksum of the decoder
// configuration. If an encoder reconnects with a different configuration, the track therefore gets
// a new name, and viewers must subscribe again with a new decoder. An alternate's name includes its
// rendition, because alternates may share a track ID and a configuration.
func trackName(t *media.Track, rendition media.RenditionID) string {
	name := fmt.Sprintf("%s%d-%08x", t.Kind(), t.ID, crc32.ChecksumIEEE(t.Codec.Config()))
	if isAlternate(rendition) {
		name += "-" + string(rendition)
	}
	return name
}

// isAlternate reports whether a rendition is an additional quality.
func isAlternate(id media.RenditionID) bool { return id != media.Main && id != media.AudioOnly }

// listing is a media track together with the key under which the catalog lists it.
type listing struct {
	trackKey
	*media.Track
	withheld bool // the video is not arriving, because a link on the way to this node is too slow
}

// listTracks returns the main rendition's tracks, and the video of the alternates.
func listTracks(stream *live.Stream, init *media.Init) (all []listing) {
	add := func(t *media.Track, rendition media.RenditionID) {
		if t != nil {
			all = append(all, listing{
				trackKey: trackKey{name: trackName(t, rendition), kind: t.Kind(), rendition: rendition},
				Track:    t,
				withheld: t.Kind() == media.Video && stream.Withheld(rendition),
			})
		}
	}
	audioRendition := media.Main // unless the stream has an audio-only rendition
	for _, v := range stream.Variants(init) {
		if v.ID == media.AudioOnly {
			audioRendition = v.ID
		} else {
			add(v.Init.TrackOf(v.ID, media.Video), v.ID)
		}
	}
	add(init.TrackOf(audioRendition, media.Audio), audioRendition)
	return all
}

// catalogSection is the JSON of a catalog's "video" or "audio" section.
type catalogSection struct {
	Renditions map[string]catalogEntry `json:"renditions"`
	// Main is an extension that names the track of the main rendition.
	Main string `json:"main"`
}

// catalogEntry is the JSON that describes one track in a catalog.
type catalogEntry struct {
	Codec       string    `json:"codec"`
	Description string    `json:"description,omitempty"`
	Container   container `json:"container"`
	Bitrate     int       `json:"bitrate,omitempty"`
	Jitter      int64     `json:"jitter"` // longest wait for the next frame, in ms
	Width       int       `json:"codedWidth,omitempty"`
	Height      int       `json:"codedHeight,omitempty"`
	FrameRate   float64   `json:"framerate,omitempty"`
	SampleRate  uint32    `json:"sampleRate,omitempty"`
	Channels    int       `json:"numberOfChannels,omitempty"`
	// Withheld is an extension: the track has no frames for now (see live.Stream.Withheld).
	Withheld bool `json:"withheld,omitempty"`
}

type container struct {
	Kind string `json:"kind"`
	Init []byte `json:"init"`
}

// catalog describes a stream's tracks in the catalog format named "hang". The interval is the
// longest time between two writes to the viewers of this catalog. The measured rates are used where
// the encoder has not declared a bit rate.
func (s *Server) catalog(tracks []listing, rates map[media.RenditionID]live.Rate, interval time.Duration) ([]byte, error) {
	sections := map[string]*catalogSection{}
	hasAlternates := slices.ContainsFunc(tracks, func(t listing) bool { return isAlternate(t.rendition) })
	for _, t := range tracks {
		segment, err := s.opts.InitSegment([]media.Track{*t.Track})
		if err != nil {
			return nil, err
		}
		entry := newCatalogEntry(t, segment, interval)
		// A player needs bit rates to choose among qualities, so fall back to the measured rate.
		if hasAlternates && t.kind == media.Video {
			entry.Bitrate = cmp.Or(t.Bitrate, rates[t.rendition].Average)
		}
		kind, name := t.kind.String(), t.name
		// The main rendition's track is the first of its kind in the list.
		if sections[kind] == nil {
			sections[kind] = &catalogSection{Renditions: map[string]catalogEntry{}, Main: name}
		}
		sections[kind].Renditions[name] = entry
	}
	return json.Marshal(sections)
}

// newCatalogEntry describes one track. See Server.catalog for the interval.
func newCatalogEntry(t listing, initSegment []byte, interval time.Duration) catalogEntry {
	entry := catalogEntry{
		Codec:       t.Codec.RFC6381(),
		Description: hex.EncodeToString(t.Codec.Config()),
		Container:   container{Kind: "cmaf", Init: initSegment},
		Bitrate:     t.Bitrate,
		Jitter:      interval.Milliseconds(),
		Width:       t.Width,
		Height:      t.Height,
		FrameRate:   t.FrameRate,
		Withheld:    t.withheld,
	}
	// The catalog uses the WebCodecs registry, in which these codecs need no description.
	switch t.Codec.Name() {
	case "MP3":
		entry.Codec, entry.Description = "mp3", ""
	case "Opus", "AV1":
		entry.Description = ""
	}
	if t.Kind() == media.Audio {
		entry.SampleRate, entry.Channels = t.Timescale, max(1, t.Channels)
	} else if t.FrameRate >= 1 {
		entry.Jitter = max(entry.Jitter, int64(1000/t.FrameRate))
	}
	return entry
}
