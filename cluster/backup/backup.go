package backup

import (
	"bufio"
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"iter"
	"slices"
	"strings"
	"time"
)

// Source describes the data that Write puts into a backup.
type Source struct {
	Cluster    string // the cluster's ID; "" if the node is not in a cluster
	Generation uint64
	Program    string // the program's version
	Now        time.Time
	// State writes a copy of the database and returns the index of the last command in it, like
	// cluster.Node.WriteCopy.
	State func(io.Writer) (index uint64, err error)
	// Secret decrypts the cluster CA's key, which is stored in the state. It is nil if there is no
	// CA.
	Secret []byte
	// Pictures yields video thumbnails, most important first. They are backed up because users
	// chose them and they cannot be regenerated. The field may be nil.
	Pictures iter.Seq2[Thumbnail, error]
	// Recordings is this node's recordings directory, or nil if it has none.
	Recordings fs.FS
	// Include adds the recordings' files to the backup. Otherwise they are only listed.
	Include bool
	// Selected names the directories of the recordings whose files are added even without Include.
	Selected map[string]bool
	// Settings holds the node's settings that are outside the database. It must be under 32 KiB.
	Settings string
	// Remote lists the recordings to fetch from other nodes or a bucket. If Recordings has a
	// directory with the same name, the backup contains the remote recording instead.
	Remote []Remote
}

// Remote is a recording that another node or a bucket stores.
type Remote struct {
	Dir   string      // relative to the recordings directory
	Files []Recording // entries to add to the backup's list of recordings
	// Fetch calls add for each file, with its path in the recordings directory.
	Fetch func(add func(name string, write func(io.Writer) error) error) error
}

// Recording describes one file of a recording, as listed in a backup.
type Recording struct {
	Name  string `json:"name"` // relative to the recordings directory
	Bytes int64  `json:"bytes"`
}

// Summary describes the contents of a backup.
type Summary struct {
	Header
	Index      uint64 // log index of the last command in the state
	State      int64  // size of the database in bytes
	Secret     bool   // whether the CA secret is included; it is needed to admit new nodes
	Pictures   int    // number of thumbnails
	Missing    int    // number of thumbnails omitted as unavailable or too large
	Recordings []Recording
	Included   int   // number of recording files included
	Media      int64 // total size of the included recording files in bytes
}

// Write writes a backup to the given writer. The node can keep recording and changing its state in
// the meantime. Each recording file is copied with the contents that it has when Write reaches it,
// and is omitted if it has been deleted by then. The backup is complete only if the error is nil.
func Write(ctx context.Context, out io.Writer, s Source) (summary Summary, err error) {
	summary.Header = Header{
		Format:     formatVersion,
		Cluster:    s.Cluster,
		Generation: s.Generation,
		Made:       s.Now.UTC().Truncate(time.Second),
		Program:    s.Program,
		Settings:   s.Settings,
	}
	// The buffer holds back the header, so that nothing is written if the database cannot be copied.
	buffered := bufio.NewWriter(out)
	records, err := newWriter(ctx, buffered)
	if err == nil {
		err = records.writeJSON(kindHeader, summary.Header)
	}
	if err != nil {
		return summary, err
	}
	trailer, err := records.writeSection(section{What: stateSection}, func(w io.Writer) (e sectionEnd, err error) {
		e.Index, err = s.State(w)
		return e, err
	})
	if err != nil {
		return summary, fmt.Errorf("back up database: %w", err)
	}
	if err := buffered.Flush(); err != nil {
		return summary, err
	}
	summary.Index, summary.State = trailer.Index, trailer.Bytes
	if s.Secret != nil {
		summary.Secret = true
		if err := records.writeBytes(section{What: secretSection}, s.Secret); err != nil {
			return summary, fmt.Errorf("back up cluster secret: %w", err)
		}
	}
	if s.Pictures != nil {
		if err := records.writeThumbnails(s, &summary); err != nil {
			return summary, fmt.Errorf("back up images: %w", err)
		}
	}
	if s.Recordings != nil {
		if err := records.writeRecordings(s, &summary); err != nil {
			return summary, fmt.Errorf("back up recordings: %w", err)
		}
	}
	if err := records.writeLast(); err != nil {
		return summary, err
	}
	return summary, buffered.Flush()
}

