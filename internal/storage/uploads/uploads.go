package uploads

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"time"

	"shoal/internal/catalog"
	"shoal/internal/catalog/tracks"
	"shoal/internal/storage/recording"
	"shoal/internal/sys/clock"
	"shoal/internal/sys/sandbox"
)

const (
	// MaxSize is the maximum size of a file in bytes.
	MaxSize = 64 << 30
	// maxIncompletePerUser limits a user's incomplete uploads. maxFilesPerUser limits all of a
	// user's files on this node, and maxUploads limits the files of all users together. The limits
	// can be generous, because a waiting file uses only disk space.
	maxIncompletePerUser = 10
	maxFilesPerUser      = 40
	maxUploads           = 200
	// bufferSize is the buffer size for receiving a file.
	bufferSize = 128 << 10
	// quotaCheckBytes is the number of bytes between checks of the quota and the disk space.
	quotaCheckBytes = 32 << 20
	// abandonAfter is how long an incomplete upload is kept without new data.
	abandonAfter = 24 * time.Hour
	// reservationTimeout is how long disk space stays reserved for an incomplete upload without new
	// data.
	reservationTimeout = 10 * time.Minute
)

// Catalog is the part of catalog.Catalog that this package uses.
type Catalog interface {
	CheckQuota(ctx context.Context, user, bytes int64, now time.Time) error
	CreateUpload(ctx context.Context, n catalog.NewUpload) (catalog.Video, error)
	FinishUpload(ctx context.Context, uuid string, r catalog.Recording) (catalog.Video, error)
	FailUpload(ctx context.Context, uuid, session, reason string) error
	TakeOverUpload(ctx context.Context, uuid, from, by string) (catalog.Upload, error)
	RetryUpload(ctx context.Context, uuid string) error
	Upload(ctx context.Context, uuid string) (catalog.Upload, error)
	UnfinishedUploads(ctx context.Context) ([]catalog.Upload, error)
	Video(ctx context.Context, ref string) (catalog.Video, error)
	UpdateVideo(ctx context.Context, uuid string, u catalog.VideoChange) (catalog.Video, error)
}

// Store holds recordings; blob.Store implements it.
type Store interface {
	Begin(session string) (dir string, err error)
	MarkFinished(session string) error
	IsGrowing(session string) bool
	Free() (bytes int64, ok bool)
	Err() error
}

// Lifecycle is the part of lifecycle.Manager that Uploads uses.
type Lifecycle interface {
	// DiscardAttempt deletes the recording that an attempt to process a file has written.
	DiscardAttempt(ctx context.Context, session string) error
	// IsUntracked reports whether the catalog has neither a session nor a record of its deletion, as
	// after the restore of an older backup.
	IsUntracked(ctx context.Context, session string) (bool, error)
}

// Statuses is the part of nodes.Board that Uploads uses.
type Statuses interface {
	// NameOf returns a node's display name.
	NameOf(node string) string
	// Memory returns this node's free memory in bytes, or 0 if that is unknown.
	Memory() int64
}

// Options configures Uploads. All fields but OnTags, OnLoudness, OnSilence and OnTrackLost are required.
type Options struct {
	Folder    string // created if necessary
	Self      string // this node's ID
	Catalog   Catalog
	Store     Store
	Sandbox   *sandbox.Sandbox // for ffmpeg
	Lifecycle Lifecycle
	Statuses  Statuses
	// Record converts an FLV stream with H.264 and AAC to a recording in dir, as if the stream came
	// from an encoder. It calls the last argument with the media time reached so far. It returns
	// *DiscontinuityError if the media's timestamps are not continuous.
	Record func(ctx context.Context, flv io.Reader, dir string, at func(time.Duration)) (recording.Summary, error)
	// Alive reports whether another node is reachable.
	Alive func(node string) bool
	// Busy reports whether live streams need the CPU.
	Busy func() bool
	// ReplicaCandidates returns the nodes that can store a replica of a file, best first. Open
	// opens a stream to Service on such a node.
	ReplicaCandidates func() []string
	Open              func(ctx context.Context, node string) (net.Conn, error)
	// OnCover receives the cover art of a file, before its video is published.
	OnCover func(ctx context.Context, video string, image io.Reader) error
	// OnTags receives the tags of an audio file, before its video is published.
	OnTags func(ctx context.Context, video string, tags tracks.Tags) error
	// OnLoudness receives the loudness of an audio file in LUFS and its peak in dBFS, before its
	// video is published.
	OnLoudness func(ctx context.Context, video string, loudness, peak float64) error
	// OnSilence is called after OnLoudness if the file has silence that can be left out.
	OnSilence func(ctx context.Context, video string, silence tracks.Silence) error
	// OnTrackLost is called before a video is published that lacks one of its file's tracks.
	OnTrackLost func(ctx context.Context, video string) error
	// OnReady is called when a video is ready to watch.
	OnReady func(video string)
	Now     func() time.Time
	Log     *slog.Logger
}

