package provision

import (
	"bytes"
	"errors"
	"maps"
	"regexp"
	"slices"
	"strings"
	"unicode"

	"shoal/internal/sys/spelling"
)

// mask overwrites the secrets in a setup file that has a mistake. The real values are "held": they
// wait in state.HeldSecrets until the user has corrected the file. Masking with spaces would be
// unsafe, because an empty value is valid. A secret that could not be held would then go unnoticed,
// and could leave the access point without a password.
const mask = '*'

// maxKeyLength is how many characters of an invalid line are searched for the end of its key.
const maxKeyLength = 40

// passwordKey matches a misspelled key that looks like a word for "password". Its value counts as a
// secret even if the nearest known key is not a secret's.
var passwordKey = regexp.MustCompile(`pas|pw|psk`)

// maskOut replaces characters with the mask in the file's bytes.
func (d document) maskOut(file []byte, chars []char) {
	// d.space is a space in the file's encoding, so this is an asterisk in that encoding. copy drops
	// whatever Repeat gives beyond the character's length.
	encoded := bytes.ReplaceAll(d.space, []byte{' '}, []byte{mask})
	for _, c := range chars {
		copy(file[c.start:c.end], bytes.Repeat(encoded, c.end-c.start))
	}
}

func isMasked(source []char) bool {
	text := charsToString(trimSpace(source))
	return text != "" && strings.Trim(text, string(mask)) == ""
}

func trimSpace(chars []char) []char {
	for len(chars) > 0 && unicode.IsSpace(chars[0].r) {
		chars = chars[1:]
	}
	for len(chars) > 0 && unicode.IsSpace(chars[len(chars)-1].r) {
		chars = chars[:len(chars)-1]
	}
	return chars
}

// unmask replaces masked values with the held ones. A masked value that is not held is a mistake.
func (f *setupFile) unmask(held map[string]string) {
	var entries []entry
	for _, e := range f.entries {
		if isMasked(e.source) {
			e.value = held[e.key]
			if e.value == "" {
				message := e.key + " was erased after a mistake; replace the asterisks with its value"
				f.lineErrors = append(f.lineErrors, lineError{e.line, message})
				continue
			}
		}
		entries = append(entries, e)
	}
	f.entries = entries
}

// secretEntries finds the secrets in a file that has a mistake. It looks at the valid entries, except
// those in applied, which take effect in spite of the mistake, and at the invalid lines.
func (f *setupFile) secretEntries(applied []entry) []entry {
	var found []entry
	for _, e := range f.entries {
		isApplied := slices.ContainsFunc(applied, func(other entry) bool { return other.line == e.line })
		if setupKeys[e.key] == secretValue && e.value != "" && !isApplied {
			found = append(found, e)
		}
	}
	lines := f.doc.lines()
	for _, mistake := range f.lineErrors {
		if e, ok := possibleSecret(lines[mistake.line-1]); ok {
			found = append(found, e)
		}
	}
	return found
}

// secrets decides what happens to the file's secretEntries. exposed lists the characters that are
// still readable and must be masked. held maps each key to the value to keep until the file is
// corrected. For a value that an earlier boot has already masked, the real value comes from
// heldBefore.
func (f *setupFile) secrets(applied []entry, heldBefore map[string]string) (exposed []char, held map[string]string) {
	held = map[string]string{}
	for _, e := range f.secretEntries(applied) {
		if isMasked(e.source) {
			e.value = heldBefore[e.key]
		} else {
			exposed = append(exposed, trimSpace(e.source)...)
		}
		// If two lines give different values for one key, hold neither, because it is unknown which
		// line the user will keep.
		if other, repeated := held[e.key]; repeated && other != e.value {
			e.value = ""
		}
		held[e.key] = e.value
	}
	maps.DeleteFunc(held, func(_, value string) bool { return value == "" })
	return exposed, held
}

// maskFiles masks the secrets when the card has several filled-in setup files, none of which is
// applied. The real values are not held, so the user has to type them again.
func (s *System) maskFiles(files []*setupFile) error {
	var errs []error
	for _, f := range files {
		if exposed, _ := f.secrets(nil, nil); len(exposed) > 0 { // nothing is applied or held
			f.doc.maskOut(f.doc.raw, exposed)
			errs = append(errs, s.writeCardFile(f.name, f.doc.raw, overwriteInPlace))
		}
	}
	return errors.Join(errs...)
}

// forgetSecrets drops the held secrets, so that they cannot replace the asterisks of another file.
func (s *System) forgetSecrets(st *state) error {
	if len(st.HeldSecrets) == 0 {
		return nil
	}
	st.HeldSecrets = nil
	return s.saveState(*st)
}

// possibleSecret returns the part of an invalid line that may be a secret, as the entry's source,
// and reports whether there is such a part. The entry also has a value, which can be held, only if
// the line's key resembles the key of a secret and the text after it can be parsed.
func possibleSecret(line []char) (entry, bool) {
	typedKey, source := splitInvalidLine(trimSpace(line))
	key := nearestKey(typedKey)
	// A line is harmless if its key resembles a known setting that is no secret, and does not look
	// like a word for "password" either. A line with an unrecognizable key may hold anything.
	isHarmless := key != "" && setupKeys[key] != secretValue && !passwordKey.MatchString(typedKey)
	if isHarmless || len(source) == 0 {
		return entry{}, false
	}
	e, err := parseValue(key, charsToString(source), source)
	if err != nil {
		return entry{key: key, source: source}, true
	}
	if setupKeys[key] != secretValue {
		return entry{key: key, source: source}, true
	}
	return e, e.value != ""
}

// splitInvalidLine splits a line into a canonical key, which may be unknown, and a value. A line
// without a separator may be a password on a line of its own, so all of it is the value.
func splitInvalidLine(line []char) (key string, value []char) {
	isSeparator := func(c char) bool { return strings.ContainsRune(":=;", c.r) }
	for i, c := range line {
		key = canonicalKey(charsToString(line[:i]))
		value = trimSpace(line[i+1:])
		separatorFollows := len(value) > 0 && isSeparator(value[0])
		// A space also ends the key if the key resembles that of a secret and the user has
		// forgotten the colon, as in "wifi_password hunter22".
		lacksColon := unicode.IsSpace(c.r) && !separatorFollows && setupKeys[nearestKey(key)] == secretValue
		if isSeparator(c) || lacksColon {
			return key, value
		}
		if i == maxKeyLength {
			break
		}
	}
	return "", line
}

// nearestKey returns the key that a name is or resembles, or "".
func nearestKey(name string) string {
	if name == "" || isKey(name) {
		return name
	}
	return spelling.Nearest(name, slices.Sorted(maps.Keys(setupKeys)))
}
