package replica

import (
	"context"
	"errors"
	"io"
	"log/slog"
	"path"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/golang-lru/v2/simplelru"

	"shoal/internal/storage/blob"
	"shoal/internal/storage/objects"
)

// ArchiveNodeID identifies the S3 bucket wherever a node ID is expected, such as in Replica.Node.
// No node has this ID. In this package, "archive" always means the bucket.
const ArchiveNodeID = "s3"

// Bucket is an object store for recordings, such as objects.Bucket. Errors for missing objects must
// wrap fs.ErrNotExist.
type Bucket interface {
	// Check verifies that the bucket is reachable with the configured credentials.
	Check(ctx context.Context) error
	// Put uploads an object. It resumes an interrupted upload of the same bytes.
	Put(ctx context.Context, name string, from io.ReaderAt, size int64, throttle func(ctx context.Context, n int) error) error
	// PutBytes uploads a small object.
	PutBytes(ctx context.Context, name string, data []byte) error
	// Get reads a byte range of an object.
	Get(ctx context.Context, name string, offset, size int64) ([]byte, error)
	// Read reads a whole object of at most limit bytes.
	Read(ctx context.Context, name string, limit int64) ([]byte, error)
	// List calls the function for every object whose name starts with prefix.
	List(ctx context.Context, prefix string, each func(name string, size int64) error) error
	// ListHidden is like List for the deleted objects that a versioned bucket still keeps.
	ListHidden(ctx context.Context, prefix string, each func(name string)) error
	// Remove deletes all objects whose names start with prefix.
	Remove(ctx context.Context, prefix string) error
}

// Object names mirror the data directory:
//
//	recordings/<session>/<run>.mp4 and <run>.idx    see internal/storage/recording
//	recordings/<session>/manifest.json              see manifest; uploaded last
//	posters/<video>/<version>-preview.jpg and -thumbnail.jpg
//	samples/<session>/<rendition>.samples           see samplesObject; optional
const (
	recordingsPrefix = "recordings/"
	postersPrefix    = "posters/"
	samplesPrefix    = "samples/"
	manifestName     = "manifest.json"
)

func recordingPrefix(session string) string  { return recordingsPrefix + session + "/" }
func mediaObject(session, run string) string { return recordingPrefix(session) + run + ".mp4" }
func indexObject(session, run string) string { return recordingPrefix(session) + run + ".idx" }
func (t thumbnail) name() string {
	return path.Join(postersPrefix, t.video, strconv.FormatInt(t.version, 10)+"-"+string(t.size)+".jpg")
}

// thumbnailSizes lists the sizes in which thumbnails are stored.
var thumbnailSizes = [...]blob.PosterSize{blob.Preview, blob.Thumbnail}

// errBackingOff means that requests are backing off after a recent failure.
var errBackingOff = errors.New("S3 bucket temporarily unavailable")

// thumbnailQueueSize is the size of the thumbnail upload queue. The next audit (see Manager.audit)
// finds the thumbnails that did not fit into the queue.
const thumbnailQueueSize = 256