// Uploads receives files and converts them to videos. It is safe for concurrent use.
type Uploads struct {
	Options
	wake             chan struct{}
	unreachableSince map[string]time.Time // since when each node has been unreachable; owned by Run
	scheduler        scheduler
	ages             *clock.Ages // owned by Run

	mu         sync.Mutex
	files      map[string]*file // by the video's UUID
	replicas   map[string]*file // replicas of other nodes' files, by the video's UUID
	laneBusy   [numLanes]bool
	startCount int64           // number of files started so far
	lastStart  map[int64]int64 // by user: startCount when that user's last file started
}

// New returns an Uploads and loads the files that were received before a restart.
func New(o Options) (*Uploads, error) {
	u := &Uploads{
		Options:          o,
		wake:             make(chan struct{}, 1),
		unreachableSince: map[string]time.Time{},
		lastStart:        map[int64]int64{},
		files:            map[string]*file{},
		replicas:         map[string]*file{},
	}
	if err := os.MkdirAll(o.Folder, 0o700); err != nil {
		return nil, fmt.Errorf("create uploads directory: %w", err)
	}
	u.ages = clock.OpenAges(filepath.Join(o.Folder, agesFile), new(clock.Clock))
	all, err := os.ReadDir(o.Folder)
	if err != nil {
		return nil, fmt.Errorf("list uploads: %w", err)
	}
	for _, e := range all {
		if id, ok := strings.CutSuffix(e.Name(), fileExt); ok {
			u.removeIfOrphaned(id)
			continue
		}
		id, ok := strings.CutSuffix(e.Name(), metadataExt)
		if ok && !strings.HasPrefix(id, ".") {
			u.loadFile(id)
		}
	}
	return u, nil
}

// removeIfOrphaned removes a file that has no metadata. It is a replica that was still arriving when the
// node stopped.
func (u *Uploads) removeIfOrphaned(id string) {
	if _, err := os.Stat(filepath.Join(u.Folder, id+metadataExt)); errors.Is(err, fs.ErrNotExist) {
		_ = os.Remove(filepath.Join(u.Folder, id+fileExt))
	}
}

// loadFile registers an upload or a replica from before a restart, given its video's UUID.
func (u *Uploads) loadFile(id string) {
	f := &file{path: filepath.Join(u.Folder, id)}
	text, metadataErr := os.ReadFile(f.path + metadataExt)
	if metadataErr == nil {
		metadataErr = json.Unmarshal(text, &f.Metadata)
	}
	info, err := os.Stat(f.path + fileExt)
	if err != nil {
		u.Log.Warn("upload cannot be resumed after restart", "error", err)
		if errors.Is(err, fs.ErrNotExist) {
			f.remove()
		}
		return
	}
	isIntact := metadataErr == nil && f.Video.UUID == id
	if !isIntact {
		u.Log.Warn("upload's metadata is damaged; rebuilding it", "video", id, "error", metadataErr)
		// The true size is unknown, so treat the file as complete, which queues it. Its empty
		// session then makes process call rebuildMetadata.
		f.Metadata = Metadata{Size: info.Size(), Whole: true, Video: catalog.NewUpload{UUID: id}}
	}
	f.received, f.lastDataAt = info.Size(), info.ModTime()
	if isReplica := f.Of != ""; isReplica {
		u.replicas[id] = f
		return
	}
	u.restoreAge(f)
	u.files[id] = f
}
