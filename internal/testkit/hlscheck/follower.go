package hlscheck

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"sync"
	"time"

	"shoal/internal/media"
	"shoal/internal/sys/retry"
)

// follower follows one rendition. One goroutine reloads the playlist, and another fetches and
// checks the listed files.
type follower struct {
	checker
	opts      *Options
	client    *client
	url       string   // URL of the playlist
	otherURIs []string // playlist URIs of the other renditions

	// Owned by the reloading goroutine until following ends.
	latest       *playlist // latest version, with deltas merged
	requestCount int       // used to alternate delta updates and gzip
	stats        Stats
	delays       []time.Duration // how long each blocking reload took
	seen         []partSighting
	parts        map[uint64]int // part counts of the complete segments that were listed with parts
	reported     []receivedReport

	fetcher fetcher // owned by the fetching goroutine until following ends
}

// partSighting records when a part was first seen in the playlist.
type partSighting struct {
	segment uint64
	part    int
	at      time.Time
}

// receivedReport is a rendition report, and when it was read.
type receivedReport struct {
	report
	at         time.Time
	partTarget time.Duration // part target of the playlist that contained it
}

// playlistVersion is a playlist version, as passed to the fetching goroutine.
type playlistVersion struct {
	p    *playlist
	hint *hintRequest // preload hint that this version confirms or refutes
	at   time.Time
}

// hintRequest is a request for the part that EXT-X-PRELOAD-HINT announces before it exists.
type hintRequest struct {
	uri  string
	done chan struct{}
	res  *response
	err  error
}

func newFollower(rec *recorder, opts *Options, c *client, url string) *follower {
	file := fileName(url)
	f := &follower{
		checker: checker{rec: rec, file: file, rendition: media.RenditionID(file[:max(0, len(file)-len(".m3u8"))])},
		opts:    opts, client: c, url: url, parts: map[uint64]int{},
	}
	f.fetcher = fetcher{
		checker:     &f.checker,
		client:      c,
		base:        url,
		allowStalls: opts.AllowStalls,
		inits:       map[string]*initSegment{},
		nextDTS:     map[uint32]uint64{},
	}
	return f
}

// errDone signals the normal end of following.
var errDone = errors.New("the stream ended or the time limit was reached")

// run follows until the deadline or the end of the stream. It returns an error if it cannot
// continue.
func (f *follower) run(ctx context.Context, deadline time.Time) error {
	// The buffer holds about a minute of parts, so that fetching does not delay reloading.
	versions := make(chan playlistVersion, 256)
	var fetching sync.WaitGroup
	fetching.Go(func() {
		for v := range versions {
			f.fetcher.fetchNew(ctx, v)
		}
	})
	var hinting sync.WaitGroup
	err := f.reload(ctx, deadline, versions, &hinting)
	close(versions)
	hinting.Wait()
	fetching.Wait()
	f.stats.add(&f.fetcher.stats)
	f.stats.Delay = delayOf(f.delays)
	if errors.Is(err, errDone) {
		err = nil
	}
	return err
}

// reload reloads the playlist part by part, and sends each version to the fetching goroutine. It
// also requests the preload hints, on goroutines that it adds to the given WaitGroup.
func (f *follower) reload(ctx context.Context, deadline time.Time, versions chan<- playlistVersion, hinting *sync.WaitGroup) error {
	const query, blocking = "", false // for the first request
	p, res, err := f.load(ctx, query, blocking)
	if err != nil {
		return err
	}
	if p == nil {
		return fmt.Errorf("%s returned status %d", f.file, res.status)
	}
	var pending *hintRequest
	for {
		f.accept(p, res)
		v := playlistVersion{p: p, at: res.answered}
		if pending != nil && (pending.uri != p.hint || p.ended) {
			v.hint, pending = pending, nil // the hint's outcome is now known
		}
		versions <- v
		if p.ended {
			f.checkEnded(ctx)
			return errDone
		}
		if f.expired(deadline) {
			return nil
		}
		if p.hint != "" && pending == nil {
			pending = f.requestHint(ctx, p.hint, hinting)
		}
		if p, res, err = f.awaitNext(ctx, deadline); err != nil {
			return err
		}
	}
}

// expired reports whether the deadline has passed or Options.Stop is closed.
func (f *follower) expired(deadline time.Time) bool {
	select {
	case <-f.opts.Stop:
		return true
	default:
		return !time.Now().Before(deadline)
	}
}

