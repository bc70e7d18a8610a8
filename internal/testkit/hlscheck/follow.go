package hlscheck

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"sync"
	"time"

	"shoal/internal/sys/retry"
)

// Options configures Follow.
type Options struct {
	// Client sends the requests; nil means a new one. Its transport must have DisableCompression
	// set.
	Client *http.Client
	// Duration is how long to follow, unless the stream ends first; 0 means a minute.
	Duration time.Duration
	// Closing Stop ends the validation early. Unlike cancellation, it lets the final checks run.
	Stop <-chan struct{}
	// Tolerance is how late a response may be; 0 means 50 ms. Raise it on a busy machine.
	Tolerance time.Duration
	// AllowStalls allows the encoder to stall, so that parts may be late and blocking requests may
	// time out.
	AllowStalls bool
	// AllowTrackChanges allows the stream's tracks, and so its multivariant playlist, to change.
	AllowTrackChanges bool
}

// Follow plays a stream from its low-latency multivariant playlist, and from classic.m3u8 next to
// it, and reports the violations that it finds. If it cannot continue, it returns an error with the
// partial report. All of its goroutines have ended when it returns.
func Follow(ctx context.Context, master string, opts Options) (*Report, error) {
	if opts.Duration == 0 {
		opts.Duration = time.Minute
	}
	if opts.Tolerance == 0 {
		opts.Tolerance = 50 * time.Millisecond
	}
	if opts.Client == nil {
		tr := &http.Transport{DisableCompression: true, MaxIdleConnsPerHost: 16}
		defer tr.CloseIdleConnections()
		opts.Client = &http.Client{Transport: tr, Timeout: 30 * time.Second}
	}
	rec := newRecorder()
	sess := &session{
		opts: &opts, rec: rec, masterURL: master,
		client: &client{http: opts.Client, rec: rec, tolerance: opts.Tolerance, checksums: map[string][32]byte{}},
	}
	err := sess.run(ctx)
	r := &Report{Renditions: map[string]*Stats{}}
	for _, f := range sess.followers {
		r.Renditions[f.file] = &f.stats
		r.Ended = r.Ended || f.latest != nil && f.latest.ended
	}
	r.Violations, r.Counts = rec.violations()
	return r, err
}

// session holds the state of one call to Follow.
type session struct {
	opts      *Options
	rec       *recorder
	client    *client
	masterURL string

	variants  []variant
	followers []*follower
	classics  []*classicFollower
}

// run follows each variant's low-latency playlist on its own goroutine. Meanwhile it follows the
// classic playlists, and sends invalid requests. When all have finished, it compares the renditions.
func (sess *session) run(ctx context.Context) error {
	var err error
	if sess.variants, err = sess.loadMaster(ctx, sess.masterURL); err != nil {
		return err
	}
	if err := sess.addFollowers(); err != nil {
		return err
	}
	deadline := time.Now().Add(sess.opts.Duration)
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	var followers sync.WaitGroup
	errs := make([]error, len(sess.followers)+2) // the last two are for followClassic and probe
	for i, f := range sess.followers {
		followers.Go(func() {
			if i > 0 {
				sess.awaitPlaylist(ctx, f)
			}
			errs[i] = f.run(ctx, deadline)
			if errs[i] != nil {
				cancel() // stop the other followers
			}
		})
	}
	done := make(chan struct{})
	var auxiliary sync.WaitGroup
	auxiliary.Go(func() { errs[len(errs)-2] = sess.followClassic(ctx, done) })
	auxiliary.Go(func() { errs[len(errs)-1] = sess.probe(ctx) })
	followers.Wait()
	close(done)
	auxiliary.Wait()
	for i, err := range errs {
		if errors.Is(err, context.Canceled) {
			errs[i] = nil // caused by another error or by the caller
		}
	}
	if err := errors.Join(errs...); err != nil {
		return err
	}
	if err := ctx.Err(); err != nil {
		return err
	}
	sess.crossChecks(ctx)
	return nil
}

// addFollowers creates a follower for each variant, in the same order.
func (sess *session) addFollowers() error {
	for _, v := range sess.variants {
		u, err := resolve(sess.masterURL, v.uri)
		if err != nil {
			return fmt.Errorf("variant %q: %w", v.uri, err)
		}
		f := newFollower(sess.rec, sess.opts, sess.client, u)
		for _, o := range sess.variants {
			if o.uri != v.uri {
				f.otherURIs = append(f.otherURIs, o.uri)
			}
		}
		sess.followers = append(sess.followers, f)
	}
	return nil
}

// awaitPlaylist waits up to a target duration for a secondary rendition's playlist to appear.
func (sess *session) awaitPlaylist(ctx context.Context, f *follower) {
	until := time.Now().Add(targetDuration)
	for time.Now().Before(until) {
		const useGzip = false
		res, err := sess.client.get(ctx, f.url, useGzip)
		if err != nil {
			return
		}
		if res.status != http.StatusNotFound {
			return
		}
		if retry.Sleep(ctx, 50*time.Millisecond) != nil {
			return
		}
	}
}

// loadMaster fetches and parses a multivariant playlist.
func (sess *session) loadMaster(ctx context.Context, u string) ([]variant, error) {
	const useGzip = true
	res, err := sess.client.get(ctx, u, useGzip)
	if err != nil {
		return nil, err
	}
	if res.status != http.StatusOK {
		return nil, fmt.Errorf("%s returned status %d: %s", fileName(u), res.status, res.body)
	}
	const blocking, ended = false, false
	sess.client.checkPlaylistHeaders(res, blocking, ended, useGzip)
	all, err := parseMaster(string(res.body))
	if err != nil {
		sess.rec.recordViolation(ruleMaster, fileName(u), "%v", err)
		return nil, fmt.Errorf("%s does not parse: %w", fileName(u), err)
	}
	return all, nil
}

// siblingURL returns the URL of a file in the multivariant playlist's directory.
func (sess *session) siblingURL(file string) string {
	return sess.masterURL[:strings.LastIndexByte(sess.masterURL, '/')+1] + file
}
