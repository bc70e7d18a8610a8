package provision

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"
)

// The setup file is read line by line instead of with a YAML library. YAML would reject or change
// many real passwords, and a library would stop at the first mistake. It would also not report
// where a value ends, which is needed to erase the value from the card.

// valueKind selects how the text after a key is read.
type valueKind int

const (
	wordValue   valueKind = iota // ends at a comment
	listValue                    // words, separated by commas or spaces or given as "- item" lines
	textValue                    // may contain "#"
	secretValue                  // like textValue, but erased from the file up to the end of the line
)

// setupKeys lists the keys of the setup file and the kind of value that each takes.
var setupKeys = map[string]valueKind{
	"name": wordValue, "wifi_name": textValue, "wifi_password": secretValue, "wifi_country": wordValue,
	"address": wordValue, "gateway": wordValue, "dns": listValue,
	"access_point": wordValue, "access_point_name": textValue, "access_point_password": secretValue,
	"admin_password": secretValue, "join_token": secretValue, "join_address": listValue,
	"relay_invitation": secretValue, "relay_upload_limit": wordValue,
	"ssh_key": listValue, "usb_disk": wordValue, "factory_reset": wordValue,
}

var keyAliases = map[string]string{
	"hostname": "name", "ssid": "wifi_name", "wifi_ssid": "wifi_name", "country": "wifi_country",
	"access_point_mode": "access_point", "root_password": "admin_password",
}

// entry is a key with a value. Keys without a value change nothing and produce no entry.
type entry struct {
	line   int
	key    string
	value  string // "" if the file says "none" or has empty quotes
	source []char // the characters to erase from the file once the value is stored
	// truncated is true if a free-text value was cut off by a "#" comment. The user may have meant
	// the "#" as part of the value.
	truncated bool
}

// lineError is an error in the setup file. Its text never quotes a value, which may be a secret.
type lineError struct {
	line int
	text string
}

var (
	keySeparators = regexp.MustCompile(`[\s_.\-–]+`)
	// Both kinds of comment start at a "#" that begins the text or follows a space. In free text,
	// the "#" must also be followed by a space or end the line, so that "Cafe #1" stays whole.
	wordComment = regexp.MustCompile(`(^|\s+)#.*`)
	textComment = regexp.MustCompile(`(^|\s+)#(\s.*|$)`)
	// Editors choose the direction of a typographic quote by context, so any of them closes a
	// value.
	doubleQuoted = regexp.MustCompile(`^(?:["“”„]|« ?)(.*?)(?:["“”]| ?»)(\s+#.*)?$`)
	singleQuoted = regexp.MustCompile(`^['‘’](.*?)['‘’](\s+#.*)?$`)
	// plainPunctuation undoes the automatic substitutions of TextEdit and word processors.
	plainPunctuation = strings.NewReplacer("‘", "'", "’", "'", "“", `"`, "”", `"`, "–", "-", "—", "--", "…", "...")
)

// parse returns the entries of a setup file and its syntax errors.
func parse(d document) (entries []entry, lineErrors []lineError) {
	var splitter lineSplitter
	for i, line := range d.lines() {
		if isIgnoredLine(strings.TrimSpace(charsToString(line))) {
			continue
		}
		key, text, source, ok := splitter.split(line)
		if !ok {
			const message = `expected a setting, a colon and a value on one line, such as "name: studio"; start comments with #`
			lineErrors = append(lineErrors, lineError{i + 1, message})
			continue
		}
		// "wifi:" and "join:" only introduce nested keys, and are not settings themselves.
		startsSection := splitter.section == key
		if startsSection && (key == "wifi" || key == "join") {
			continue
		}
		e, err := parseValue(key, strings.TrimSpace(text), source)
		firstIndex := slices.IndexFunc(entries, func(other entry) bool { return other.key == key })
		switch {
		case err != nil:
			lineErrors = append(lineErrors, lineError{i + 1, err.Error()})
		case e.source == nil: // the key has no value
		case firstIndex >= 0 && setupKeys[key] != listValue:
			message := fmt.Sprintf("%s is already set on line %d; remove one of the two", key, entries[firstIndex].line)
			lineErrors = append(lineErrors, lineError{i + 1, message})
		default:
			e.line = i + 1
			entries = append(entries, e)
		}
	}
	return entries, lineErrors
}

// isIgnoredLine reports whether a trimmed line is blank, a comment, a YAML document marker or a
// Markdown code fence.
func isIgnoredLine(line string) bool {
	return line == "" || line[0] == '#' || line == "---" || line == "..." || strings.HasPrefix(line, "```")
}

