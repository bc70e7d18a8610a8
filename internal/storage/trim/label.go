package trim

import (
	"fmt"
	"slices"
	"strings"

	"shoal/internal/storage/recording"
)

// label returns what tells a part's format from the replay's other formats, such as "H.264, Opus",
// "44.1 kHz" or "AAC, mono".
func label(part, kept recording.Format, all []recording.Format) string {
	codecs := part.String()
	sameCodecs := slices.DeleteFunc(slices.Clone(all), func(f recording.Format) bool { return f.String() != codecs })
	var words []string
	if codecs != kept.String() {
		words = append(words, codecs)
	}
	if slices.ContainsFunc(sameCodecs, func(f recording.Format) bool { return f.AAC.SampleRate != part.AAC.SampleRate }) {
		words = append(words, fmt.Sprintf("%g kHz", float64(part.AAC.SampleRate)/1000))
	}
	if slices.ContainsFunc(sameCodecs, func(f recording.Format) bool { return f.AAC.Channels != part.AAC.Channels }) {
		words = append(words, layoutName(part.AAC.Channels))
	}
	return strings.Join(words, ", ")
}

// layoutName returns the name of AAC's channel layout with that many channels.
func layoutName(channels int) string {
	switch channels {
	case 1:
		return "mono"
	case 2:
		return "stereo"
	case 6, 8:
		return fmt.Sprintf("%d.1", channels-1)
	}
	return fmt.Sprintf("%d.0", channels)
}
