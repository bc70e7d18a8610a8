package blob

import (
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/golang-lru/v2/simplelru"
	"github.com/prometheus/client_golang/prometheus"

	"shoal/internal/media"
	"shoal/internal/storage/recording"
)

// Errors of a Store.
var (
	// ErrInvalidID means that a session or video ID is not a canonical UUID.
	ErrInvalidID = errors.New("not a canonical UUID")
	// ErrNotFound means that this node has no such recording or thumbnail.
	ErrNotFound = errors.New("file not found on this node")
)

// Cache limits.
const (
	// maxCachedRecordings is the number of cached recordings. Each uses a few KB and no file
	// descriptor.
	maxCachedRecordings = 64
	// diskCacheTTL is how long the free space is cached. Each recorder queries the free space
	// several times a second.
	diskCacheTTL = time.Second
	// growthCacheTTL is how long the sizes of growing recordings are cached.
	growthCacheTTL = 2 * time.Second
)

// Name prefixes of directories that are not recordings.
const (
	trashPrefix   = ".trash-" // being deleted or created
	stagingPrefix = ".part-"  // being received from another node
)

// Store holds a node's recordings and thumbnails. It is safe for concurrent use.
type Store struct {
	recordingsDir, postersDir string      // directories
	spoolDir                  string      // has the recordings that began while the disk was unavailable
	expectedFile              string      // exists if the recordings belong on a separate disk
	dataInfo                  fs.FileInfo // identifies the data directory's file system
	cfg                       Config
	log                       *slog.Logger
	now                       func() time.Time
	statfs                    func(dir string) (free, total int64, err error)
	readUncached              func(path string) error
	deviceList                string      // the directory in which the kernel lists block devices
	upgraded                  func() bool // see Options

	isLanguageDeleted func(session string, id media.RenditionID) bool // see Options

	mu               sync.Mutex
	sizes            map[string]int64 // size of each recording in bytes, by session
	growing          map[string]bool  // sessions that a recorder is writing
	growthMeasuredAt time.Time        // when the growing recordings were last measured
	openCache        simplelru.LRUCache[string, *recording.Recording]
	trashSeq         int // makes trash names unique
	disk             Disk
	diskCheckedAt    time.Time // when disk was last updated
	health           diskHealth
	writingSince     map[*Target]time.Time // when each recorder's running write began
	copied           map[string]bool       // spooled, growing recordings that are mostly on the disk already

	listing atomic.Pointer[listing]

	moveMu   sync.Mutex // keeps Begin from resuming a recording during the last step of its move
	posterMu sync.Mutex // serializes changes to thumbnails
}

// Options holds a Store's dependencies on the replicated state. All fields may be nil.
type Options struct {
	// Upgraded keeps sample caches out of the recordings until it reports that no node can return to
	// release 0.6.0, which takes them for damaged files.
	Upgraded func() bool
	// IsLanguageDeleted reports the languages that the recordings from Store.Open must lack.
	IsLanguageDeleted func(session string, id media.RenditionID) bool
}

// Open opens the store in a data directory. It creates the subdirectories, completes deletions that
// a crash interrupted, and measures the recordings. It succeeds even if the recordings disk is
// unavailable; see Err.
func Open(dataDir string, cfg Config, log *slog.Logger, reg prometheus.Registerer) (*Store, error) {
	return OpenWith(dataDir, cfg, log, reg, Options{})
}

