package captions

import (
	"bytes"
	"cmp"
	"slices"
	"strings"
	"time"
)

// LiveHeader starts a file that has live captions.
const LiveHeader = "WEBVTT\n\nNOTE live captions"

// Forever is later than the end of any cue.
const Forever = 2 * maxTime

// seamTolerance is how far the two halves of a divided cue may be from the cut.
const seamTolerance = 250 * time.Millisecond

// Kind says whether a cue may be shown next to a cut.
type Kind int

const (
	// Written is a cue that a person has uploaded. A cut shortens it.
	Written Kind = iota
	// Live is a cue that nobody has reviewed. It is hidden if it spans a cut, because it may have
	// words from the side that is cut away.
	Live
	// Held is a live cue that reaches into the next part of a timeline. It is stored only so that
	// joining the parts gives it back, and is never shown.
	Held
)

// In a file with LiveHeader, these end the timing lines of the cues that are not Live.
const writtenFlag, heldFlag = " written", " held"

// Cue is one caption of a stored file.
type Cue struct {
	Start, End time.Duration
	Settings   string // each with a space before it
	Text       string
	Kind       Kind
}

// spans reports whether the cue has time on both sides of a cut. Cue times are whole milliseconds, so
// one that starts in the same millisecond as the cut does not span it.
func (c Cue) spans(cut time.Duration) bool {
	return c.Start < cut.Truncate(time.Millisecond) && cut < c.End
}

// Clip limits the cue to a range, and reports whether anything is left of it.
func (c Cue) Clip(from, to time.Duration) (Cue, bool) {
	c.Start, c.End = max(c.Start, from), min(c.End, to)
	return c, c.Start < c.End
}

// Track is a stored file. It may have cues that viewers must not see; see Shown.
type Track struct {
	Cues []Cue

	header string // LiveHeader with the rest of its line, if the parsed file had it
}

// ParseTrack reads a file that Convert, Track.Bytes or live captioning has produced.
func ParseTrack(vtt []byte) (t Track) {
	if rest, isLive := bytes.CutPrefix(vtt, []byte(LiveHeader)); isLive {
		counts, _, _ := bytes.Cut(rest, []byte("\n"))
		t.header = LiveHeader + string(counts)
	}
	for block := range strings.SplitSeq(string(vtt), "\n\n") {
		line, text, _ := strings.Cut(strings.Trim(block, "\n"), "\n")
		timing := parseTiming(line)
		if timing == nil {
			continue
		}
		c := Cue{Start: timing.start, End: timing.end, Text: text}
		for _, setting := range timing.settings {
			c.Settings += " " + setting
		}
		switch {
		case t.header == "", strings.HasSuffix(line, writtenFlag):
			c.Kind = Written
		case strings.HasSuffix(line, heldFlag):
			c.Kind = Held
		default:
			c.Kind = Live
		}
		t.Cues = append(t.Cues, c)
	}
	return t
}

// Bytes returns the file to store.
func (t Track) Bytes() []byte {
	if t.header == "" && !slices.ContainsFunc(t.Cues, func(c Cue) bool { return c.Kind != Written }) {
		return t.format("WEBVTT", nil)
	}
	return t.format(cmp.Or(t.header, LiveHeader), map[Kind]string{Written: writtenFlag, Held: heldFlag})
}

func (t Track) format(header string, flags map[Kind]string) []byte {
	out := bytes.NewBufferString(header + "\n")
	for _, c := range t.Cues {
		out.WriteString("\n" + formatTimestamp(c.Start) + " --> " + formatTimestamp(c.End) + c.Settings + flags[c.Kind])
		out.WriteString("\n" + c.Text + "\n")
	}
	return out.Bytes()
}

// Shown returns a stored file without its held cues, and without the live ones that span any of the cuts.
func Shown(stored []byte, cuts ...time.Duration) []byte {
	if !bytes.HasPrefix(stored, []byte(LiveHeader)) {
		return stored
	}
	t := ParseTrack(stored)
	t.Cues = slices.DeleteFunc(t.Cues, func(c Cue) bool {
		return c.Kind == Held || c.Kind == Live && slices.ContainsFunc(cuts, c.spans)
	})
	return t.format(t.header, nil)
}

// Join appends the cues that follow a cut to those before it. A cue that the cut has divided becomes
// one again.
func Join(before, after []Cue, cut time.Duration) []Cue {
	joined := slices.Clone(before)
	for _, c := range after {
		firstHalf := -1
		if (c.Start - cut).Abs() <= seamTolerance {
			firstHalf = slices.IndexFunc(joined[:len(before)], func(b Cue) bool {
				return (b.End-cut).Abs() <= seamTolerance && b.Text == c.Text && b.Settings == c.Settings && b.Kind == c.Kind
			})
		}
		if firstHalf >= 0 {
			joined[firstHalf].End = c.End
		} else {
			joined = append(joined, c)
		}
	}
	return joined
}

// Replace returns a stored file in which the cues of an upload take the place of those that Shown has
// between two cuts. An upload with cues after the second cut replaces that time too.
func Replace(stored, upload []byte, from, to time.Duration) []byte {
	from, to = from.Truncate(time.Millisecond), (to + time.Millisecond - 1).Truncate(time.Millisecond)
	uploaded := ParseTrack(upload).Cues
	end := to
	for _, c := range uploaded {
		if c.Start >= to {
			end = max(end, c.End)
		}
	}
	var before, after []Cue
	for _, c := range ParseTrack(stored).Cues {
		switch {
		case c.Kind == Written:
			if outside, ok := c.Clip(0, from); ok {
				before = append(before, outside)
			}
			if outside, ok := c.Clip(end, Forever); ok {
				after = append(after, outside)
			}
		case c.Start < from:
			before = append(before, c)
		case c.End > end, c.Kind == Held:
			after = append(after, c)
		}
	}
	return Track{Cues: Join(Join(before, uploaded, from), after, end)}.Bytes()
}