// writeBytes writes content as one section.
func (bw *writer) writeBytes(s section, content []byte) error {
	_, err := bw.writeSection(s, func(w io.Writer) (e sectionEnd, err error) {
		_, err = w.Write(content)
		return e, err
	})
	return err
}

// writeRecordings writes a list of all recording files, local and remote. It then writes the files
// themselves: all of them if src.Include is set, and otherwise those in the src.Selected
// directories. It adds the list and the totals to summary.
func (bw *writer) writeRecordings(src Source, summary *Summary) error {
	localFiles, err := listLocalRecordings(src)
	summary.Recordings = localFiles
	if err != nil {
		return err
	}
	for _, r := range src.Remote {
		summary.Recordings = append(summary.Recordings, r.Files...)
	}
	if err := bw.writeRecordingList(summary.Recordings); err != nil {
		return err
	}
	return bw.writeRecordingFiles(src, localFiles, summary)
}

// listLocalRecordings lists the files in src.Recordings.
func listLocalRecordings(src Source) ([]Recording, error) {
	var files []Recording
	isRemoteDir := map[string]bool{}
	for _, r := range src.Remote {
		isRemoteDir[r.Dir] = true
	}
	err := fs.WalkDir(src.Recordings, ".", func(path string, d fs.DirEntry, err error) error {
		// Skip the recordings that src.Remote supplies instead. Also skip hidden directories, which
		// hold earlier backups, deleted recordings and partial replicas.
		isHidden := path != "." && path[0] == '.'
		if err == nil && d.IsDir() && (isRemoteDir[path] || isHidden) {
			return fs.SkipDir
		}
		if err == nil && d.Type().IsRegular() && !isHidden {
			var info fs.FileInfo
			if info, err = d.Info(); err == nil {
				files = append(files, Recording{Name: path, Bytes: info.Size()})
			}
		}
		if errors.Is(err, fs.ErrNotExist) {
			return nil // deleted during the walk
		}
		if !src.Include {
			// The caller did not ask for all recordings, so ignore any read error. A failing
			// recordings disk must not prevent a backup of the state.
			return nil
		}
		return err
	})
	return files, err
}

// writeRecordingList writes the list as one section, with a JSON object on each line.
func (bw *writer) writeRecordingList(files []Recording) error {
	var list bytes.Buffer
	for _, r := range files {
		raw, err := json.Marshal(r)
		if err != nil {
			return err
		}
		list.Write(append(raw, '\n'))
	}
	return bw.writeBytes(section{What: recordingsSection}, list.Bytes())
}

// writeRecordingFiles writes a section for each requested file, local ones first, and counts the
// files in summary.
func (bw *writer) writeRecordingFiles(src Source, localFiles []Recording, summary *Summary) error {
	isRequested := func(dir string) bool { return src.Include || src.Selected[dir] }
	addFile := func(name string, write func(io.Writer) error) error {
		trailer, err := bw.writeSection(section{fileSection, name}, func(w io.Writer) (sectionEnd, error) {
			return sectionEnd{}, write(w)
		})
		if err != nil {
			return fmt.Errorf("%s: %w", name, err)
		}
		summary.Included++
		summary.Media += trailer.Bytes
		return nil
	}
	for _, r := range localFiles {
		if dir, _, _ := strings.Cut(r.Name, "/"); !isRequested(dir) {
			continue
		}
		f, err := src.Recordings.Open(r.Name)
		if errors.Is(err, fs.ErrNotExist) {
			continue
		}
		if err != nil {
			return err
		}
		err = addFile(r.Name, func(w io.Writer) error {
			_, err := io.Copy(w, f)
			return err
		})
		if err := errors.Join(err, f.Close()); err != nil {
			return err
		}
	}
	for _, r := range src.Remote {
		if !isRequested(r.Dir) {
			continue
		}
		if err := r.Fetch(addFile); err != nil {
			return err
		}
	}
	return nil
}

// sectionOrder is the required order of the sections.
var sectionOrder = []string{stateSection, secretSection, thumbnailSection, thumbnailSummarySection, recordingsSection, fileSection}

