package livecaptions

import (
	"bytes"
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"
	"unicode/utf8"

	"shoal/internal/catalog"
	"shoal/internal/media/captions"
)

const (
	// header marks a file as made from live captions, and gives the number of cues and the
	// recording's length, which improves compares. It is a WebVTT note. Notes are stripped from
	// uploaded files, so those lack the header and are never replaced.
	header = captions.LiveHeader + ": %d cues, %d s\n"

	blockLength = 84 // two lines
	maxPause    = 3 * time.Second
	minDisplay  = time.Second
	// A block stays for holdTime after its last cue, or longer if it takes longer to read.
	holdTime, timePerCharacter = 5 * time.Second, 80 * time.Millisecond
)

var (
	escaper = strings.NewReplacer("&", "&amp;", "<", "&lt;", ">", "&gt;")
	// attached matches text that follows the previous text without a space.
	attached    = regexp.MustCompile(`^([,.;:!?…]+(\s|$)|[\p{Han}\p{Hiragana}\p{Katakana}\p{Thai}、。])`)
	sentenceEnd = regexp.MustCompile(`[.!?。\n]$`)
)

// clearScreen is the text of a cue that clears the screen.
const clearScreen = ""

// placedCue is a cue, which is a piece of caption text, with times from the start of a recording.
type placedCue struct {
	segmentStart time.Duration // start of the media segment that the cue belongs to; used only for sorting
	at           time.Duration // when the cue appears: segmentStart plus the cue's offset, which may be negative
	// text has two special values. clearScreen ends the text that is showing. noText shows and ends
	// nothing: the cue only corrected earlier ones, or a correction has removed its text.
	text string
}

// block is the text that a replay shows at once.
type block struct {
	start, end time.Duration
	text       string
}

// improves reports whether a new track with this many cues and this duration should replace the
// stored one. It should if the stored track was made from live captions, and has fewer cues, or as
// many cues and a shorter recording.
func improves(stored []byte, cues int, duration time.Duration) bool {
	text, err := captions.Decompress(stored)
	var oldCues, oldSeconds int
	if err == nil {
		_, err = fmt.Fscanf(bytes.NewReader(text), header, &oldCues, &oldSeconds)
	}
	if err != nil {
		return false // the file is unreadable, or lacks the header because it was uploaded
	}
	return cmp.Or(cmp.Compare(cues, oldCues), cmp.Compare(int(duration.Seconds()), oldSeconds)) > 0
}

// encodeTrack returns compressed WebVTT. If that exceeds the catalog's limit, it uses longer blocks,
// and as a last resort omits the last cues.
func encodeTrack(cues []placedCue, duration time.Duration) (body []byte, omitted int, err error) {
	// After a failover, the cues of two nodes may have arrived out of order. Sorting by segment
	// repairs that, and keeps the cues of one segment in their order of arrival.
	slices.SortStableFunc(cues, func(a, b placedCue) int { return cmp.Compare(a.segmentStart, b.segmentStart) })
	// Each round encodes the first kept cues, in blocks that show for at least shortest.
	for kept, shortest := len(cues), minDisplay; ; {
		vtt := fmt.Appendf(nil, header, len(cues), int(duration.Seconds()))
		for _, b := range group(cues[:kept], duration, shortest) {
			vtt = captions.AppendCue(vtt, b.start, b.end, escaper.Replace(strings.TrimSpace(cleanText(b.text))))
		}
		body, err = captions.Compress(vtt)
		if err != nil {
			return body, len(cues) - kept, err
		}
		if len(body) <= catalog.MaxCaptionBytes && len(vtt) <= captions.MaxTrackSize {
			return body, len(cues) - kept, nil
		}
		if shortest == minDisplay {
			shortest = 10 * time.Second // fewer blocks need fewer timestamps
		} else {
			// Shrink in proportion to the limit that is exceeded most, with a margin of 2%.
			kept = int(0.98 * float64(kept) * min(catalog.MaxCaptionBytes/float64(len(body)), captions.MaxTrackSize/float64(len(vtt))))
		}
	}
}

// group joins cues, which may be single words, into blocks. duration is the recording's length. A
// block is not replaced until it has shown for the time given by shortest, but a clearScreen cue can
// end it sooner.
func group(cues []placedCue, duration, shortest time.Duration) (blocks []block) {
	var previousAt time.Duration
	for _, c := range cues {
		if c.text == noText { // nothing to show, and the current block stays
			continue
		}
		// A cue starts early enough to be read before the video ends, but never before the previous
		// cue.
		at := max(min(c.at, duration-minDisplay), previousAt)
		readingTime := time.Duration(utf8.RuneCountInString(c.text)) * timePerCharacter
		end := min(at+max(holdTime, readingTime), duration)
		paused := at-previousAt > maxPause
		previousAt = at
		// If the last block is still showing, the cue clears it, joins it or replaces it.
		if n := len(blocks); n > 0 && at < blocks[n-1].end {
			b := &blocks[n-1]
			complete := paused || b.endsBefore(c.text)
			switch {
			case c.text == clearScreen: // ends the block, but not before it has shown for a moment
				b.end = min(b.end, max(at, b.start+minDisplay/2))
			// The cue joins the block if the block has not shown for long enough or is incomplete. A
			// lone newline only ends the block's line, so it joins too.
			case at-b.start < shortest || !complete || c.text == "\n":
				b.extend(c.text, end)
				continue
			default:
				b.end = at
			}
		}
		if strings.TrimSpace(c.text) != "" && at < end {
			blocks = append(blocks, block{start: at, end: end, text: c.text})
		}
	}
	return blocks
}

// endsBefore reports whether the block has ended its sentence, or has no room for the next text.
func (b *block) endsBefore(next string) bool {
	return sentenceEnd.MatchString(b.text) || utf8.RuneCountInString(b.text+next) >= blockLength
}

// extend appends text to the block, which then lasts at least until end.
func (b *block) extend(text string, end time.Duration) {
	if !attached.MatchString(text) {
		b.text += " "
	}
	b.text += text
	b.end = max(b.end, end)
}

// dropBefore removes the blocks of live captions that start before a time. It keeps uploaded ones,
// which the owner has reviewed.
func dropBefore(vtt []byte, until time.Duration) []byte {
	if !bytes.HasPrefix(vtt, []byte(captions.LiveHeader)) {
		return vtt
	}
	track := captions.ParseTrack(vtt)
	track.Cues = slices.DeleteFunc(track.Cues, func(c captions.Cue) bool {
		return c.Kind != captions.Written && c.Start < until.Truncate(time.Millisecond)
	})
	return track.Bytes()
}
