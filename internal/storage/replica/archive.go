package replica

import (
	"context"
	"errors"
	"io"
	"log/slog"
	"path"
	"strconv"
	"sync"
	"time"

	"github.com/hashicorp/golang-lru/v2/simplelru"

	"shoal/internal/storage/blob"
	"shoal/internal/storage/objects"
)

// Archive is the holder name of the S3 bucket's replicas. No node has this ID.
const Archive = "s3"

// Bucket is an object store for recordings, such as objects.Bucket. Errors for missing objects must
// wrap fs.ErrNotExist.
type Bucket interface {
	Check(ctx context.Context) error
	// Put resumes an interrupted upload of the same bytes.
	Put(ctx context.Context, name string, from io.ReaderAt, size int64, pace func(ctx context.Context, n int) error) error
	PutBytes(ctx context.Context, name string, data []byte) error
	Get(ctx context.Context, name string, offset, size int64) ([]byte, error)
	Read(ctx context.Context, name string, limit int64) ([]byte, error)
	List(ctx context.Context, prefix string, each func(name string, size int64) error) error
	Remove(ctx context.Context, prefix string) error
}

// Object names mirror the data directory:
//
//	recordings/<session>/<run>.mp4 and <run>.idx    see internal/storage/recording
//	recordings/<session>/manifest.json              see manifest; uploaded last
//	posters/<video>/<version>-preview.jpg and -thumbnail.jpg
const (
	recordingsIn = "recordings/"
	postersIn    = "posters/"
	manifestName = "manifest.json"
)

func folderOf(session string) string     { return recordingsIn + session + "/" }
func mediaOf(session, run string) string { return folderOf(session) + run + ".mp4" }
func indexOf(session, run string) string { return folderOf(session) + run + ".idx" }
func (p picture) name() string {
	return path.Join(postersIn, p.video, strconv.FormatInt(p.version, 10)+"-"+string(p.size)+".jpg")
}

// sizes lists the sizes in which thumbnails are stored.
var sizes = [...]blob.PosterSize{blob.Preview, blob.Thumbnail}

// errResting means that requests are backing off after a recent failure.
var errResting = errors.New("S3 bucket temporarily unavailable")

// morePictures is the size of the thumbnail upload queue. The next audit finds any that did not
// fit.
const morePictures = 256

// archive holds the bucket and its state. It is safe for concurrent use, except for the fields that
// RunArchive owns.
type archive struct {
	bucket  Bucket
	folder  string // cache directory for indexes
	log     *slog.Logger
	now     func() time.Time
	metrics *archiveMetrics
	pace    *pace
	wake    chan struct{}
	adds    chan picture  // thumbnails to upload, in all sizes
	reading chan struct{} // semaphore for block downloads
	life    context.Context
	end     context.CancelFunc

	// These belong to RunArchive.
	checked         bool
	audited         time.Time       // zero while another node maintains the bucket
	told            int64           // deletions are done up to this time, in Unix milliseconds
	cleared         map[string]bool // deletions that were already processed at told
	swept           uint64          // the state's index at the last sweep
	last            glance
	trouble         map[string]trouble
	pictures        map[picture]bool
	rejected        map[string]time.Time // when the bucket last failed to store a recording, by session
	uploaded        map[string]outline   // media of recordings that have no manifest yet, by object name
	versionsWarning sync.Once

	mu      sync.Mutex
	backoff [operations]backoff
	opened  *simplelru.LRU[string, *far] // recordings played from the bucket, by session
	blocks  *simplelru.LRU[blockID, *loaded]
}

func newArchive(o Options) *archive {
	// NewLRU fails only if the size is not positive.
	opened, _ := simplelru.NewLRU[string, *far](mostOpened, nil)
	blocks, _ := simplelru.NewLRU[blockID, *loaded](mostBlocks, nil)
	a := &archive{
		bucket: o.Bucket, folder: o.Indexes, log: o.Log, now: time.Now, pace: newPace(o.Config.Rate),
		wake: make(chan struct{}, 1), adds: make(chan picture, morePictures), reading: make(chan struct{}, mostReading),
		cleared: map[string]bool{}, trouble: map[string]trouble{}, pictures: map[picture]bool{},
		rejected: map[string]time.Time{}, uploaded: map[string]outline{},
		opened: opened, blocks: blocks,
	}
	a.life, a.end = context.WithCancel(context.Background())
	return a
}

// errLocal marks a failure of this node's disk, as opposed to the bucket.
var errLocal = errors.New("local replica is unreadable")

// stir wakes RunArchive without blocking.
func (a *archive) stir() {
	if a == nil {
		return
	}
	select {
	case a.wake <- struct{}{}:
	default:
	}
}

// add queues a thumbnail for upload without blocking.
func (a *archive) add(p picture) {
	if a == nil {
		return
	}
	select {
	case a.adds <- p:
		a.stir()
	default:
	}
}

func (a *archive) read(ctx context.Context, name string, limit int64) (data []byte, err error) {
	err = a.do(ctx, opRead, func(ctx context.Context) error {
		data, err = a.bucket.Read(ctx, name, limit)
		return err
	})
	return data, err
}

func (a *archive) put(ctx context.Context, name string, data []byte) error {
	return a.do(ctx, opWrite, func(ctx context.Context) error {
		if err := a.pace.wait(ctx, len(data)); err != nil {
			return err
		}
		return a.bucket.PutBytes(ctx, name, data)
	})
}

func (a *archive) remove(ctx context.Context, prefix string) error {
	return a.do(ctx, opDelete, func(ctx context.Context) error {
		err := a.bucket.Remove(ctx, prefix)
		if errors.Is(err, objects.ErrVersionsKept) {
			a.versionsWarning.Do(func() { a.log.Warn("deleted videos may remain in S3 as old versions", "error", err) })
			return nil
		}
		return err
	})
}

func (a *archive) list(ctx context.Context, prefix string, each func(name string, size int64) error) error {
	return a.do(ctx, opRead, func(ctx context.Context) error { return a.bucket.List(ctx, prefix, each) })
}
