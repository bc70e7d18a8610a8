package recording

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"
	"weak"

	"shoal/internal/media"
)

// Recording reads a recording, which may still be growing. It keeps no files open, is cheap to
// cache and is safe for concurrent use.
type Recording struct {
	dir    string
	remote RemoteMedia // nil if the media is in dir

	withoutSampleCache bool                         // see Options
	isLanguageDeleted  func(media.RenditionID) bool // may be nil

	// parent is the whole recording if this is a section, which is a view of only some of the
	// segments. A section's runs (files of consecutive segments) never change.
	parent        *Recording
	section       Section
	shift         time.Duration // subtracted from decode times, so that a trimmed replay starts at 0
	unshiftedFrom media.Epoch   // first epoch without shift; zero if shift applies to all

	// isConcat is set for the result of Concat, which has no directory. Its runs never change either.
	isConcat       bool
	borrowedCaches []sampleCache // the sample caches of the recordings that Concat has joined

	mu         sync.Mutex
	headers    map[string]Run // cached headers, by name
	runs       []Run          // sorted by compareRuns
	dirModTime time.Time      // the directory's modification time when it was last listed
	listedAt   time.Time      // when it was last listed
	hasher     weak.Pointer[hashState]
	// The following caches are kept in the whole recording, and also serve its sections.
	audioSpans map[string]cachedSpan // by the run's name

	sampleTables map[media.RenditionID]*sampleTables // of the latest progressive MP4
}

// Open opens the recording in dir, and fails if the directory or an index cannot be read. It ignores
// files that are not runs, and indexes without a valid header. Repair reports such files.
func Open(dir string) (*Recording, error) { return OpenWith(dir, Options{}) }

// Options holds the optional arguments of OpenWith.
type Options struct {
	// Remote provides the media, if the directory has only the indexes. All methods except File then
	// work as for a local recording.
	Remote RemoteMedia
	// WithoutSampleCache leaves the directory as release 0.6.0 expects it. That release takes a sample
	// cache for a damaged file.
	WithoutSampleCache bool
	// IsLanguageDeleted is asked at each use of a language. The recording lacks a deleted one, even
	// while its files remain.
	IsLanguageDeleted func(media.RenditionID) bool
}

// OpenWith is like Open, with options.
func OpenWith(dir string, o Options) (*Recording, error) {
	r := &Recording{
		dir:                dir,
		remote:             o.Remote,
		withoutSampleCache: o.WithoutSampleCache,
		isLanguageDeleted:  o.IsLanguageDeleted,
		headers:            map[string]Run{},
	}
	if err := r.refresh(); err != nil {
		return nil, err
	}
	return r, nil
}

// Dir returns the recording's directory.
func (r *Recording) Dir() string { return r.dir }

// mtimeGranularity is the assumed granularity of modification times. A change within that time may
// leave the directory's timestamp the same.
const mtimeGranularity = time.Second

