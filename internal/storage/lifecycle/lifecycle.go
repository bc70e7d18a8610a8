// Package lifecycle decides what happens to a node's recordings. No other package deletes one, which
// internal/archtest enforces.
//
// Media is deleted only for one of these reasons:
//
//   - The replicated state records that a user or the retention rule deleted it or its language, or that
//     it was not to be saved. For a broadcast that the state does not know, the recording's header says so.
//   - Another recording or replica has been checked and contains every segment.
//   - It is the unpublished output of an upload, which the uploaded file can produce again.
//
// A recording that looks empty or that the catalog does not know is never deleted for that reason:
// the disk may be failing, or the catalog may come from a backup. Sweep gives it a video instead.
package lifecycle

import (
	"context"
	"errors"
	"io/fs"
	"log/slog"
	"sync"
	"time"

	"shoal/internal/catalog"
	"shoal/internal/media"
	"shoal/internal/storage/blob"
	"shoal/internal/storage/recording"
)

// Catalog is the part of the catalog that this package uses.
type Catalog interface {
	RecordingStatus(ctx context.Context, session string) (catalog.RecordingStatus, error)
	EachTrackedSession(ctx context.Context, visit func(session string)) error
	Replacements(ctx context.Context, session string) ([]catalog.Replacement, error)
	ReplacedSessions(ctx context.Context) ([]string, error)
	RecoverRecording(ctx context.Context, f catalog.FoundRecording) (*catalog.Video, error)
	SaveDropouts(ctx context.Context, show string, r catalog.Recording) (*catalog.Video, error)
	RecoverRollover(ctx context.Context, r catalog.Recording, next string, segment uint64) error
	CorrectRecording(ctx context.Context, r catalog.Recording) (changed bool, err error)
}

// Store holds this node's recordings; blob.Store implements it and documents its methods.
type Store interface {
	Err() error
	Free() (bytes int64, ok bool)
	Usage() int64
	Sessions() ([]string, error)
	Recording(session string) (dir string, err error)
	Open(session string) (*recording.Recording, error)
	Size(session string) int64
	IsGrowing(session string) bool
	IsLanguageDeleted(session string, id media.RenditionID) bool
	MarkFinished(session string) error
	FillSampleCaches(ctx context.Context, session string)
	StagingDir(session string) (dir string, err error)
	RemoveStaging(session string) error
	EraseRecording(session string) error
	SetAside(session, owner string) (dir string, err error)
	DamagedSessions() []string
	EraseDamaged(owner string) error
}

// Fallbacks decides about the media in a recording that came from the stream's fallback.
// station.Shows implements it.
type Fallbacks interface {
	// ExcludesMusic reports whether a session's owner has chosen to keep the fallback out of its replay.
	ExcludesMusic(ctx context.Context, session string) (bool, error)
	// MusicRecovered is called before a replay is extended, if its recording has media from the fallback.
	MusicRecovered(ctx context.Context, session string) error
}

// Options holds a Manager's dependencies.
type Options struct {
	Self    string // this node's ID
	Catalog Catalog
	Store   Store
	// HasTombstone reports whether a deletion is recorded outside the catalog. Releases before 0.4.0
	// record all deletions that way.
	HasTombstone func(ctx context.Context, session string) (bool, error)
	// IsUnexplained reports whether an earlier release may have recorded a session's deletion only
	// because its stream was deleted.
	IsUnexplained func(ctx context.Context, session string) (bool, error)
	Now           func() time.Time
	// Recovery may be nil, and then no videos are created.
	Recovery *Recovery
	// Rewinding, if set, reports whether viewers are still watching the rewind window of an ended
	// broadcast. A recording that is only for rewind is kept until then.
	Rewinding func(session string) bool
	// OnExtended is called when the local replica of a video's recording has gained media.
	OnExtended func(ctx context.Context, session string) error
	Fallbacks  Fallbacks // may be nil
	Log        *slog.Logger
}

