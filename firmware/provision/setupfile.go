package provision

import (
	"cmp"
	"crypto/sha256"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
)

// This file applies the setup file that the user edits on the SD card ("the card"), and then
// removes the values from that file, so that no password stays readable.
//
// An applied value is "cleared": it is overwritten with spaces. state.Uncleared holds the checksum
// of a file that has been applied but not cleared yet, so that it is not applied twice.
//
// If the file has a mistake, its other values stay for the user to correct, but its secrets are
// "masked": they are overwritten with asterisks. Their real values are "held" in state.HeldSecrets,
// and take the place of the asterisks once the file is correct.

// maxLineErrors limits the number of reported mistakes, which can be large for a file that is not a
// setup file at all.
const maxLineErrors = 20

// setupFile is a setup file that contains values or mistakes.
type setupFile struct {
	name       string
	doc        document
	entries    []entry
	lineErrors []lineError
}

// findSetupFile reads and parses the setup file. It returns nil if no setup file on the card has
// anything filled in.
func (s *System) findSetupFile() (*setupFile, error) {
	names, err := s.cardFiles(setupFileName)
	if err != nil {
		return nil, err
	}
	var found []*setupFile
	for _, name := range names {
		f := &setupFile{name: name}
		if f.doc, err = s.readCardFile(name); err != nil {
			return nil, err
		}
		f.entries, f.lineErrors = parse(f.doc)
		if f.entries == nil && f.lineErrors == nil {
			continue
		}
		found = append(found, f)
	}
	switch len(found) {
	case 0:
		return nil, nil
	case 1:
		return found[0], nil
	}
	err = fmt.Errorf("both %s and %s contain settings, so neither was applied; delete one of them, "+
		"and type the passwords again in place of any asterisks", found[0].name, found[1].name)
	return nil, errors.Join(err, s.maskFiles(found))
}

// applySetupFile moves the values of the setup file into the stored state. It returns the setup
// that is in effect, even if it also returns an error.
func (s *System) applySetupFile(old state) (setup, error) {
	current := setup{state: old} // replaced by next, the result of the file, once that is saved
	f, err := s.findSetupFile()
	if err != nil {
		return current, errors.Join(err, s.forgetSecrets(&current.state))
	}
	if f == nil {
		return current, s.markCleared(&current.state, nil)
	}
	f.unmask(old.HeldSecrets)
	next, entries, mistakesErr := f.plan(old)
	// If the file has a mistake, its secrets are not applied. Their characters (exposed) are
	// overwritten with asterisks below, and their values (held) are stored until the file is
	// corrected.
	exposed, held := f.secrets(entries, old.HeldSecrets)
	// There is nothing to apply and nothing to mask, so the file need not be rewritten.
	if len(entries) == 0 && len(exposed) == 0 {
		return current, errors.Join(mistakesErr, s.markCleared(&current.state, held))
	}
	// Apply the file, unless an earlier boot has applied it and only failed to clear it.
	if sum := fmt.Sprintf("%x", sha256.Sum256(f.doc.raw)); sum != old.Uncleared {
		next.Uncleared = sum
		// Keep the previously held secrets too until the file has been rewritten. If the power
		// fails before that, the asterisks in the file still stand for them.
		next.HeldSecrets = map[string]string{}
		maps.Copy(next.HeldSecrets, old.HeldSecrets)
		maps.Copy(next.HeldSecrets, held)
		if err := s.saveState(next.state); err != nil {
			return current, errors.Join(mistakesErr, fmt.Errorf("%s was not applied: %w", f.name, err))
		}
		current = next
		s.logApplied(f.name, entries)
	}
	var appliedChars []char
	for _, e := range entries {
		appliedChars = append(appliedChars, e.source...)
	}
	cleared := f.doc.blankOut(appliedChars)
	f.doc.maskOut(cleared, exposed)
	if err := s.writeCardFile(f.name, cleared, overwriteInPlace); err != nil {
		return current, errors.Join(mistakesErr, fmt.Errorf("%s was read, but its secrets are still on the card: %w", f.name, err))
	}
	return current, errors.Join(mistakesErr, s.markCleared(&current.state, held))
}

// markCleared forgets the checksum of the last setup file once its values are erased, so that the
// next file takes effect even if it is identical. It also replaces the held secrets with held, and
// saves the state if either has changed.
func (s *System) markCleared(st *state, held map[string]string) error {
	if st.Uncleared == "" && maps.Equal(st.HeldSecrets, held) {
		return nil
	}
	st.Uncleared, st.HeldSecrets = "", held
	return s.saveState(*st)
}

// plan returns the entries to apply, their result, and a report of the file's mistakes.
//
// If the file has a mistake, only a valid admin password is applied. Without that password, the
// board would offer its setup page to anyone nearby. If the file also requests a factory reset, the
// password is not applied either, because the later reset would erase it.
func (f *setupFile) plan(old state) (setup, []entry, error) {
	next, invalid := applyEntries(old, f.entries)
	lineErrors := slices.Concat(f.lineErrors, invalid)
	if len(lineErrors) == 0 {
		return next, f.entries, nil
	}
	slices.SortStableFunc(lineErrors, func(a, b lineError) int { return cmp.Compare(a.line, b.line) })
	var report strings.Builder
	for _, lineErr := range lineErrors[:min(len(lineErrors), maxLineErrors)] {
		fmt.Fprintf(&report, "%s, line %d: %s\n", f.name, lineErr.line, lineErr.text)
	}
	report.WriteString("\nThe values that are still in the file were not applied. " +
		"Asterisks hide the passwords; leave them as they are unless their line is listed above.")

	entries := slices.DeleteFunc(slices.Clone(f.entries), func(e entry) bool { return e.key != "admin_password" })
	partial, invalid := applyEntries(old, entries)
	if next.Resetting || len(invalid) > 0 {
		partial, entries = setup{state: old}, nil
	}
	return partial, entries, errors.New(report.String())
}

// logApplied lists the applied settings in the card's log, without the values of secrets.
func (s *System) logApplied(name string, entries []entry) {
	if len(entries) == 0 {
		return
	}
	var settings []string
	for _, e := range entries {
		if setupKeys[e.key] == secretValue || e.key == "ssh_key" && e.value != "" {
			settings = append(settings, e.key)
		} else {
			settings = append(settings, e.key+": "+cmp.Or(e.value, "none"))
		}
		if e.truncated {
			s.logToCard(`Line %d: the text from " # " on was read as a comment. If it is part of %s, enter the value again in quotes.`,
				e.line, e.key)
		}
	}
	s.logToCard("Applied %s (%s).", name, strings.Join(settings, "; "))
}