// archive holds the S3 bucket and this node's state for uploading to it and reading from it. It is
// safe for concurrent use, except for the fields that RunArchive owns.
type archive struct {
	bucket         Bucket
	languages      DeletedLanguages
	indexDir       string // cache directory for indexes
	log            *slog.Logger
	now            func() time.Time
	metrics        *archiveMetrics
	limiter        *rateLimiter
	wake           chan struct{}
	thumbnailQueue chan thumbnail // thumbnails to upload, in all sizes
	readSlots      chan struct{}  // semaphore for block downloads
	ctx            context.Context
	cancel         context.CancelFunc

	bucketChecked atomic.Bool // Bucket.Check need not be called again

	// Only RunArchive's goroutine uses these fields.
	lastAudit    time.Time // zero while another node handles audits and deletions
	unregistered []string  // recordings from the last audit that wait for recovery
	deletedUpTo  int64     // deletions are done up to this time, in Unix milliseconds
	// deletedAtCursor holds the UUIDs whose objects have already been deleted. The next query for
	// deletions includes the time deletedUpTo itself, and so may return them again.
	deletedAtCursor   map[string]bool
	deletionsIndex    uint64 // the Raft index when deletions were last applied
	lastPass          passInputs
	retries           map[string]retryState
	pendingThumbnails map[thumbnail]bool
	// rejectedAt holds, by session, when the bucket last failed to store a recording.
	rejectedAt      map[string]time.Time
	uploaded        map[string]runOutline     // runs uploaded before their manifest, by object name
	erasedAtAudit   map[languageKey]time.Time // lastAudit as of each language's removal
	versionsWarning sync.Once

	mu          sync.Mutex
	backoff     [numOperations]backoff
	hasAnswered bool // a request has succeeded
	// opened holds the recordings played from the bucket, by session.
	opened simplelru.LRUCache[string, *bucketRecording]
	blocks simplelru.LRUCache[blockID, *cachedBlock]
	// collectedSamples holds the sample caches in indexDir that wait for their upload.
	collectedSamples map[sampleCacheID]bool
}

func newArchive(o Options) *archive {
	// NewLRU fails only if the size is not positive.
	opened, _ := simplelru.NewLRU[string, *bucketRecording](maxOpenRecordings, nil)
	blocks, _ := simplelru.NewLRU[blockID, *cachedBlock](maxBlocks, nil)
	a := &archive{
		bucket:            o.Bucket,
		languages:         o.Languages,
		erasedAtAudit:     map[languageKey]time.Time{},
		indexDir:          o.IndexCacheDir,
		log:               o.Log,
		now:               time.Now,
		limiter:           newRateLimiter(o.Config.Rate),
		wake:              make(chan struct{}, 1),
		thumbnailQueue:    make(chan thumbnail, thumbnailQueueSize),
		readSlots:         make(chan struct{}, maxBlockReads),
		deletedAtCursor:   map[string]bool{},
		retries:           map[string]retryState{},
		pendingThumbnails: map[thumbnail]bool{},
		rejectedAt:        map[string]time.Time{},
		uploaded:          map[string]runOutline{},
		collectedSamples:  map[sampleCacheID]bool{},
		opened:            opened,
		blocks:            blocks,
	}
	a.ctx, a.cancel = context.WithCancel(context.Background())
	return a
}

// errLocal marks a failure of this node's disk, as opposed to the bucket.
var errLocal = errors.New("local replica is unreadable")

// wakeUp wakes RunArchive without blocking. The archive is nil if no bucket is configured.
func (a *archive) wakeUp() {
	if a == nil {
		return
	}
	select {
	case a.wake <- struct{}{}:
	default:
	}
}

// queueThumbnail queues a thumbnail for upload without blocking. It does nothing if no bucket is
// configured or the queue is full.
func (a *archive) queueThumbnail(thumb thumbnail) {
	if a == nil {
		return
	}
	select {
	case a.thumbnailQueue <- thumb:
		a.wakeUp()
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
		if err := a.limiter.wait(ctx, len(data)); err != nil {
			return err
		}
		return a.bucket.PutBytes(ctx, name, data)
	})
}

// remove deletes the objects whose names start with prefix. If the bucket keeps their old versions,
// that counts as success, and is logged only once.
func (a *archive) remove(ctx context.Context, prefix string) error {
	return a.do(ctx, opDelete, func(ctx context.Context) error {
		err := a.bucket.Remove(ctx, prefix)
		if errors.Is(err, objects.ErrVersionsKept) {
			a.versionsWarning.Do(func() { a.log.Warn("deleted videos may remain in S3 as old versions; retrying daily", "error", err) })
			return nil
		}
		return err
	})
}

func (a *archive) list(ctx context.Context, prefix string, visit func(name string, size int64) error) error {
	return a.do(ctx, opRead, func(ctx context.Context) error { return a.bucket.List(ctx, prefix, visit) })
}