// sectionMayFollow reports whether a known section may come directly after the section previous,
// which is "" at the start. The state must come first, the sections must be in order, and only files
// and thumbnails may repeat.
func sectionMayFollow(previous, next string) bool {
	switch previous {
	case "":
		return next == stateSection
	case next:
		return next == fileSection || next == thumbnailSection
	}
	return slices.Index(sectionOrder, next) > slices.Index(sectionOrder, previous)
}

// Check verifies a whole backup and returns its summary. It returns ErrNotBackup, ErrDamaged,
// ErrTooNew or an error from r.
func Check(ctx context.Context, r io.Reader) (Summary, error) {
	return readBackup(ctx, r, func(section) (io.WriteCloser, error) { return discard{}, nil })
}

// discard is an io.WriteCloser that drops its input.
type discard struct{}

func (discard) Write(p []byte) (int, error) { return len(p), nil }

func (discard) Close() error { return nil }

// readBackup verifies and summarizes a backup. It calls openSection for each section and copies the
// section to the returned writer. The list of recordings and the thumbnail summary are parsed
// instead of copied.
func readBackup(ctx context.Context, r io.Reader, openSection func(section) (io.WriteCloser, error)) (summary Summary, err error) {
	records, h, err := newReader(ctx, r)
	if err != nil {
		return summary, err
	}
	summary.Header = h
	previous := "" // the last section that was read
	err = records.walk(func(s section) (io.WriteCloser, error) {
		if !slices.Contains(sectionOrder, s.What) {
			return nil, damagedError("unknown section %q", s.What)
		}
		if !sectionMayFollow(previous, s.What) {
			return nil, damagedError("section %q is out of order", s.What)
		}
		previous = s.What
		switch s.What {
		case recordingsSection:
			return &listParser{recordings: &summary.Recordings}, nil
		case thumbnailSummarySection:
			return &summaryParser{missingCount: &summary.Missing}, nil
		}
		sectionWriter, err := openSection(s)
		onTrailer := func(e sectionEnd) { summary.countSection(s, e) }
		return &trailerWriter{w: sectionWriter, onTrailer: onTrailer}, err
	})
	if err == nil && previous == "" {
		err = damagedError("missing database")
	}
	return summary, err
}

// countSection adds a section that has been read to the summary.
func (summary *Summary) countSection(s section, trailer sectionEnd) {
	switch s.What {
	case stateSection:
		summary.Index, summary.State = trailer.Index, trailer.Bytes
	case secretSection:
		summary.Secret = true
	case thumbnailSection:
		summary.Pictures++
	case fileSection:
		summary.Included++
		summary.Media += trailer.Bytes
	}
}

// trailerWriter wraps a section's writer and calls onTrailer with the section's trailer.
type trailerWriter struct {
	w         io.WriteCloser
	onTrailer func(sectionEnd)
}

func (c *trailerWriter) Write(p []byte) (int, error) { return c.w.Write(p) }

func (c *trailerWriter) Close() error { return c.w.Close() }

// end is called by reader.copySection when it reaches the trailer.
func (c *trailerWriter) end(e sectionEnd) { c.onTrailer(e) }

// maxListSize is the maximum size of the list of recordings in bytes, enough for about 500,000
// files.
const maxListSize = 64 << 20

// listParser buffers the list of recordings and parses it on Close.
type listParser struct {
	text       bytes.Buffer
	recordings *[]Recording
}

func (l *listParser) Write(p []byte) (int, error) {
	if l.text.Len()+len(p) > maxListSize {
		return 0, damagedError("recording list is too large")
	}
	return l.text.Write(p)
}

func (l *listParser) Close() error {
	lines := bufio.NewScanner(&l.text)
	for lines.Scan() {
		if strings.TrimSpace(lines.Text()) == "" {
			continue
		}
		var r Recording
		if err := json.Unmarshal(lines.Bytes(), &r); err != nil {
			return damagedError("invalid recording list: %v", err)
		}
		*l.recordings = append(*l.recordings, r)
	}
	if err := lines.Err(); err != nil {
		return damagedError("invalid recording list: %v", err)
	}
	return nil
}
