package hlscheck

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"
)

// tagLines splits a playlist into lines and rejects invalid text (the draft, section 4.1).
func tagLines(text string) ([]string, error) {
	switch {
	case !utf8.ValidString(text):
		return nil, errors.New("not UTF-8")
	case !strings.HasPrefix(text, "#EXTM3U\n"):
		return nil, errors.New("does not begin with #EXTM3U")
	case !strings.HasSuffix(text, "\n"):
		return nil, errors.New("no final newline")
	}
	// The result leaves out #EXTM3U, so lines[n] is line n+2 of the file.
	lines := strings.Split(strings.TrimSuffix(text, "\n"), "\n")[1:]
	for n, l := range lines {
		if l == "" || strings.TrimSpace(l) != l {
			return nil, fmt.Errorf("line %d is %q", n+2, l)
		}
		for _, c := range l {
			if c < ' ' || c >= 0x7f && c <= 0x9f {
				return nil, fmt.Errorf("line %d holds the control character %q", n+2, c)
			}
		}
	}
	return lines, nil
}

// attributes maps a tag's attribute names to their unquoted values.
type attributes map[string]string

// cutAttribute splits the first NAME=value off an attribute list. The value keeps its quotes. A
// regular expression would dominate the run time under the race detector.
func cutAttribute(s string) (name, value, rest string, ok bool) {
	name, s, _ = strings.Cut(s, "=")
	end := len(s)
	if strings.HasPrefix(s, `"`) {
		closing := strings.IndexByte(s[1:], '"')
		if closing < 0 {
			return "", "", "", false
		}
		end = closing + 2 // includes both quotes
	} else if i := strings.IndexAny(s, "\", \t\n\f\r"); i >= 0 {
		end = i
	}
	rest, comma := strings.CutPrefix(s[end:], ",")
	// The value must not be empty, and a comma must follow exactly if another attribute does.
	return name, s[:end], rest, end > 0 && comma == (rest != "")
}

// parseAttributes parses an attribute list (the draft, section 4.2). The two lists name the allowed
// attributes: first those with quoted values, and then those with unquoted values.
func parseAttributes(s string, quoted, plain []string) (attributes, error) {
	a := attributes{}
	for s != "" {
		name, raw, rest, ok := cutAttribute(s)
		if !ok {
			return nil, fmt.Errorf("invalid attribute list: %q", s)
		}
		value := raw
		inner, isQuoted := strings.CutPrefix(value, `"`)
		list := plain
		if isQuoted {
			value, list = strings.TrimSuffix(inner, `"`), quoted
		}
		if !slices.Contains(list, name) {
			return nil, fmt.Errorf("unexpected attribute %s=%s", name, raw)
		}
		if _, duplicate := a[name]; duplicate {
			return nil, fmt.Errorf("duplicate attribute %s", name)
		}
		a[name] = value
		s = rest
	}
	return a, nil
}

func (a attributes) require(names ...string) error {
	for _, n := range names {
		if a[n] == "" {
			return fmt.Errorf("attribute %s is missing", n)
		}
	}
	return nil
}

// flag reads an attribute that is either YES or absent.
func (a attributes) flag(name string) (bool, error) {
	v, ok := a[name]
	if ok && v != "YES" {
		return false, fmt.Errorf("%s is %q", name, v)
	}
	return ok, nil
}

var decimalNumber = regexp.MustCompile(`^([0-9]{1,9})(?:\.([0-9]{1,9}))?$`)

// parseSeconds reads a decimal number of seconds exactly.
func parseSeconds(s string) (time.Duration, error) {
	m := decimalNumber.FindStringSubmatch(s)
	if m == nil {
		return 0, fmt.Errorf("%q is not a number of seconds", s)
	}
	whole, _ := strconv.ParseInt(m[1], 10, 64)
	// Padded to nine digits, the fraction is a number of nanoseconds.
	nanos, _ := strconv.ParseInt((m[2] + "000000000")[:9], 10, 64)
	return time.Duration(whole)*time.Second + time.Duration(nanos), nil
}

func parseInteger(s string) (uint64, error) {
	n, err := strconv.ParseUint(s, 10, 64)
	if err != nil {
		return 0, fmt.Errorf("%q is not a decimal integer", s)
	}
	if strings.HasPrefix(s, "+") {
		return 0, fmt.Errorf("%q is not a decimal integer", s)
	}
	return n, nil
}
