package livecaptions

import (
	"errors"
	"fmt"
	"regexp"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"

	"golang.org/x/text/language"
)

const (
	maxBodyBytes   = 8 << 10
	maxCueLength   = 1000 // characters
	maxFragmentAge = time.Hour
	// timeLayout is the format of the times in YouTube's requests, and in its and Zoom's replies.
	timeLayout = "2006-01-02T15:04:05.000"
)

var (
	timeLine  = regexp.MustCompile(`^\s*(\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d(?:\.\d+)?)(?:Z|[+-]\d\d:?\d\d)?(?:\s+region:.*)?\s*$`)
	lineBreak = regexp.MustCompile(`(?i)<br ?/?>`)
	newlines  = strings.NewReplacer("\r\n", "\n", "\r", "\n")
)

// parseBody reads YouTube's format, in which a line with a time precedes each text, or Zoom's, which
// is plain text. Only the differences between the times are used, because an offline board's clock is
// wrong. An empty body is a heartbeat.
func parseBody(body []byte) ([]fragment, error) {
	if !utf8.Valid(body) {
		return nil, errors.New("captions must be UTF-8 text")
	}
	text := newlines.Replace(strings.TrimPrefix(string(body), "\ufeff"))
	raw := []fragment{{Text: text}}
	if lines := strings.Split(strings.TrimSpace(text), "\n"); timeLine.MatchString(lines[0]) {
		var err error
		if raw, err = parseTimed(lines); err != nil {
			return nil, err
		}
	}
	var all []fragment
	for _, f := range raw {
		f.Text = cleanText(f.Text)
		if utf8.RuneCountInString(f.Text) > maxCueLength {
			return nil, fmt.Errorf("a caption exceeds %d characters", maxCueLength)
		} else if f.Text != "" {
			all = append(all, f)
		}
	}
	return all, nil
}

// parseTimed parses YouTube's format. Each line with a time starts a fragment, and the following
// lines are its text. The first line must be a time.
func parseTimed(lines []string) (all []fragment, _ error) {
	var times []time.Time
	for i, line := range lines {
		m := timeLine.FindStringSubmatch(line)
		if m == nil {
			all[len(all)-1].Text += " " + lineBreak.ReplaceAllString(line, "\n")
			continue
		}
		at, err := time.Parse("2006-01-02T15:04:05", m[1])
		if err != nil {
			return nil, fmt.Errorf("line %d: invalid time", i+1)
		}
		all, times = append(all, fragment{}), append(times, at)
	}
	for i, at := range times {
		all[i].Written = at.UnixMilli()
		// A fragment's age is how long before the post's last time it was written.
		all[i].Age = min(max(times[len(times)-1].Sub(at), 0), maxFragmentAge)
	}
	return all, nil
}

// cleanText replaces each run of white space and control characters with a newline if it has one, and
// otherwise with a space. It keeps no spaces at the ends.
func cleanText(text string) string {
	var out strings.Builder
	for line := range strings.Lines(text) {
		words := strings.FieldsFunc(line, func(r rune) bool { return unicode.IsSpace(r) || unicode.IsControl(r) })
		out.WriteString(strings.Join(words, " "))
		if strings.HasSuffix(line, "\n") && !strings.HasSuffix(out.String(), "\n") {
			out.WriteByte('\n')
		}
	}
	return out.String()
}

// parseLanguage reduces a tag to its language, so that en and en-US are one track. Traditional
// Chinese stays apart.
func parseLanguage(code string) (string, bool) {
	if strings.EqualFold(code, "jp-JP") { // as Zoom documents it
		return "ja", true
	}
	// Base guesses a language for a tag that names none. Only language.Exact means that it did not
	// guess.
	tag, err := language.Raw.Parse(code)
	base, confidence := tag.Base()
	if script, _ := tag.Script(); err == nil && base.String() == "zh" && script.String() == "Hant" {
		return "zh-Hant", true
	}
	return base.String(), err == nil && confidence == language.Exact
}
