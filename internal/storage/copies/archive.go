package copies

import (
	"context"
	"errors"
	"io"
	"io/fs"
	"log/slog"
	"path"
	"strconv"
	"sync"
	"time"

	"github.com/hashicorp/golang-lru/v2/simplelru"

	"shoal/internal/storage/blob"
)

// Archive is the name under which the bucket stands among the holders of copies. No node has it.
const Archive = "s3"

// Bucket is a place for recordings that is no node. objects.Bucket is one. Errors about what is not there wrap fs.ErrNotExist.
type Bucket interface {
	Check(ctx context.Context) error
	// Put resumes what an earlier one of the same bytes has left.
	Put(ctx context.Context, name string, from io.ReaderAt, size int64, pace func(ctx context.Context, n int) error) error
	PutBytes(ctx context.Context, name string, data []byte) error
	Get(ctx context.Context, name string, offset, size int64) ([]byte, error)
	Read(ctx context.Context, name string, limit int64) ([]byte, error)
	List(ctx context.Context, prefix string, each func(name string, size int64) error) error
	Remove(ctx context.Context, prefix string) error
}

// Names in the bucket are those of the data folder:
//
//	recordings/<session>/<run>.mp4 and <run>.idx    see internal/storage/recording
//	recordings/<session>/manifest.json              see manifest; put last
//	posters/<video>/<version>-preview.jpg           and -thumbnail.jpg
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

// sizes are those in which pictures are kept.
var sizes = [...]blob.PosterSize{blob.Preview, blob.Thumbnail}

// errResting says that the bucket failed a moment ago.
var errResting = errors.New("S3 bucket temporarily unavailable")

// morePictures bounds the pictures that wait to be put. One too many is found by the next audit.
const morePictures = 256

// archive is the bucket, and how it stands. Safe for concurrent use, but for what is RunArchive's.
type archive struct {
	bucket  Bucket
	folder  string // of indexes
	log     *slog.Logger
	now     func() time.Time
	metrics *archiveMetrics
	pace    *pace
	wake    chan struct{}
	adds    chan picture  // whose sizes are to be put
	reading chan struct{} // one for each block that may be fetched at once
	life    context.Context
	end     context.CancelFunc

	// of RunArchive's goroutine
	checked  bool
	audited  time.Time       // zero while another node looks after the bucket
	told     int64           // up to when deletions are done, Unix milliseconds
	cleared  map[string]bool // what was deleted at told
	swept    uint64          // the state's index at the last sweep
	last     glance
	trouble  map[string]trouble
	pictures map[picture]bool

	mu      sync.Mutex
	pause   time.Duration
	until   time.Time
	failing bool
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
		opened: opened, blocks: blocks,
	}
	a.life, a.end = context.WithCancel(context.Background())
	return a
}

// do asks the bucket for something, unless it rests. What is not there is an answer.
func (a *archive) do(ctx context.Context, f func(context.Context) error) error {
	a.mu.Lock()
	resting := a.now().Before(a.until)
	a.mu.Unlock()
	if resting {
		return errResting
	}
	err := f(ctx)
	if ctx.Err() != nil && !errors.Is(ctx.Err(), context.DeadlineExceeded) || errors.Is(err, ErrGone) || errors.Is(err, errLocal) {
		return err // it says nothing of the bucket
	}
	a.result(err)
	return err
}

// errLocal marks what went wrong on this node's disk.
var errLocal = errors.New("local replica is unreadable")

// result notes how the bucket does: it is told of once, when it begins to fail and when it works again.
func (a *archive) result(err error) {
	ok := err == nil || errors.Is(err, fs.ErrNotExist)
	a.mu.Lock()
	before := a.failing
	a.failing = !ok
	if ok {
		a.pause, a.until = 0, time.Time{}
	} else {
		a.pause = min(max(2*a.pause, firstPause), lastPause)
		a.until = a.now().Add(a.pause)
	}
	a.mu.Unlock()
	if ok {
		a.metrics.working.Set(1)
		if before {
			a.log.Info("S3 bucket is available again")
		}
		return
	}
	a.metrics.working.Set(0)
	a.metrics.failed.Inc()
	if !before {
		a.log.Error("S3 bucket unavailable; keeping recordings on disk and retrying", "error", err)
	}
}

func (a *archive) resting() bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.now().Before(a.until)
}

// stir has RunArchive look soon. It does not block.
func (a *archive) stir() {
	if a == nil {
		return
	}
	select {
	case a.wake <- struct{}{}:
	default:
	}
}

// add has a picture put soon. It does not block.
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
	err = a.do(ctx, func(ctx context.Context) error {
		data, err = a.bucket.Read(ctx, name, limit)
		return err
	})
	return data, err
}

func (a *archive) put(ctx context.Context, name string, data []byte) error {
	return a.do(ctx, func(ctx context.Context) error {
		if err := a.pace.wait(ctx, len(data)); err != nil {
			return err
		}
		return a.bucket.PutBytes(ctx, name, data)
	})
}

func (a *archive) remove(ctx context.Context, prefix string) error {
	return a.do(ctx, func(ctx context.Context) error { return a.bucket.Remove(ctx, prefix) })
}

func (a *archive) list(ctx context.Context, prefix string, each func(name string, size int64) error) error {
	return a.do(ctx, func(ctx context.Context) error { return a.bucket.List(ctx, prefix, each) })
}
