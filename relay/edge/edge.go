package edge

import (
	"context"
	"errors"
	"net/url"
	"path"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"shoal/internal/network/fetch"
	"shoal/internal/network/httpd"
)

const (
	// patience is the longest that a viewer waits. After that, the origin instance is the better
	// choice. A player asks for a segment of 2 to 4 s a few seconds before it needs it.
	patience = 8 * time.Second
	// fetchFor is the timeout of a fetch. It is longer than patience, so that a struggling origin
	// does not have to send the same data again for the next viewer.
	fetchFor = 20 * time.Second
	// fresh is the maximum age of a live stream's media playlist. steady is that of other
	// playlists, which change at most with a new encoder.
	fresh, steady = time.Second, 30 * time.Second
	// again is the delay before a failed fetch is retried, so that clients cannot cause unlimited
	// requests to the origin.
	again = time.Second
	// keepFor is how long unused data is cached. No live player lags further behind.
	keepFor = 2 * time.Minute
	// doubt is how long this instance's viewers are sent to the origin after a fetch has failed or
	// a limit was reached.
	doubt = time.Minute

	maxVideos = 100 // videos cached at once; an evicted one is fetched again
	waitVideo = 500 // waiting requests per video
	waitAll   = 1000
)

// Video is a mirrored remote video.
type Video struct {
	// Playlist is the URL of its multivariant playlist. All its files are in the same directory.
	Playlist string
	Live     bool
	// Since distinguishes successive broadcasts with the same ID, which may reuse file names.
	Since int64
}

// Client makes HTTP requests. fetch.Client implements it.
type Client interface {
	Do(ctx context.Context, r fetch.Request) (*fetch.Response, error)
}

// Options configures an Edge.
type Options struct {
	// Video returns the mirrored video with a UUID, if there is one. It is called for every request
	// and should answer from memory.
	Video   func(uuid string) (Video, bool)
	Client  Client
	Metrics prometheus.Registerer
}

// Edge serves mirrored videos of remote instances. It is safe for concurrent use.
type Edge struct {
	o       Options
	metrics *metrics
	ctx     context.Context // of all fetches
	cancel  context.CancelFunc
	tasks   sync.WaitGroup

	mu      sync.Mutex
	closed  bool
	videos  map[string]*video // by UUID
	kept    map[string]int64  // bytes cached or reserved, by origin host
	waiting int
	sweep   *time.Timer
}

// video is the cached state of one video. Its mutable fields are guarded by Edge.mu.
type video struct {
	Video
	at      *url.URL
	files   map[string]*file // the files that its playlists list
	lists   map[string]*list
	look    *task // the current or latest search for unlisted files
	waiting int
	asked   time.Time // when it was last requested or read
	gone    bool      // evicted; nothing more may be cached for it
	failed  time.Time // when a fetch last failed or a limit was reached
}

// task is an operation that several requests can wait for.
type task struct {
	done chan struct{}
	err  error     // valid once done is closed
	at   time.Time // completion time; valid once done is closed
}

func newTask() task { return task{done: make(chan struct{})} }

// over reports whether the task is done.
func (t *task) over() bool {
	select {
	case <-t.done:
		return true
	default:
		return false
	}
}

// end marks the task as done. The caller must hold the cache's mutex.
func (t *task) end(err error) {
	t.err, t.at = err, time.Now()
	close(t.done)
}

// New returns an Edge and registers its metrics.
func New(o Options) (*Edge, error) {
	ctx, cancel := context.WithCancel(context.Background())
	e := &Edge{o: o, ctx: ctx, cancel: cancel, videos: map[string]*video{}, kept: map[string]int64{}}
	var err error
	if e.metrics, err = newMetrics(o.Metrics, e.bytes); err != nil {
		cancel()
		return nil, err
	}
	return e, nil
}

// Close cancels all fetches and waits for them. Waiting requests fail.
func (e *Edge) Close() {
	e.mu.Lock()
	e.closed = true
	if e.sweep != nil {
		e.sweep.Stop()
	}
	e.mu.Unlock()
	e.cancel()
	e.tasks.Wait()
}

