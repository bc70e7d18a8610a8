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
	looksLikeTiming = regexp.MustCompile(
		`^\S*\d[:.,]\d\S*\s*-->\s*(?:\S*\d:|$)|` + // a rough time, "-->", and another time or nothing
			`^[-\d ]+:[\d ]+[:.,].*[-–—] ?>|` + // a time with at least three fields, and any kind of arrow
			`-->\s*\d+:\d+[:.,]\d`, // "-->" and a time with at least three fields, anywhere in the line
	)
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
	p := cueParser{lines: lines}
	for i, line := range lines {
		line = strings.TrimSpace(line)
		if line == "" {
			p.inMetadata = false
			continue
		}
		if len(line) > maxLineSize {
			return nil, lineError(i+1, "the line is longer than 1 MiB")
		}
		p.readLine(i, line)
		if len(p.cues) > maxCues || p.textSize > MaxTrackSize {
			return nil, errTooLarge
		}
	}
	return slices.DeleteFunc(p.cues, func(c *cue) bool { return len(c.text) == 0 }), p.firstErr
}

// cueParser is the state that parse keeps from one line to the next.
type cueParser struct {
	lines      []string
	cues       []*cue
	current    *cue // nil before the first cue and after an invalid one
	isVTT      bool
	numbered   bool // a cue number has been seen
	inMetadata bool // within a WebVTT header, note, style or region
	textSize   int  // escaping can make text several times larger
	firstErr   error
}

// readLine classifies line, which is lines[i] without the surrounding space and is not empty.
func (p *cueParser) readLine(i int, line string) {
	if len(p.cues) == 0 && strings.HasPrefix(line, "WEBVTT") {
		p.isVTT = true
	}
	startsBlock := p.startsBlock(i)
	// A line of only spaces does not end a cue that has no text yet, but an empty line does.
	mayStartMetadata := i == 0 || p.lines[i-1] == "" || p.startsBlockAfterCue(i)
	isOutsideCue := p.current == nil || p.startsBlockAfterCue(i)
	switch {
	case p.isVTT && mayStartMetadata && metadataBlock.MatchString(line):
		p.inMetadata = true
	case isTiming(line):
		p.inMetadata = false
		p.startCue(i, line)
	case p.inMetadata: // skip the rest of a header, note, style or region
	case p.isVTT && startsBlock && timingDistance(p.lines[i:]) == 1: // a cue identifier
	case cueNumber.MatchString(line) && (startsBlock || p.numbered):
		// A file that numbers its cues may have omitted the blank line before a number.
		p.readDigits(i, line)
	case isOutsideCue && strayTiming.MatchString(line): // a broken timing line
		p.fail(i, badTiming)
	case p.current != nil: // also after a blank line, which people leave inside cues
		for _, text := range cueText(line) {
			p.current.text = append(p.current.text, text)
			p.textSize += len(text)
		}
	}
}

// startsBlock reports whether lines[i] is the first line or follows a blank one.
func (p *cueParser) startsBlock(i int) bool {
	return i == 0 || strings.TrimSpace(p.lines[i-1]) == ""
}

// startsBlockAfterCue reports whether lines[i] starts a block while no cue is waiting for its text.
func (p *cueParser) startsBlockAfterCue(i int) bool {
	awaitsText := p.current != nil && len(p.current.text) == 0
	return p.startsBlock(i) && !awaitsText
}

// startCue reads the timing line at lines[i].
func (p *cueParser) startCue(i int, line string) {
	p.current = parseTiming(line)
	switch {
	case p.current == nil:
		p.fail(i, badTiming)
	case p.current.end < p.current.start:
		p.fail(i, "the cue ends before it starts")
	case p.current.end > maxTime:
		p.fail(i, "the cue ends after more than 100 hours")
	default:
		p.cues = append(p.cues, p.current)
	}
}

// readDigits reads a line of digits at lines[i]. It is a SubRip cue number if a timing line follows
// directly, or follows after blank lines while the digits start a block. Digits that start a block
// after a finished cue are a cue number whose timing line is missing. Other digits are text, such
// as a year.
func (p *cueParser) readDigits(i int, line string) {
	distance := timingDistance(p.lines[i:])
	switch {
	case distance == 1, distance > 1 && p.startsBlock(i):
		p.numbered = true
	case p.startsBlockAfterCue(i):
		p.fail(i+1, badTiming) // the next line should have been a timing line
	case p.current != nil:
		p.current.text = append(p.current.text, line)
	}
}

// fail ends the current cue, and records an error for lines[i] unless there is an earlier one.
func (p *cueParser) fail(i int, reason string) {
	p.current = nil
	if p.firstErr == nil {
		p.firstErr = lineError(i+1, reason)
	}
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
