package board

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"log/slog"
	"os"
	"regexp"
	"slices"
	"strings"
	"time"

	"shoal/firmware/helper"
	"shoal/internal/sys/atomicfile"
	"shoal/internal/sys/retry"
)

const (
	journalPollInterval = 30 * time.Second
	journalTimeout      = 20 * time.Second

	maxSavedLines   = 300
	maxSavedRepeats = 5    // lines of one kind, not counting those read from the file
	maxMessageBytes = 1000 // of one line
	warningPriority = 4    // syslog's LOG_WARNING; lower numbers are more severe
)

var (
	// The journal gives all of a service's output the same priority, so the level is read from the
	// text, in either of slog's formats. The group captures msg, which has no variable parts.
	slogWarning = regexp.MustCompile(`level(?:=|":")(?:WARN|ERROR)(?: msg=|","msg":)("[^"]*"|\S+)`)
	// goCrash matches the first line of a Go crash, or the error with which a Shoal program exits.
	goCrash = regexp.MustCompile(`^(?:panic|fatal error|shoal[\w -]*): `)
	// numbers matches decimal and hexadecimal numbers. Messages that differ only in their numbers
	// are of the same kind.
	numbers = regexp.MustCompile(`[[:xdigit:]]*\d[[:xdigit:]]*`)
)

// SavedLog keeps the journal's last warnings and errors in a file, because the journal is in RAM.
//
// To reduce wear on the SD card, the file is written only when a new kind of message appears. Two
// messages are of the same kind if they differ only in their variable parts, such as numbers. A
// message that keeps repeating, as on a board without a network, stays in memory until the next
// write or until shutdown.
type SavedLog struct {
	File string
	Run  helper.Runner
	Log  *slog.Logger

	cursor  string // of the last journal entry that was read
	lines   []savedLine
	unsaved bool // lines has changed since the file was written
}

type savedLine struct {
	text string
	kind string // the message without its variable parts; empty if the line came from the file
}

// journalEntry is a line of "journalctl --output=json".
type journalEntry struct {
	Cursor    string `json:"__CURSOR"`
	UnixMicro int64  `json:"__REALTIME_TIMESTAMP,string"`
	Priority  int    `json:"PRIORITY,string"`
	Program   string `json:"SYSLOG_IDENTIFIER"`
	Message   string `json:"MESSAGE"`
}

// Keep updates the file until ctx ends, and once more then.
func (s *SavedLog) Keep(ctx context.Context) error {
	old, _ := os.ReadFile(s.File) // a new card has none
	for text := range strings.Lines(string(old)) {
		s.lines = append(s.lines, savedLine{text: text})
	}
	for {
		stopping := retry.Sleep(ctx, journalPollInterval) != nil
		if err := s.update(context.WithoutCancel(ctx), stopping); err != nil {
			s.Log.Warn("failed to save the last warnings", "error", err)
		}
		if stopping {
			return nil
		}
	}
}

// update reads the new journal entries, and writes the file if one of them is of a new kind. If
// saveRepeats is true, any unsaved line causes a write.
func (s *SavedLog) update(ctx context.Context, saveRepeats bool) error {
	ctx, cancel := context.WithTimeout(ctx, journalTimeout)
	defer cancel()
	args := []string{"--quiet", "--all", "--output=json", "--output-fields=PRIORITY,SYSLOG_IDENTIFIER,MESSAGE"}
	if s.cursor != "" {
		args = append(args, "--after-cursor="+s.cursor)
	}
	out, err := s.Run(ctx, "journalctl", args...)
	if err != nil {
		return fmt.Errorf("read the journal: %w", err)
	}
	mustSave := saveRepeats
	for encoded := range bytes.Lines(out) {
		// An entry without a priority must not keep the zero value, which is the most severe.
		entry := journalEntry{Priority: warningPriority + 1}
		if err := json.Unmarshal(encoded, &entry); err != nil {
			continue // the message is not text
		}
		s.cursor = entry.Cursor
		if line, ok := entry.warning(); ok {
			isNewKind := s.add(line)
			mustSave = mustSave || isNewKind
		}
	}
	if !mustSave || !s.unsaved {
		return nil
	}
	var text []byte
	for _, line := range s.lines {
		text = append(text, line.text...)
	}
	err = atomicfile.Write(s.File, text, 0o600)
	s.unsaved = err != nil
	return err
}

// warning returns the line to save, or false if the entry is neither a warning nor an error.
func (e journalEntry) warning() (savedLine, bool) {
	message := e.Message[:min(len(e.Message), maxMessageBytes)]
	message = strings.ToValidUTF8(strings.ReplaceAll(message, "\n", " "), "")
	var kind string
	switch match := slogWarning.FindStringSubmatch(message); {
	case match != nil:
		kind = match[1]
	case e.Priority <= warningPriority, goCrash.MatchString(message):
		kind = numbers.ReplaceAllString(message, "")
	default:
		return savedLine{}, false
	}
	date := time.UnixMicro(e.UnixMicro).UTC().Format("2006-01-02T15:04:05.000000Z")
	return savedLine{text: fmt.Sprintf("%s %s: %s\n", date, e.Program, message), kind: e.Program + " " + kind}, true
}

// add appends a line to the lines in memory, and reports whether no other line is of its kind. It
// keeps only the newest maxSavedRepeats lines of that kind, and the newest maxSavedLines in all.
func (s *SavedLog) add(line savedLine) (isNewKind bool) {
	var sameKind []int
	for i, other := range s.lines {
		if other.text == line.text {
			// The line is saved already: after a restart, the helper reads the journal again.
			return false
		}
		if other.kind == line.kind {
			sameKind = append(sameKind, i)
		}
	}
	if len(sameKind) >= maxSavedRepeats {
		s.lines = slices.Delete(s.lines, sameKind[0], sameKind[0]+1)
	}
	s.lines = append(s.lines, line)
	s.lines = s.lines[max(0, len(s.lines)-maxSavedLines):]
	s.unsaved = true
	return len(sameKind) == 0
}
