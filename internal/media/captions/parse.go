package captions

import (
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"
)

// cue is one caption: its time range, its WebVTT position settings and its lines of text.
type cue struct {
	start, end time.Duration
	settings   []string
	text       []string
}

// timestamp captures hours, minutes, seconds and a fraction. After a colon, the fraction must have
// three digits, because two digits would be a frame number at an unknown frame rate.
const timestamp = `(?:(\d{1,3}): ?)?(\d{1,3}): ?(\d{1,2})([.,] ?\d{1,9}|:\d{3})?`

var (
	// timingLine is the line before a cue's text (WebVTT, section 4.1), with the variations that
	// are found in SubRip files.
	timingLine = regexp.MustCompile(`^` + timestamp + `[\s\pZ]*[-–—][-–— ]*>[\s\pZ]*` + timestamp + `(\s.*)?$`)
	// looksLikeTiming distinguishes a timing line, valid or not, from text such as "10:30 ->
	// 11:00".
	looksLikeTiming = regexp.MustCompile(`^\S*\d[:.,]\d\S*\s*-->\s*(?:\S*\d:|$)|^[-\d ]+:[\d ]+[:.,].*[-–—] ?>|-->\s*\d+:\d+[:.,]\d`)
	// strayTiming matches a line that starts with a timestamp. Unless such a line is part of a
	// cue's text, parse treats it as a timing line whose arrow is missing.
	strayTiming = regexp.MustCompile(`^\d+:\d+[:.,]\d`)
	// cueSetting positions a cue (section 4.4).
	cueSetting    = regexp.MustCompile(`^(?:line|position|size|align|vertical):[a-z0-9.,%-]{1,30}$`)
	cueNumber     = regexp.MustCompile(`^\d+$`)
	metadataBlock = regexp.MustCompile(`^(?:(?:WEBVTT|NOTE)(?:\s|$)|(?:STYLE|REGION)$)`)
)

const badTiming = "expected a start and end time, such as 00:00:01,000 --> 00:00:02,500"

// parse returns the valid cues that have text, and an error for the first invalid cue.
//
// It reads both WebVTT and SubRip. In both, blank lines separate blocks. A cue's block has an
// optional label (any identifier in WebVTT, a number in SubRip), a timing line such as "00:01.000
// --> 00:02.000", and then text. Real files omit or add blank lines, so parse classifies each line
// by its form and its neighbors. After an invalid cue it continues with the next one, but it
// returns no cues at all if a size limit is exceeded.
func parse(lines []string) (cues []*cue, err error) {
	var (
		current   *cue // nil before the first cue and after an invalid one
		isVTT     bool
		numbered  bool // a cue number has been seen
		inComment bool
		textSize  int // escaping can make text several times larger
	)
	// fail ends the current cue, and records an error for lines[i] unless there is an earlier one.
	fail := func(i int, reason string) {
		current = nil
		if err == nil {
			err = lineError(i+1, reason)
		}
	}
	for i, line := range lines {
		if line = strings.TrimSpace(line); line == "" {
			inComment = false
			continue
		}
		if len(line) > maxLineSize {
			return nil, lineError(i+1, "the line is longer than 1 MiB")
		}
		startsBlock := i == 0 || strings.TrimSpace(lines[i-1]) == ""
		awaitsText := current != nil && len(current.text) == 0
		isVTT = isVTT || len(cues) == 0 && strings.HasPrefix(line, "WEBVTT")
		// A line of only spaces does not end a cue that has no text yet, but an empty line does.
		mayStartMetadata := i == 0 || lines[i-1] == "" || startsBlock && !awaitsText
		switch {
		case isVTT && mayStartMetadata && metadataBlock.MatchString(line):
			inComment = true
		case isTiming(line):
			inComment = false
			switch current = parseTiming(line); {
			case current == nil:
				fail(i, badTiming)
			case current.end < current.start:
				fail(i, "the cue ends before it starts")
			case current.end > maxTime:
				fail(i, "the cue ends after more than 100 hours")
			default:
				cues = append(cues, current)
			}
		case inComment: // skip the rest of a header, note, style or region
		case isVTT && startsBlock && timingDistance(lines[i:]) == 1: // a cue identifier
		case cueNumber.MatchString(line) && (startsBlock || numbered):
			// A line of digits gets here if it starts a block, or if the file numbers its cues and
			// may have omitted the blank line. It is a SubRip cue number if a timing line follows
			// directly, or follows after blank lines while the digits start a block. Otherwise the
			// digits are text, such as a year, unless they start a block for which no cue is
			// waiting.
			switch distance := timingDistance(lines[i:]); {
			case distance == 1 || distance > 1 && startsBlock:
				numbered = true
			case startsBlock && !awaitsText:
				fail(i+1, badTiming) // the next line should have been a timing line
			case current != nil:
				current.text = append(current.text, line)
			}
		// A timestamp outside a cue, or at the start of a block after a cue's text, is a broken
		// timing line.
		case (current == nil || startsBlock && !awaitsText) && strayTiming.MatchString(line):
			fail(i, badTiming)
		case current != nil: // also after a blank line, which people leave inside cues
			for _, text := range cueText(line) {
				current.text = append(current.text, text)
				textSize += len(text)
			}
		}
		if len(cues) > maxCues || textSize > MaxTrackSize {
			return nil, errTooLarge
		}
	}
	return slices.DeleteFunc(cues, func(c *cue) bool { return len(c.text) == 0 }), err
}

func isTiming(line string) bool {
	return strings.Contains(line, ">") && looksLikeTiming.MatchString(line)
}

// timingDistance returns the index of the first non-blank line after lines[0] if that line is a
// timing line. Otherwise it returns 0.
func timingDistance(lines []string) int {
	for i := 1; i < len(lines); i++ {
		if line := strings.TrimSpace(lines[i]); isTiming(line) {
			return i
		} else if line != "" {
			break
		}
	}
	return 0
}

// parseTiming returns a cue with the times and settings of a timing line, or nil if the line is
// invalid.
func parseTiming(line string) *cue {
	m := timingLine.FindStringSubmatch(line)
	if m == nil {
		return nil
	}
	// Groups 1 to 4 are the start, 5 to 8 the end, and 9 is the rest of the line.
	settings := slices.DeleteFunc(strings.Fields(m[9]), func(s string) bool { return !cueSetting.MatchString(s) })
	return &cue{start: parseTimestamp(m[1:5]), end: parseTimestamp(m[5:9]), settings: settings}
}

// parseTimestamp converts the four groups that the timestamp pattern captures.
func parseTimestamp(m []string) (d time.Duration) {
	millis := strings.TrimLeft(m[3], ".,: ")
	// Pad or cut the fraction to three digits. "1000" is kept as a whole second, because some
	// programs round 999.5 ms up without carrying into the seconds.
	if millis != "1000" {
		millis = (millis + "000")[:3]
	}
	units := []time.Duration{time.Hour, time.Minute, time.Second, time.Millisecond}
	for i, digits := range []string{m[0], m[1], m[2], millis} {
		n, _ := strconv.Atoi(digits) // a few digits, or none
		d += time.Duration(n) * units[i]
	}
	return d
}
