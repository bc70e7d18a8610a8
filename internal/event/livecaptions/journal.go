package livecaptions

import (
	"bufio"
	"bytes"
	"encoding/json"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"

	"github.com/google/uuid"

	"shoal/internal/sys/atomicfile"
)

// A journal is a file with the cues (pieces of caption text) of one recorded session in one language.
// The captions of the session's replay are built from it. A mark is an empty file beside a journal,
// whose extension records a fact about it.

const (
	journalExt = ".jsonl"
	// savedExt marks a journal whose captions have been added to the replay. If the replay lacks them
	// later, the owner has deleted them, and they must not be added again.
	savedExt = ".saved"
	// droppedExt marks a session of which some captions were lost to a limit.
	droppedExt = ".dropped"
	// maxJournalBytes is enough for the longest replay, two days of speech, even if the text is sent
	// word by word.
	maxJournalBytes = 64 << 20
	// maxUnwrittenBytes bounds a journal's text in memory while the disk fails.
	maxUnwrittenBytes = 2 << 20
)

var (
	errJournalFull = errors.New("the session's captions in one language exceed 64 MiB")
	languageCode   = regexp.MustCompile(`^[a-zA-Z0-9-]{1,10}$`)
)

// journalID identifies the cues of a recorded session in one language.
type journalID struct {
	Session  string `json:"session"`
	Language string `json:"language"`
}

// isValid reports whether the ID is safe to use as a file name.
func (id journalID) isValid() bool {
	return uuid.Validate(id.Session) == nil && languageCode.MatchString(id.Language)
}

// journals stores each journal in a file, with one cue per line.
type journals struct {
	dir string

	mu        sync.Mutex
	unwritten map[journalID][]byte
	dropped   []journalID // whose marks are not written yet
}

func (j *journals) path(id journalID, ext string) string {
	return filepath.Join(j.dir, id.Session+"."+id.Language+ext)
}

// appendLine appends a cue to b as a line of JSON. It puts the newline first, to end a line that a
// power cut has left unfinished.
func appendLine(b []byte, c cue) []byte {
	data, _ := json.Marshal(c) // it has only strings and integers
	return append(append(b, '\n'), data...)
}

// add queues a cue for flush. It drops the cue if the journal's ID is invalid or its queue is full,
// and marks the journal in the latter case.
func (j *journals) add(session string, c cue) {
	j.mu.Lock()
	defer j.mu.Unlock()
	if j.unwritten == nil {
		j.unwritten = map[journalID][]byte{}
	}
	id := journalID{Session: session, Language: c.Language}
	if b := j.unwritten[id]; id.isValid() && len(b) < maxUnwrittenBytes {
		j.unwritten[id] = appendLine(b, c)
	} else {
		j.markDroppedLocked(id)
	}
}

// markDropped notes that some of a session's captions are lost. The next flush stores that.
func (j *journals) markDropped(id journalID) {
	j.mu.Lock()
	defer j.mu.Unlock()
	j.markDroppedLocked(id)
}

func (j *journals) markDroppedLocked(id journalID) {
	if id.isValid() && !slices.Contains(j.dropped, id) {
		j.dropped = append(j.dropped, id)
	}
}

// flushMarks writes the marks of markDropped. Those that it cannot write stay queued.
func (j *journals) flushMarks() (failure error) {
	j.mu.Lock()
	queued := j.dropped
	j.dropped = nil
	j.mu.Unlock()
	for _, id := range queued {
		if err := j.mark(id, droppedExt); err != nil {
			failure = errors.Join(failure, err)
			j.markDropped(id)
		}
	}
	return failure
}

// flush writes the queued cues and marks. Cues that cannot be written stay queued, up to
// maxUnwrittenBytes. Those for a full journal are dropped. Any loss is marked with droppedExt.
func (j *journals) flush() (failure error) {
	j.mu.Lock()
	queued := j.unwritten
	j.unwritten = map[journalID][]byte{}
	j.mu.Unlock()
	for id, data := range queued {
		err := j.write(id, data)
		failure = errors.Join(failure, err)
		if errors.Is(err, errJournalFull) {
			j.markDropped(id)
		} else if err != nil {
			j.mu.Lock()
			// Queue the data again, ahead of the cues that have arrived meanwhile.
			data = append(data, j.unwritten[id]...)
			if len(data) > maxUnwrittenBytes {
				j.markDroppedLocked(id)
			}
			j.unwritten[id] = data[:min(len(data), maxUnwrittenBytes)]
			j.mu.Unlock()
		}
	}
	return errors.Join(failure, j.flushMarks())
}

func (j *journals) write(id journalID, data []byte) error {
	if j.size(id) > maxJournalBytes {
		return errJournalFull
	}
	if err := os.MkdirAll(j.dir, 0o700); err != nil {
		return err
	}
	f, err := os.OpenFile(j.path(id, journalExt), os.O_WRONLY|os.O_APPEND|os.O_CREATE, 0o600)
	if err != nil {
		return err
	}
	_, err = f.Write(data)
	return errors.Join(err, f.Sync(), f.Close())
}

func (j *journals) size(id journalID) int64 {
	info, err := os.Stat(j.path(id, journalExt))
	if err != nil {
		return 0
	}
	return info.Size()
}

// list returns the journals that have a file with the extension.
func (j *journals) list(ext string) (ids []journalID) {
	files, _ := os.ReadDir(j.dir) // the first write creates it
	for _, f := range files {
		name, ok := strings.CutSuffix(f.Name(), ext)
		session, language, _ := strings.Cut(name, ".")
		if id := (journalID{Session: session, Language: language}); ok && id.isValid() {
			ids = append(ids, id)
		}
	}
	return ids
}

// read visits a journal's cues, without damaged and repeated ones.
func (j *journals) read(id journalID, visit func(cue)) error {
	f, err := os.Open(j.path(id, journalExt))
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	} else if err != nil {
		return err
	}
	defer f.Close()
	seen, lines := map[string]bool{}, bufio.NewScanner(f)
	lines.Buffer(nil, maxJournalBytes)
	for lines.Scan() {
		if c := (cue{}); json.Unmarshal(lines.Bytes(), &c) == nil && !seen[c.ID] {
			seen[c.ID] = true
			visit(c)
		}
	}
	return lines.Err()
}

// carry copies the selected cues of a journal to the start of another session's journal.
func (j *journals) carry(id journalID, nextSession string, selects func(cue) bool) error {
	next := journalID{Session: nextSession, Language: id.Language}
	var tail []byte
	err := j.read(id, func(c cue) {
		if selects(c) {
			tail = appendLine(tail, c)
		}
	})
	if err != nil {
		return err
	}
	if tail == nil {
		return nil
	}
	rest, err := os.ReadFile(j.path(next, journalExt))
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	if alreadyCopied := bytes.HasPrefix(rest, tail); alreadyCopied {
		return nil
	}
	return atomicfile.Write(j.path(next, journalExt), append(tail, rest...), 0o600)
}

func (j *journals) wasSaved(id journalID) bool {
	if !id.isValid() {
		return false
	}
	_, err := os.Stat(j.path(id, savedExt))
	return err == nil
}

// mark creates an empty file with the extension, unless there is one.
func (j *journals) mark(id journalID, ext string) error {
	if _, err := os.Stat(j.path(id, ext)); err == nil {
		return nil
	}
	if err := os.MkdirAll(j.dir, 0o700); err != nil {
		return err
	}
	return os.WriteFile(j.path(id, ext), nil, 0o600)
}