// lineSplitter finds the key of each line, which can depend on the lines above it.
type lineSplitter struct {
	section       string // the last key without a value; the parent of indented lines and list items
	sectionIndent int
}

// split divides a line that is not blank into its key and the text after the key. That text is
// returned twice: text is a string to parse, and source has the positions in the file, for erasing
// the value. ok is false if the line has no key.
func (s *lineSplitter) split(line []char) (key, text string, source []char, ok bool) {
	indent := slices.IndexFunc(line, func(c char) bool { return !unicode.IsSpace(c.r) })
	// A "- item" line takes its key from the section above it.
	item, isItem := strings.CutPrefix(strings.TrimSpace(charsToString(line)), "-")
	if isItem && setupKeys[s.section] == listValue {
		return s.section, item, line[indent:], true
	}
	colon := slices.IndexFunc(line, func(c char) bool { return c.r == ':' })
	if colon < 0 {
		return "", "", nil, false
	}
	key = canonicalKey(charsToString(line[:colon]))
	source = line[colon+1:]
	text = charsToString(source)
	// An indented key is combined with its section, so "name" under "wifi:" is wifi_name.
	nested := canonicalKey(s.section + "_" + key)
	if s.section != "" && indent > s.sectionIndent && isKey(nested) {
		return nested, text, source, true
	}
	// Any other key ends the section, and starts a new section if it has no value.
	s.section, s.sectionIndent = "", indent
	hasValue := textComment.ReplaceAllString(strings.TrimSpace(text), "") != ""
	if !hasValue {
		s.section = key
	}
	return key, text, source, true
}

// canonicalKey normalizes the spelling of a key, so that "Wi-Fi Name" becomes wifi_name, and
// resolves aliases.
func canonicalKey(s string) string {
	s = strings.ToLower(strings.Trim(strings.TrimSpace(s), `"'“”‘’`))
	s = strings.Replace(keySeparators.ReplaceAllString(s, "_"), "wi_fi", "wifi", 1)
	return cmp.Or(keyAliases[s], s)
}

func isKey(s string) bool {
	_, ok := setupKeys[s]
	return ok
}

// parseValue reads the trimmed text after a key. The source parameter holds the same text
// untrimmed, with its positions in the file.
func parseValue(key, value string, source []char) (entry, error) {
	kind, ok := setupKeys[key]
	if !ok {
		return entry{}, unknownKeyError(key)
	}
	e := entry{key: key}
	var comment string
	// The value is in double quotes, in single quotes, or unquoted. In both patterns for quotes,
	// m[1] is the text between the quotes and m[2] is the comment after them.
	if m := doubleQuoted.FindStringSubmatch(value); m != nil {
		e.value, comment = strings.NewReplacer(`\\`, `\`, `\"`, `"`).Replace(m[1]), m[2]
	} else if m := singleQuoted.FindStringSubmatch(value); m != nil {
		e.value, comment = strings.ReplaceAll(m[1], "''", "'"), m[2]
	} else if strings.IndexAny(value, `"'“”„«‘’`) == 0 { // starts with a quote
		return e, fmt.Errorf("%s has no closing quote; if the quote is part of the value, put another pair of quotes around it", key)
	} else {
		pattern := wordComment
		if kind == textValue || kind == secretValue {
			pattern = textComment
		}
		comment = pattern.FindString(value)
		e.value = strings.TrimSuffix(value, comment)
		if e.value == "" {
			return e, nil // e.source stays nil, which tells parse that the key has no value
		}
		e.truncated = comment != "" && pattern == textComment
		if strings.EqualFold(e.value, "none") {
			e.value = ""
		}
	}
	if kind == secretValue {
		// A secret is erased up to the end of the line, because what looks like a comment may be
		// part of it. Typographic punctuation is taken for an editor's substitution, and undone.
		e.value, e.source = plainPunctuation.Replace(e.value), source
		return e, nil
	}
	// Other values are erased only up to their comment, which stays in the file.
	trimmed := strings.TrimRightFunc(charsToString(source), unicode.IsSpace)
	charsBeforeComment := utf8.RuneCountInString(strings.TrimSuffix(trimmed, comment))
	e.source = source[:charsBeforeComment]
	return e, nil
}

func unknownKeyError(key string) error {
	if suggestion := nearestKey(key); suggestion != "" {
		return fmt.Errorf("unknown setting %s; did you mean %s?", key, suggestion)
	}
	keys := slices.Sorted(maps.Keys(setupKeys))
	return errors.New("unknown setting; use one of " + strings.Join(keys, ", "))
}
