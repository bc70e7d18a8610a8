package provision

import (
	"bytes"
	"crypto/sha256"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
)

// imagerFileName matches the files in which Raspberry Pi Imager stores its customization. Imager
// writes firstrun.sh if the OS list says init_format "systemd". It writes cloud-init's files if
// init_format is "cloudinit". Imager version 1 also writes cloud-init's files for any image that it
// does not know.
var imagerFileName = regexp.MustCompile(`(?i)^(firstrun\.sh|user-data|network-config)$`)

// cmdlineFileName matches the file in which Imager puts the country and the request to run its
// script. Imager creates the file if it is missing. The boot script ignores it.
var cmdlineFileName = regexp.MustCompile(`(?i)^cmdline\.txt$`)

// imagerSettings holds the part of Imager's customization that applies to Shoal.
type imagerSettings struct {
	name    string
	wifi    WiFi // the password is usually a key in 64 hexadecimal digits
	sshKeys []string
}

var imagerParsers = map[string]func(*imagerSettings, []byte) error{
	"firstrun.sh":    (*imagerSettings).parseScript,
	"user-data":      (*imagerSettings).parseUserData,
	"network-config": (*imagerSettings).parseNetworkConfig,
	"cmdline.txt":    (*imagerSettings).parseCmdline,
}

// applyImagerFiles reads the files that Raspberry Pi Imager has left on the SD card, applies their
// settings to st, and saves st. It then erases the files, which also hold the hash of an account
// password. A file that cannot be parsed is erased too. An error in one file or setting does not
// stop the others from being applied; all errors are returned together.
func (s *System) applyImagerFiles(st *state) error {
	names, _ := s.cardFiles(imagerFileName) // applySetupFile reports an unreadable card
	if len(names) == 0 {
		return s.markImagerErased(st)
	}
	cmdline, _ := s.cardFiles(cmdlineFileName)
	files, errs := s.readImagerFiles(slices.Concat(cmdline, names)) // a later file's country wins
	_, onTrial := s.runningSlot()
	switch {
	case len(files.names) == 0: // no file could be parsed
	case onTrial:
		// This is the first boot of an update, which can still be rolled back. The files were left
		// on the card by an older release that ignored them. Applying them now would replace newer
		// settings and could enable SSH.
		s.logToCard("Ignored the settings from Raspberry Pi Imager, because they are older than this update.")
	case files.checksum == st.UnerasedImager:
		// An earlier boot applied the same files, but could not erase them.
	default:
		warnings, err := s.storeImagerSettings(st, files)
		if err != nil {
			return errors.Join(append(errs, err)...)
		}
		errs = append(errs, warnings...)
	}
	for _, name := range files.names {
		if err := s.eraseCardFile(name); err != nil {
			return errors.Join(append(errs, fmt.Errorf("%s was applied, but is still on the card: %w", name, err))...)
		}
	}
	return errors.Join(append(errs, s.markImagerErased(st))...)
}

// parsedImagerFiles describes those of Imager's files that could be parsed.
type parsedImagerFiles struct {
	names    []string
	settings imagerSettings
	checksum string // of their contents
}

// readImagerFiles parses the named files in order. It discards each file that it cannot read or
// parse, and returns the errors.
func (s *System) readImagerFiles(names []string) (files parsedImagerFiles, errs []error) {
	sum := sha256.New()
	for _, name := range names {
		doc, err := s.readCardFile(name)
		// Parse into a copy, so that a file with an error contributes no settings at all.
		next := files.settings
		if err == nil {
			// Trim zeros, so that a file counts as empty if a power cut came between overwriting it
			// with zeros and removing it.
			err = imagerParsers[strings.ToLower(name)](&next, bytes.Trim(doc.raw, "\x00"))
		}
		if err != nil {
			errs = append(errs, fmt.Errorf("%s from Raspberry Pi Imager was not applied: %w; "+
				"enter the settings in shoal-setup.yaml", name, err), s.discardCardFile(name))
			continue
		}
		files.settings = next
		files.names = append(files.names, name)
		sum.Write(doc.raw)
	}
	files.checksum = fmt.Sprintf("%x", sum.Sum(nil))
	return files, errs
}

// storeImagerSettings applies the files' valid settings to st and saves it. It returns a warning for
// each invalid setting.
func (s *System) storeImagerSettings(st *state, files parsedImagerFiles) (warnings []error, _ error) {
	next, applied, lineErrors := files.settings.apply(*st)
	next.UnerasedImager = files.checksum // keeps a later boot from applying the same files again
	if err := s.saveState(next); err != nil {
		return nil, fmt.Errorf("the settings from Raspberry Pi Imager were not applied: %w", err)
	}
	*st = next
	if len(applied) > 0 {
		s.logApplied("the settings from Raspberry Pi Imager", applied)
	}
	for _, lineErr := range lineErrors {
		warning := fmt.Errorf("a setting from Raspberry Pi Imager was not applied: %s; enter it in shoal-setup.yaml", lineErr.text)
		s.logToCard("Warning: %v.", warning) // the errors file lasts only until the next boot
		warnings = append(warnings, warning)
	}
	return warnings, nil
}

// markImagerErased clears st.UnerasedImager, the checksum of the files that were applied but not yet
// erased. Later files then take effect even if they are identical.
func (s *System) markImagerErased(st *state) error {
	if st.UnerasedImager == "" {
		return nil
	}
	st.UnerasedImager = ""
	return s.saveState(*st)
}

// apply validates the settings in the same way as a setup file, and returns st with the valid
// settings applied. An invalid setting does not block the others, because the user cannot be
// expected to edit Imager's files.
func (s imagerSettings) apply(st state) (_ state, applied []entry, lineErrors []lineError) {
	// try applies a group of entries together, or none of them if one is invalid. It skips a group
	// whose first value is empty, because Imager's files do not contain that setting.
	try := func(entries ...entry) {
		if len(entries) == 0 || entries[0].value == "" {
			return
		}
		next, invalid := applyEntries(st, entries)
		lineErrors = append(lineErrors, invalid...)
		if len(invalid) == 0 {
			st, applied = next.state, append(applied, entries...)
		}
	}
	try(entry{key: "name", value: s.name})
	try(entry{key: "wifi_name", value: s.wifi.Name}, entry{key: "wifi_password", value: s.wifi.Password})
	try(entry{key: "wifi_country", value: s.wifi.Country})
	// Validate each SSH key alone, so that an invalid key does not block the others. Then apply the
	// valid keys together, because each call of try would replace the whole list.
	var keys []entry
	for _, key := range s.sshKeys {
		e := entry{key: "ssh_key", value: key}
		if _, invalid := applyEntries(state{}, []entry{e}); len(invalid) > 0 {
			lineErrors = append(lineErrors, invalid...)
		} else if key != "" {
			keys = append(keys, e)
		}
	}
	try(keys...)
	return st, applied, lineErrors
}