// Recovery connects recovery to the rest of the node.
type Recovery struct {
	// Ready waits until the catalog is up to date, and reports whether this node may add videos.
	Ready func(context.Context) (bool, error)
	// Uncommitted reports whether this node has yet to give a session its video: a broadcast that
	// waits for quorum, or an upload whose file is here.
	Uncommitted func(session string) bool
	// Provisional reports whether the catalog shows videos that a conflict may yet take away. It may be nil.
	Provisional func() bool
	// ReplayName returns the name of a session's replay, or "" for the default.
	ReplayName func(ctx context.Context, session string) string
	// OnVideo receives the UUID of each video that recovery creates. It must not block.
	OnVideo func(video string)
}

// Manager deletes, merges and recovers a node's recordings. It is safe for concurrent use, except
// that calls to Sweep must not overlap.
type Manager struct {
	// Recovery is Options.Recovery. Only tests replace it.
	Recovery *Recovery

	opts  Options
	locks sync.Map // by session, a channel that is closed when its files have been changed
	sweep sweepState
}

// New returns a Manager.
func New(o Options) *Manager {
	return &Manager{
		Recovery: o.Recovery,
		opts:     o,
		sweep:    sweepState{boundaries: map[string]boundary{}, unexplainedSince: map[string]time.Time{}},
	}
}

// lockFiles reserves one recording, so that a long merge does not hold up other broadcasts.
func (m *Manager) lockFiles(session string) (unlock func()) {
	done := make(chan struct{})
	for {
		other, locked := m.locks.LoadOrStore(session, done)
		if !locked {
			return func() { m.locks.Delete(session); close(done) }
		}
		<-other.(chan struct{})
	}
}

// Status is like catalog.Catalog.RecordingStatus, but includes tombstones.
func (m *Manager) Status(ctx context.Context, session string) (catalog.RecordingStatus, error) {
	status, err := m.opts.Catalog.RecordingStatus(ctx, session)
	if err != nil {
		return status, err
	}
	if status.State == catalog.RecordingSaved || status.State == catalog.RecordingDiscarded {
		return status, nil
	}
	deleted, err := m.opts.HasTombstone(ctx, session)
	if deleted {
		status.State = catalog.RecordingDiscarded
	}
	return status, err
}

// IsUntracked reports whether the catalog has neither a session nor a record of its deletion. It
// returns false while the catalog does not track deletions, because a missing record then proves
// nothing.
func (m *Manager) IsUntracked(ctx context.Context, session string) (bool, error) {
	status, err := m.Status(ctx, session)
	return status.State == catalog.RecordingUnknown && status.TracksDeletions, err
}

// Repair makes a recording consistent after a crash or a disk failure. No recorder may be writing it.
func (m *Manager) Repair(session string) (report recording.RepairReport, err error) {
	dir, err := m.opts.Store.Recording(session)
	if err != nil {
		return report, err
	}
	defer m.lockFiles(session)()
	report, err = recording.Repair(dir)
	if err == nil && !report.Clean() {
		m.opts.Log.Warn("recording repaired",
			"session", session, "segments", report.Segments, "bytes_cut", report.BytesCut, "damaged", report.Damaged)
	}
	return report, err
}

// Listings returns the readable indexes of a local recording, or nil if there is none.
func (m *Manager) Listings(session string) ([]recording.Listing, error) {
	rec, err := m.opts.Store.Open(session)
	if errors.Is(err, blob.ErrNotFound) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	all, damaged, err := rec.Listings()
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil // it was removed meanwhile
	}
	if damaged > 0 {
		m.opts.Log.Warn("recording is partly unreadable", "session", session, "files", damaged)
	}
	return all, err
}

// CatalogEntry converts a recording's summary to the form that the catalog stores.
func CatalogEntry(session string, s recording.Summary) catalog.Recording {
	return catalog.Recording{
		Session:  session,
		Duration: s.Duration,
		Bytes:    s.Bytes,
		Width:    s.Width,
		Height:   s.Height,
		Rate:     s.Rate,
		HasVideo: s.HasVideo,
		HasAudio: s.HasAudio,
	}
}