// Reasons that a file cannot be served.
var (
	errMissing  = errors.New("video file not found")
	errLate     = errors.New("remote instance timed out")
	errBusy     = errors.New("too many pending requests")
	errGone     = errors.New("video was evicted from the cache")
	errStopping = errors.New("server is shutting down")
)

// Path returns the local path of a video's playlist, for this instance's viewers. It returns "" if
// the video is not mirrored or should be played from its origin for now.
func (e *Edge) Path(uuid string) string {
	now, ok := e.o.Video(uuid)
	if !ok {
		return ""
	}
	at, err := url.Parse(now.Playlist)
	if err != nil || !plain.MatchString(path.Base(at.Path)) {
		return ""
	}
	e.mu.Lock()
	defer e.mu.Unlock()
	if v := e.videos[uuid]; v != nil && !v.failed.IsZero() && time.Since(v.failed) < doubt {
		return ""
	}
	return Prefix + uuid + "/" + path.Base(at.Path)
}

// video returns the cached state of a mirrored video, creating it if necessary.
func (e *Edge) video(uuid string) (*video, error) {
	now, ok := e.o.Video(uuid)
	if !ok {
		return nil, errMissing
	}
	e.mu.Lock()
	defer e.mu.Unlock()
	v := e.videos[uuid]
	if v == nil || v.Video != now {
		at, err := url.Parse(now.Playlist)
		if err != nil || at.Host == "" {
			return nil, errMissing
		}
		at.RawQuery, at.Fragment = "", ""
		if e.drop(uuid); len(e.videos) >= maxVideos && !e.dropIdle() {
			return nil, errBusy
		}
		v = &video{Video: now, at: at, files: map[string]*file{}, lists: map[string]*list{}}
		e.videos[uuid] = v
		e.arm()
	}
	v.asked = time.Now()
	return v, nil
}

// enter reserves a slot for a waiting request. Unless it fails, the caller must call leave.
func (e *Edge) enter(v *video) (leave func(), err error) {
	e.mu.Lock()
	defer e.mu.Unlock()
	if v.waiting >= waitVideo || e.waiting >= waitAll {
		v.failed = time.Now()
		return nil, errBusy
	}
	v.waiting++
	e.waiting++
	return func() {
		e.mu.Lock()
		defer e.mu.Unlock()
		v.waiting--
		e.waiting--
	}, nil
}

// wait waits for done to be closed, and returns an error on timeout, cancellation or shutdown. ctx
// is either a request's context with a deadline, or e.ctx.
func (e *Edge) wait(ctx context.Context, done <-chan struct{}) error {
	select {
	case <-done:
	case <-httpd.Stopping(ctx):
		return errStopping
	case <-e.ctx.Done():
		return errStopping
	case <-ctx.Done():
		if errors.Is(ctx.Err(), context.DeadlineExceeded) {
			return errLate
		}
		return ctx.Err()
	}
	return nil
}

// after returns a channel that is closed after pause.
func after(pause time.Duration) <-chan struct{} {
	done := make(chan struct{})
	time.AfterFunc(pause, func() { close(done) })
	return done
}

// start runs do on a new goroutine. It does nothing once the Edge is closed, when no request waits
// any longer. The caller must hold e.mu.
func (e *Edge) start(do func()) {
	if !e.closed {
		e.tasks.Go(do)
	}
}

// ask fetches a file from the video's directory on the origin.
func (e *Edge) ask(v *video, r fetch.Request, name string) (*fetch.Response, error) {
	r.URL, r.Timeout, r.Straight = v.at.JoinPath("..", name).String(), fetchFor, true
	got, err := fetchResuming(e.ctx, e.o.Client, r)
	if err == nil {
		e.metrics.fetched.Add(float64(len(got.Body)))
		return got, nil
	}
	e.metrics.failures.Inc()
	if !fetch.Gone(err) && e.ctx.Err() == nil {
		e.mu.Lock()
		defer e.mu.Unlock()
		v.failed = time.Now()
	}
	return nil, err
}