// requestHint starts a request for a preload hint's part.
func (f *follower) requestHint(ctx context.Context, uri string, hinting *sync.WaitGroup) *hintRequest {
	h := &hintRequest{uri: uri, done: make(chan struct{})}
	hinting.Go(func() {
		defer close(h.done)
		u, err := resolve(f.url, uri)
		if err != nil {
			h.err = err
			return
		}
		const useGzip = false
		h.res, h.err = f.client.get(ctx, u, useGzip)
	})
	return h
}

// awaitNext repeats a blocking reload for the next part until it gets a playlist.
func (f *follower) awaitNext(ctx context.Context, deadline time.Time) (*playlist, *response, error) {
	for {
		if err := ctx.Err(); err != nil {
			return nil, nil, err
		}
		segment, part := f.latest.next()
		f.requestCount++
		query := fmt.Sprintf("?_HLS_msn=%d&_HLS_part=%d", segment, part)
		skip := f.requestCount%2 == 0 // every other request asks for a delta update
		if skip {
			query += "&_HLS_skip=YES"
		}
		const blocking = true
		p, res, err := f.load(ctx, query, blocking)
		if err != nil {
			return nil, nil, err
		}
		switch {
		case res.status == http.StatusServiceUnavailable:
			f.checkTimeout(res)
			if f.expired(deadline) {
				return nil, nil, errDone
			}
			f.backOff(ctx)
			continue
		case p == nil:
			return nil, nil, fmt.Errorf("%s returned status %d: %s", f.file+query, res.status, res.body)
		case !p.hasReached(segment, part) && !p.ended:
			f.recordViolation(ruleBlocking, query, "the response does not list the requested segment or part")
			f.backOff(ctx)
		}
		if !p.ended {
			f.checkDelay(query, res.elapsed(), p.partTarget)
		}
		if skip {
			f.checkDelta(ctx, query[:len(query)-len("&_HLS_skip=YES")], p)
		}
		return p, res, nil
	}
}

// checkDelay records how long a blocking reload took. It should not take longer than one part.
func (f *follower) checkDelay(query string, took, partTarget time.Duration) {
	f.delays = append(f.delays, took)
	if took > partTarget+f.opts.Tolerance && !f.opts.AllowStalls {
		f.recordViolation(ruleLate, query, "the response took %v; the part target is %v", took, partTarget)
	}
}

// backOff pauses briefly, to avoid a busy loop if the server responds at once with nothing new.
func (f *follower) backOff(ctx context.Context) {
	_ = retry.Sleep(ctx, 50*time.Millisecond)
}

// checkTimeout checks a blocking reload that timed out with status 503.
func (f *follower) checkTimeout(res *response) {
	f.stats.Timeouts++
	// A busy machine cannot make an answer early, so a large tolerance applies only to lateness.
	earliest := 3*targetDuration - min(f.opts.Tolerance, time.Second)
	if took := res.elapsed(); took < earliest || took > 3*targetDuration+f.opts.Tolerance {
		f.recordViolation(ruleBlocking, "", "timed out after %v, want three target durations", took)
	}
	if !f.opts.AllowStalls {
		f.recordViolation(rulePaused, "", "after segment %d", f.latest.last().number)
	}
}

// load fetches the playlist and merges any delta update. The playlist is nil unless the status is
// 200.
func (f *follower) load(ctx context.Context, query string, blocking bool) (*playlist, *response, error) {
	useGzip := f.requestCount%3 != 0 // test both encodings
	res, err := f.client.get(ctx, f.url+query, useGzip)
	if err != nil {
		return nil, res, err
	}
	if res.status != http.StatusOK {
		return nil, res, nil
	}
	p, err := parsePlaylist(string(res.body))
	if err != nil {
		f.recordViolation(ruleParse, query, "%v", err)
		return nil, res, fmt.Errorf("%s does not parse: %w", f.file+query, err)
	}
	f.client.checkPlaylistHeaders(res, blocking, p.ended, useGzip)
	if p.skipped == 0 {
		return p, res, nil
	}
	whole, err := f.mergeDelta(p)
	if err != nil {
		f.recordViolation(ruleDelta, query, "%v", err)
		return nil, res, fmt.Errorf("%s cannot be merged: %w", f.file+query, err)
	}
	return whole, res, nil
}