// OpenWith is like Open, with options.
func OpenWith(dataDir string, cfg Config, log *slog.Logger, reg prometheus.Registerer, o Options) (*Store, error) {
	// NewLRU fails only if the size is not positive.
	cache, _ := simplelru.NewLRU[string, *recording.Recording](maxCachedRecordings, nil)
	s := &Store{
		recordingsDir: filepath.Join(dataDir, "recordings"), postersDir: filepath.Join(dataDir, "posters"),
		spoolDir: filepath.Join(dataDir, SpoolDir), expectedFile: filepath.Join(dataDir, expectedMarker),
		cfg: cfg, log: log, now: time.Now, statfs: statfs, readUncached: readUncached, deviceList: "/sys/dev/block",
		sizes: map[string]int64{}, growing: map[string]bool{}, copied: map[string]bool{}, openCache: cache,
		writingSince: map[*Target]time.Time{},
		upgraded:     o.Upgraded, isLanguageDeleted: o.IsLanguageDeleted,
	}
	err := os.MkdirAll(s.postersDir, 0o750)
	if err == nil {
		s.dataInfo, err = os.Stat(dataDir)
	}
	if err != nil {
		return nil, fmt.Errorf("create media directory: %w", err)
	}
	_ = os.Mkdir(s.recordingsDir, 0o750) // Err reports an unusable directory
	s.emptyTrash(s.spoolDir)
	if s.Err() == nil {
		s.emptyTrash(s.recordingsDir)
	} else {
		_ = s.measure() // the spool, and a read-only disk, can still be measured
	}
	if err := s.registerMetrics(reg); err != nil {
		return nil, fmt.Errorf("register storage metrics: %w", err)
	}
	return s, nil
}

// emptyTrash completes the deletions in dir that a crash interrupted.
func (s *Store) emptyTrash(dir string) {
	files, _ := os.ReadDir(dir) // Err reports an unreadable disk
	for _, f := range files {
		if !strings.HasPrefix(f.Name(), trashPrefix) {
			continue
		}
		if err := os.RemoveAll(filepath.Join(dir, f.Name())); err != nil {
			s.log.Warn("failed to remove deleted recording from disk", "error", err)
		}
	}
}

// measure records the size of each recording. It fails if the recordings cannot be listed.
func (s *Store) measure() error {
	const noPrefix = ""                         // selects the recordings, not the trash or staging directories
	spooled, _ := listIDs(s.spoolDir, noPrefix) // most nodes have no spool
	sessions, listErr := s.listDisk(noPrefix)
	sizes := map[string]int64{}
	for _, session := range append(sessions, spooled...) {
		var err error
		if sizes[session], err = recording.Size(filepath.Join(s.parentOf(session), session)); err != nil {
			s.log.Warn("failed to measure recording size", "session", session, "error", err)
		}
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.sizes, s.growthMeasuredAt = sizes, time.Time{}
	return listErr
}

func (s *Store) registerMetrics(reg prometheus.Registerer) error {
	gauge := func(name, help string, value func() int64) error {
		read := func() float64 { return float64(value()) }
		return reg.Register(prometheus.NewGaugeFunc(prometheus.GaugeOpts{Name: name, Help: help}, read))
	}
	return errors.Join(
		gauge("shoal_blob_recordings_bytes", "Disk space used by recordings.", s.Usage),
		gauge("shoal_blob_free_bytes", "Free space on the recordings disk.", func() int64 { return s.Disk().Free }),
		gauge("shoal_blob_reserve_bytes", "Reserved disk space that recordings may not use.", func() int64 { return s.Disk().Reserve }),
	)
}

// checkUUID returns ErrInvalidID unless id is a canonical UUID, which is safe to use in a path.
func checkUUID(id string) error {
	got, err := media.ParseLiveID(id)
	if err != nil {
		return fmt.Errorf("%q: %w", id, ErrInvalidID)
	}
	if string(got) != id {
		return fmt.Errorf("%q: %w", id, ErrInvalidID)
	}
	return nil
}

// Recording returns the directory of a session's recording, whether or not it exists. It returns
// ErrInvalidID if session is not a UUID.
func (s *Store) Recording(session string) (string, error) {
	if err := checkUUID(session); err != nil {
		return "", err
	}
	return filepath.Join(s.parentOf(session), session), nil
}

// Begin returns the directory of a recording that is about to be written, and marks the recording
// as growing until MarkFinished. While the disk is unavailable, a new recording begins in SpoolDir.
func (s *Store) Begin(session string) (string, error) {
	if err := checkUUID(session); err != nil {
		return "", err
	}
	// A spooled recording may be in the last step of its move to the disk, so wait for that step.
	if s.isSpooled(session) {
		s.moveMu.Lock()
		defer s.moveMu.Unlock()
	} else if s.Err() != nil && s.Size(session) == 0 {
		// The disk is unavailable and the recording is new. Once its directory exists in the spool,
		// Recording returns that directory.
		if err := os.MkdirAll(filepath.Join(s.spoolDir, session), 0o750); err != nil {
			s.log.Warn("failed to record to the data directory; waiting for the recordings disk", "error", err)
		}
	}
	s.mu.Lock()
	s.growing[session] = true
	s.mu.Unlock()
	return s.Recording(session)
}

// MarkFinished marks a recording as no longer growing and updates its size.
func (s *Store) MarkFinished(session string) error {
	dir, err := s.Recording(session)
	if err != nil {
		return err
	}
	size, err := recording.Size(dir)
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.growing, session)
	delete(s.copied, session)
	if err != nil {
		return err
	}
	s.sizes[session] = size
	if size == 0 {
		delete(s.sizes, session)
	}
	return nil
}

