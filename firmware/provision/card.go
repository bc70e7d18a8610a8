package provision

import (
	"errors"
	"fmt"
	"io"
	"os"
	"regexp"
	"strings"
)

// Files that the board writes to the card, which here means the SD card's boot partition.
const (
	errorsFile = "shoal-setup-errors.txt" // exists while a file on the card has a mistake
	logFile    = "shoal-setup-log.txt"
)

const (
	maxCardFileBytes = 64 << 10
	maxLogBytes      = 16 << 10
)

// These patterns accept extra extensions, because editors add their own and Windows hides them from
// the user.
var (
	setupFileName  = regexp.MustCompile(`(?i)^shoal[-_ ]setup(\.ya?ml|\.txt|\.rtf)*$`)
	configFileName = regexp.MustCompile(`(?i)^shoal\.ya?ml(\.ya?ml|\.txt|\.rtf)*$`)
)

// cardFiles returns the names of the regular files on the card that match pattern.
func (s *System) cardFiles(pattern *regexp.Regexp) ([]string, error) {
	files, err := os.ReadDir(s.path(cardDir))
	if err != nil {
		return nil, fmt.Errorf("read the card: %w", err)
	}
	var names []string
	for _, f := range files {
		if f.Type().IsRegular() && pattern.MatchString(f.Name()) {
			names = append(names, f.Name())
		}
	}
	return names, nil
}

// readCardFile reads and decodes a text file of at most maxCardFileBytes from the card.
func (s *System) readCardFile(name string) (document, error) {
	f, err := os.Open(s.path(cardDir, name))
	if err != nil {
		return document{}, err
	}
	defer f.Close()
	raw, err := io.ReadAll(io.LimitReader(f, maxCardFileBytes+1))
	if err != nil {
		return document{}, err
	}
	if len(raw) > maxCardFileBytes {
		return document{}, fmt.Errorf("%s is larger than %d KiB; save it as plain text", name, maxCardFileBytes>>10)
	}
	return decode(raw), nil
}

// writeCardFile writes to a file on the card and syncs it. If flag includes neither os.O_TRUNC nor
// os.O_APPEND, it overwrites the file in place. Secrets are erased this way, because replacing the
// file would leave its old content recoverable.
func (s *System) writeCardFile(name string, content []byte, flag int) error {
	f, err := os.OpenFile(s.path(cardDir, name), os.O_WRONLY|flag, 0o600)
	if err != nil {
		return err
	}
	_, err = f.Write(content)
	return errors.Join(err, f.Sync(), f.Close())
}

// overwriteInPlace is the flag for writeCardFile that neither truncates the file nor appends to it.
const overwriteInPlace = 0

// eraseCardFile overwrites a file with zeros and removes it.
func (s *System) eraseCardFile(name string) error {
	info, err := os.Stat(s.path(cardDir, name))
	if err == nil {
		err = s.writeCardFile(name, make([]byte, info.Size()), overwriteInPlace)
	}
	if err != nil {
		return err
	}
	return os.Remove(s.path(cardDir, name))
}

// discardCardFile erases a file that could not be applied and may contain secrets.
func (s *System) discardCardFile(name string) error {
	if err := s.eraseCardFile(name); err != nil {
		return fmt.Errorf("%s may contain passwords, and is still on the card: %w", name, err)
	}
	s.logToCard("%s was not applied, and was erased because it may contain passwords.", name)
	return nil
}

// reportErrors writes the errors file, or removes it if err is nil.
func (s *System) reportErrors(err error) error {
	old, readErr := os.ReadFile(s.path(cardDir, errorsFile))
	if err == nil {
		if readErr != nil {
			return nil // there is no errors file to remove
		}
		return os.Remove(s.path(cardDir, errorsFile))
	}
	report := strings.ReplaceAll(err.Error()+"\n\nCorrect this, then start the board again.\n", "\n", "\r\n")
	if report == string(old) {
		return nil
	}
	return s.writeCardFile(errorsFile, []byte(report), os.O_CREATE|os.O_TRUNC)
}

// logToCard adds a line to the log on the card, unless it repeats the last line. Lines have no
// timestamp, because the clock is often wrong during the first boot.
func (s *System) logToCard(format string, args ...any) {
	line := strings.Join(strings.Fields(fmt.Sprintf(format, args...)), " ")
	s.Log.Info("setup event", "event", line)
	line += "\r\n"
	old, _ := os.ReadFile(s.path(cardDir, logFile)) // a missing log is empty
	if strings.HasSuffix(string(old), line) {
		return
	}
	// Once the log has grown beyond maxLogBytes, it is emptied and starts again with this line.
	flag := os.O_CREATE | os.O_APPEND
	if len(old) > maxLogBytes {
		flag |= os.O_TRUNC
	}
	if err := s.writeCardFile(logFile, []byte(line), flag); err != nil {
		s.Log.Warn("failed to write the log on the card", "error", err)
	}
}
