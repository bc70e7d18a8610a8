package trim

import (
	"fmt"
	"slices"
	"strings"
	"unicode/utf16"

	"shoal/internal/storage/recording"
)

// label returns the suffix for the name of a part, which is a video that was split off from a
// replay because its format differs. The label names only what distinguishes the part's format,
// such as "H.264, Opus", "44.1 kHz" or "AAC, mono". kept is the format that the replay keeps, and
// all lists every format of the recording.
func label(part, kept recording.Format, all []recording.Format) string {
	codecs := part.String()
	sameCodecs := slices.DeleteFunc(slices.Clone(all), func(f recording.Format) bool { return f.String() != codecs })
	var words []string
	if codecs != kept.String() {
		words = append(words, codecs)
	}
	if slices.ContainsFunc(sameCodecs, func(f recording.Format) bool { return f.AAC.SampleRate != part.AAC.SampleRate }) {
		words = append(words, rateName(part.AAC.SampleRate))
	}
	if slices.ContainsFunc(sameCodecs, func(f recording.Format) bool { return f.AAC.Channels != part.AAC.Channels }) {
		words = append(words, layoutName(part.AAC.Channels))
	}
	return strings.Join(words, ", ")
}

// maxPartName is the length, in UTF-16 code units, to which catalog.SplitReplay limits a part's name.
const maxPartName = 120

// IsDefaultName reports whether a split could have given the part that name, which is the replay's
// name with " (LABEL)" appended. The label is not stored, so any label that fits the part's format
// counts.
func (p Part) IsDefaultName(name, replayName string) bool {
	start := strings.LastIndex(name, " (")
	if start < 0 {
		return false
	}
	base := name[:start]
	text, isClosed := strings.CutSuffix(name[start+len(" ("):], ")")
	// A name of the maximum length may have had its base shortened to make room for the label.
	isFull := len(utf16.Encode([]rune(name))) >= maxPartName-1 // a surrogate pair is never cut in half
	isShortened := isFull && strings.HasPrefix(replayName, base)
	return (base == replayName || isShortened) && isClosed && isLabel(text, p.format)
}

// isLabel reports whether the function label can return text for a part's format.
func isLabel(text string, part recording.Format) bool {
	// Remove each word that a label can have, in order. Nothing may be left.
	rest := text + ", "
	for _, word := range []string{part.String(), rateName(part.AAC.SampleRate), layoutName(part.AAC.Channels)} {
		rest = strings.TrimPrefix(rest, word+", ")
	}
	return rest == ""
}

func rateName(hertz int) string { return fmt.Sprintf("%g kHz", float64(hertz)/1000) }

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