// refresh rereads the directory if it may have changed.
func (r *Recording) refresh() error {
	if r.parent != nil || r.isConcat {
		return nil // a view's runs never change
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	info, err := os.Stat(r.dir)
	if err != nil {
		return fmt.Errorf("open recording: %w", err)
	}
	// Skip the listing if the directory's timestamp is unchanged, and the last listing was made
	// long enough after that timestamp that any later change would have altered it.
	if at := info.ModTime(); at.Equal(r.dirModTime) && r.listedAt.Sub(at) > mtimeGranularity {
		return nil
	}
	now := time.Now()
	names, err := listRuns(r.dir)
	if err != nil {
		return err
	}
	runs, err := r.readRuns(names)
	if err != nil {
		return err
	}
	slices.SortFunc(runs, compareRuns)
	r.runs, r.dirModTime, r.listedAt = runs, info.ModTime(), now
	return nil
}

// readRuns returns the descriptions of the named runs, except for those without a valid header. It
// reads only the headers that are not cached yet. The caller must hold r.mu.
func (r *Recording) readRuns(names []Name) (_ []Run, err error) {
	runs := make([]Run, 0, len(names))
	for _, n := range names {
		key := n.String()
		run, ok := r.headers[key]
		if !ok {
			run, err = headerOf(r.dir, n)
			if errors.Is(err, ErrDamaged) || errors.Is(err, fs.ErrNotExist) {
				continue // still being created, just deleted, or corrupt
			}
			if err != nil {
				return nil, fmt.Errorf("open recording: %w", err)
			}
			r.headers[key] = run
		}
		runs = append(runs, run)
	}
	return runs, nil
}

// listRuns returns the sorted names of the runs in dir.
func listRuns(dir string) ([]Name, error) {
	files, err := os.ReadDir(dir)
	if err != nil {
		return nil, fmt.Errorf("open recording: %w", err)
	}
	var names []Name
	for _, f := range files {
		stem, ok := strings.CutSuffix(f.Name(), indexExt)
		if !ok || !f.Type().IsRegular() {
			continue
		}
		if n, ok := ParseName(stem); ok {
			names = append(names, n)
		}
	}
	slices.SortFunc(names, Name.Compare)
	return names, nil
}

// compareRuns orders runs by name, except that runs with the same init segment are ordered by their
// first segment. Their names differ only in the number Piece, which is not reliable for that: a run
// that was added later may hold earlier media.
func compareRuns(a, b Run) int {
	n, o := a.name(), b.name()
	n.Piece, o.Piece = 0, 0
	return cmp.Or(n.Compare(o), cmp.Compare(a.First, b.First), cmp.Compare(a.Piece, b.Piece))
}

// headerOf reads the description of a run from its index file.
func headerOf(dir string, n Name) (Run, error) {
	f, err := os.Open(filepath.Join(dir, n.String()+indexExt))
	if err != nil {
		return Run{}, err
	}
	defer f.Close()
	return readHeader(f, n)
}

// Runs returns a rendition's runs in order, as a new slice. A run that has just started may be
// empty.
func (r *Recording) Runs(id media.RenditionID) []Run {
	if r.isDeleted(id) {
		return nil
	}
	_ = r.refresh() // if the directory is gone, use the cached runs
	r.mu.Lock()
	defer r.mu.Unlock()
	var runs []Run
	for _, run := range r.runs {
		if run.Rendition == id {
			runs = append(runs, run)
		}
	}
	return runs
}

// Renditions returns the recorded renditions, the main one first.
func (r *Recording) Renditions() []media.RenditionID {
	return slices.DeleteFunc(r.storedRenditions(), r.isDeleted)
}

func (r *Recording) storedRenditions() []media.RenditionID {
	_ = r.refresh()
	r.mu.Lock()
	defer r.mu.Unlock()
	var ids []media.RenditionID
	for _, run := range r.runs {
		if !slices.Contains(ids, run.Rendition) {
			ids = append(ids, run.Rendition)
		}
	}
	slices.SortFunc(ids, func(a, b media.RenditionID) int {
		switch {
		case a == media.Main:
			return -1
		case b == media.Main:
			return 1
		}
		return strings.Compare(string(a), string(b))
	})
	return ids
}

// Run returns the run with the given name.
func (r *Recording) Run(name string) (Run, bool) {
	if n, ok := ParseName(name); ok && r.isDeleted(n.Rendition) {
		return Run{}, false
	}
	_ = r.refresh()
	r.mu.Lock()
	defer r.mu.Unlock()
	i := slices.IndexFunc(r.runs, func(run Run) bool { return run.Name == name })
	if i < 0 {
		return Run{}, false
	}
	return r.runs[i], true
}

// Len returns the current number of segments in a run, or 0 if it cannot be read.
func (r *Recording) Len(run Run) int {
	x, err := openIndex(r.dir, &run)
	if err != nil {
		return 0
	}
	defer x.close()
	return x.entryCount
}

// Segments returns a run's segments at the positions [from, to), which start at 0 and are clamped
// to the run. The error wraps ErrDamaged if the index is corrupt.
func (r *Recording) Segments(run Run, from, to int) ([]Segment, error) {
	x, err := openIndex(r.dir, &run)
	if err != nil {
		return nil, err
	}
	defer x.close()
	all, err := x.readEntries(max(from, 0), min(to, x.entryCount))
	if err != nil {
		return nil, err
	}
	s := make([]Segment, len(all))
	for i := range all {
		s[i] = all[i].Segment
	}
	return s, nil
}

// Find looks up a segment by its media sequence number, without scanning the index.
func (r *Recording) Find(id media.RenditionID, e media.Epoch, number uint64) (Run, Segment, bool) {
	for _, run := range slices.Backward(r.Runs(id)) {
		if run.Epoch != e || number < run.First {
			continue
		}
		if s, ok := r.segmentByNumber(run, number); ok {
			return run, s, true
		}
	}
	return Run{}, Segment{}, false
}

// segmentByNumber returns the run's segment with the given number, which must be at least
// run.First.
func (r *Recording) segmentByNumber(run Run, number uint64) (Segment, bool) {
	x, err := openIndex(r.dir, &run)
	if err != nil {
		return Segment{}, false
	}
	defer x.close()
	at := number - run.First
	if at >= uint64(x.entryCount) {
		return Segment{}, false
	}
	e, err := x.readEntry(int(at))
	return e.Segment, err == nil
}

// FindInit returns a run that uses the init segment with the given rendition, epoch and index. The
// init segment is the first InitSize bytes of the run's media file.
func (r *Recording) FindInit(id media.RenditionID, e media.Epoch, index uint32) (Run, bool) {
	for _, run := range r.Runs(id) {
		if run.Epoch == e && run.Index == index {
			return run, true
		}
	}
	return Run{}, false
}

// File opens a run's local media file. The caller must close the file, which stays readable even if
// the recording is deleted.
func (r *Recording) File(run Run) (*os.File, error) {
	f, err := os.Open(filepath.Join(r.dir, run.Name+mediaExt))
	if err != nil {
		return nil, fmt.Errorf("open recorded file: %w", err)
	}
	return f, nil
}

// Extent holds the size and duration of a run, or of all runs of a rendition.
type Extent struct {
	Segments int
	Bytes    int64         // size of the media, including init segments
	Duration time.Duration // from the first decode time to the end of the longest track
	Peak     int           // highest bit rate of a segment, in bit/s
}

// Average returns the average bit rate in bit/s.
func (e Extent) Average() int {
	if e.Duration <= 0 {
		return 0
	}
	return int(float64(e.Bytes) * 8 / e.Duration.Seconds())
}

// Extent measures a rendition from the last entry of each run. It skips runs that cannot be read.
func (r *Recording) Extent(id media.RenditionID) Extent {
	var total Extent
	for _, run := range r.Runs(id) {
		if e, err := r.ExtentOf(run); err == nil {
			total.Segments += e.Segments
			total.Bytes += e.Bytes
			total.Duration += e.Duration
			total.Peak = max(total.Peak, e.Peak)
		}
	}
	total.Peak = max(total.Peak, total.Average())
	return total
}

// ExtentOf measures a run.
func (r *Recording) ExtentOf(run Run) (Extent, error) {
	x, err := openIndex(r.dir, &run)
	if err != nil {
		return Extent{}, err
	}
	defer x.close()
	e, ok, err := x.last()
	if !ok {
		return Extent{}, err // nil if the run is merely empty
	}
	peak := int(min(int64(e.peakBitRate), 1<<31-1)) // must fit an int on 32-bit systems
	return Extent{Segments: x.entryCount, Bytes: e.end(), Duration: e.maxEnd - e.minDTS, Peak: peak}, nil
}

// Duration returns a rendition's duration, which equals the duration of its MP4 download.
func (r *Recording) Duration(id media.RenditionID) time.Duration { return r.Extent(id).Duration }

// Bytes returns the total size of the recording's files, except its caches.
func (r *Recording) Bytes() int64 {
	n, _ := Size(r.dir)
	return n
}

// Size returns the total size in bytes of the files in dir, or 0 if dir does not exist.
// The caches are not counted, so that replicas have the same size.
func Size(dir string) (int64, error) {
	files, err := os.ReadDir(dir)
	if err != nil {
		if errors.Is(err, fs.ErrNotExist) {
			return 0, nil
		}
		return 0, fmt.Errorf("calculate recording size: %w", err)
	}
	var total int64
	for _, f := range files {
		if info, err := f.Info(); err == nil && !isCacheFile(f.Name()) {
			total += info.Size()
		}
	}
	return total, nil
}