// mergeDelta checks which segments a delta update skips, and merges it.
func (f *follower) mergeDelta(p *playlist) (*playlist, error) {
	f.stats.Deltas++
	if p.ended {
		f.recordViolation(ruleDelta, "", "a playlist that has ended skips segments")
	}
	var remaining time.Duration
	for i := range p.segments {
		if p.segments[i].complete() {
			remaining += p.segments[i].duration
		}
	}
	if remaining <= skipUntil {
		f.recordViolation(ruleDelta, "", "segments are skipped that are only %v from the end of the last complete one", remaining)
	}
	return merge(f.latest, p)
}

// checkDelta compares a merged delta update with the full playlist, if that is still the same
// version.
func (f *follower) checkDelta(ctx context.Context, query string, p *playlist) {
	const useGzip = true
	res, err := f.client.get(ctx, f.url+query, useGzip)
	if err != nil {
		f.recordViolation(ruleDelta, query, "cannot fetch the full playlist: %v", err)
		return
	}
	if res.status != http.StatusOK {
		f.recordViolation(ruleDelta, query, "cannot fetch the full playlist: status %d", res.status)
		return
	}
	whole, err := parsePlaylist(string(res.body))
	if err != nil {
		f.recordViolation(ruleParse, query, "%v", err)
		return
	}
	deltaSegment, deltaPart := p.position()
	fullSegment, fullPart := whole.position()
	samePosition := deltaSegment == fullSegment && deltaPart == fullPart
	if !samePosition || p.last().complete() != whole.last().complete() || p.ended != whole.ended {
		return
	}
	f.stats.DeltasCompared++
	if !p.equal(whole) {
		f.recordViolation(ruleDelta, query, "the merged delta differs from the full playlist")
	}
}

// accept checks and records a new version.
func (f *follower) accept(p *playlist, res *response) {
	f.checkPlaylist(p)
	if f.latest != nil {
		f.checkUpdate(f.latest, p)
	}
	f.latest = p
	f.stats.Playlists++
	for i := range p.segments {
		s := &p.segments[i]
		if s.complete() && len(s.parts) > 0 {
			f.parts[s.number] = len(s.parts)
		}
		for n := range s.parts {
			if f.isNewPart(s.number, n) {
				f.seen = append(f.seen, partSighting{s.number, n, res.answered})
			}
		}
	}
	for _, r := range p.reports {
		f.reported = append(f.reported, receivedReport{r, res.answered, p.partTarget})
	}
	f.checkReportList(p)
}

// isNewPart reports whether a part comes after all that were seen.
func (f *follower) isNewPart(segment uint64, part int) bool {
	if len(f.seen) == 0 {
		return true
	}
	last := f.seen[len(f.seen)-1]
	return last.segment < segment || last.segment == segment && last.part < part
}

// checkReportList checks that there is one rendition report for each other rendition.
func (f *follower) checkReportList(p *playlist) {
	if p.ended {
		return
	}
	count := map[string]int{}
	for _, r := range p.reports {
		count[r.uri]++
		if r.uri == f.file || !slices.Contains(f.otherURIs, r.uri) {
			f.recordViolation(ruleReport, r.uri, "the URI is not another rendition of the stream")
		}
	}
	// At the start of a stream, the other rendition may have nothing to report yet.
	mustReport := len(p.segments) > 2 && !f.opts.AllowTrackChanges
	for _, o := range f.otherURIs {
		if n := count[o]; n > 1 || n == 0 && mustReport {
			f.recordViolation(ruleReport, o, "%d reports at segment %d", n, p.last().number)
		}
	}
}

// checkEnded checks the responses for a stream that has ended.
func (f *follower) checkEnded(ctx context.Context) {
	segment, _ := f.latest.next()
	for _, query := range []string{"", "?_HLS_skip=YES", "?_HLS_msn=" + strconv.FormatUint(segment, 10) + "&_HLS_part=0"} {
		blocking := query != "" && query != "?_HLS_skip=YES"
		p, res, err := f.load(ctx, query, blocking)
		switch {
		case err != nil:
			f.recordViolation(ruleEnd, query, "%v", err)
		case p == nil:
			f.recordViolation(ruleEnd, query, "status %d", res.status)
		case !p.ended:
			f.recordViolation(ruleEnd, query, "no EXT-X-ENDLIST after the stream ended")
		case res.elapsed() > f.opts.Tolerance:
			f.recordViolation(ruleEnd, query, "the response took %v", res.elapsed())
		}
	}
}
