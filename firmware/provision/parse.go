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
	secretValue                  // like textValue, and cleared to the end of the line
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
	wordComment   = regexp.MustCompile(`(^|\s+)#.*`)
	textComment   = regexp.MustCompile(`(^|\s+)#(\s.*|$)`)
	// Editors choose the direction of a typographic quote by context, so any of them closes a
	// value.
	doubleQuoted = regexp.MustCompile(`^(?:["“”„]|« ?)(.*?)(?:["“”]| ?»)(\s+#.*)?$`)
	singleQuoted = regexp.MustCompile(`^['‘’](.*?)['‘’](\s+#.*)?$`)
	// plainPunctuation undoes the automatic substitutions of TextEdit and word processors.
	plainPunctuation = strings.NewReplacer("‘", "'", "’", "'", "“", `"`, "”", `"`, "–", "-", "—", "--", "…", "...")
)

// parse returns the entries of a setup file and its syntax errors.
func parse(d document) (entries []entry, lineErrors []lineError) {
	var section string // the last key without a value; the parent of indented lines and list items
	var sectionIndent int
	for i, line := range d.lines() {
		indent := slices.IndexFunc(line, func(c char) bool { return !unicode.IsSpace(c.r) })
		content := strings.TrimSpace(charsToString(line))
		// Skip blank lines, comments, YAML document markers and Markdown code fences.
		if indent < 0 || content[0] == '#' || content == "---" || content == "..." || strings.HasPrefix(content, "```") {
			continue
		}
		// Split the line into its key and the text after the key. That text is kept twice: content
		// is a string to parse, and rest has the positions in the file, for erasing the value. A "-
		// item" line takes its key from the section above it.
		var key string
		var rest []char
		colon := slices.IndexFunc(line, func(c char) bool { return c.r == ':' })
		switch {
		case content[0] == '-' && setupKeys[section] == listValue:
			key, rest = section, line[indent:]
			content = content[1:]
		case colon < 0:
			const message = `expected a setting, a colon and a value on one line, such as "name: studio"; start comments with #`
			lineErrors = append(lineErrors, lineError{i + 1, message})
			continue
		default:
			key, rest = canonicalKey(charsToString(line[:colon])), line[colon+1:]
			content = charsToString(rest)
			// An indented key is combined with its section, so "name" under "wifi:" is wifi_name.
			// Any other key ends the section, and starts a new section if it has no value.
			if nested := canonicalKey(section + "_" + key); indent > sectionIndent && section != "" && isKey(nested) {
				key = nested
			} else {
				section, sectionIndent = "", indent
				hasValue := textComment.ReplaceAllString(strings.TrimSpace(content), "") != ""
				if !hasValue {
					section = key
				}
			}
		}
		// "wifi:" and "join:" only introduce nested keys, and are not settings themselves.
		if section == key && (key == "wifi" || key == "join") {
			continue
		}
		e, err := parseValue(key, strings.TrimSpace(content), rest)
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
		if suggestion := nearestKey(key); suggestion != "" {
			return entry{}, fmt.Errorf("unknown setting %s; did you mean %s?", key, suggestion)
		}
		keys := slices.Sorted(maps.Keys(setupKeys))
		return entry{}, errors.New("unknown setting; use one of " + strings.Join(keys, ", "))
	}
	e := entry{key: key}
	var comment string
	// The value is in double quotes, in single quotes, or unquoted. In both patterns for quotes,
	// m[1] is the text between the quotes and m[2] is the comment after them.
	if m := doubleQuoted.FindStringSubmatch(value); m != nil {
		e.value, comment = strings.NewReplacer(`\\`, `\`, `\"`, `"`).Replace(m[1]), m[2]
	} else if m := singleQuoted.FindStringSubmatch(value); m != nil {
		e.value, comment = strings.ReplaceAll(m[1], "''", "'"), m[2]
	} else if strings.IndexAny(value, `"'“”„«‘’`) == 0 {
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
	e.source = source[:utf8.RuneCountInString(strings.TrimSuffix(trimmed, comment))]
	return e, nil
}