// Open opens a recording for reading, or returns it from the cache. It returns ErrNotFound if there
// is none.
func (s *Store) Open(session string) (*recording.Recording, error) {
	dir, err := s.Recording(session)
	if err != nil {
		return nil, err
	}
	s.mu.Lock()
	r, ok := s.openCache.Get(session)
	s.mu.Unlock()
	// A cached recording is stale if it has since moved from the spool to the disk, or if sample
	// caches have since been allowed (see Options.Upgraded).
	if ok && r.Dir() == dir && r.CachesSamples() == s.CachesSamples() {
		return r, nil
	}
	r, err = s.openDir(dir)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("recording %s: %w", session, ErrNotFound)
	}
	if err != nil {
		return nil, err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.openCache.Add(session, r)
	return r, nil
}

// EraseRecording deletes a recording and its staging directory, if they exist. It renames the
// directory first, so a crash leaves no partial recording. Files that are already open stay
// readable. If the recording is in the spool, files of the same session on the recordings disk are
// kept, because the caller has examined only the spooled ones. Only package lifecycle may call it.
func (s *Store) EraseRecording(session string) error {
	dir, err := s.Recording(session)
	if err != nil {
		return err
	}
	s.mu.Lock()
	s.trashSeq++
	trashPath := filepath.Join(filepath.Dir(dir), trashPrefix+session+"-"+strconv.Itoa(s.trashSeq))
	s.mu.Unlock()
	err = os.Rename(dir, trashPath) // without the lock, which every status request needs
	s.mu.Lock()
	if err == nil || errors.Is(err, fs.ErrNotExist) {
		delete(s.sizes, session)
		delete(s.growing, session)
		s.openCache.Remove(session)
	}
	s.diskCheckedAt = time.Time{} // the cached free space is stale
	s.mu.Unlock()
	if err == nil {
		err = os.RemoveAll(trashPath)
	} else if errors.Is(err, fs.ErrNotExist) {
		err = nil
	}
	if err = errors.Join(err, os.RemoveAll(filepath.Join(filepath.Dir(dir), stagingPrefix+session))); err != nil {
		return fmt.Errorf("delete recording: %w", err)
	}
	return nil
}

// Size returns a recording's size in bytes, or 0 if there is none.
func (s *Store) Size(session string) int64 {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.measureGrowing()
	return s.sizes[session]
}

// Usage returns the total size of all recordings in bytes. It uses the sizes measured by Open and
// MarkFinished, and remeasures only growing recordings.
func (s *Store) Usage() int64 {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.measureGrowing()
	var total int64
	for _, n := range s.sizes {
		total += n
	}
	return total
}

// measureGrowing updates the sizes of growing recordings, which is cheap because each has few
// files. The caller must hold s.mu.
func (s *Store) measureGrowing() {
	now := s.now()
	if len(s.growing) == 0 || now.Sub(s.growthMeasuredAt) < growthCacheTTL {
		return
	}
	s.growthMeasuredAt = now
	for session := range s.growing {
		if n, err := recording.Size(filepath.Join(s.parentOf(session), session)); err == nil {
			s.sizes[session] = n
		}
	}
}
