package crawl

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"time"

	"github.com/temoto/robotstxt"

	"shoal/federation/search/index"
	"shoal/federation/search/sepia"
	"shoal/internal/network/fetch"
)

// A pass is one complete crawl of an instance. It reads three lists in order, page by page: videos,
// channels and playlists. A step is a single request. The video list omits each video's tags and
// full description, which are called its details. A video is incomplete until a later step has
// fetched them.

// Agent is the crawler's name in robots.txt, and the start of its User-Agent.
const Agent = "ShoalSearch"

const (
	// requestInterval is the minimum time between requests to an instance. It uses a fifth of
	// PeerTube's default rate limit, which is 50 requests in 10 s.
	requestInterval = time.Second
	maxCrawlDelay   = time.Hour
	requestTimeout  = 30 * time.Second
	maxResponse     = 4 << 20

	pageSize = 100  // PeerTube's maximum
	maxPages = 5000 // pages read from one list

	minBackoff = time.Minute
	maxBackoff = 6 * time.Hour
	// maxFailureAge is how long an instance may fail before its items are deleted.
	maxFailureAge = 7 * 24 * time.Hour
)

// listQueries holds the query string for each kind of list. The newest items must come first,
// because the pagination in readPage depends on that order.
var listQueries = [...]string{
	sepia.Videos:    "sort=-publishedAt&isLocal=true&nsfw=both",
	sepia.Channels:  "sort=-createdAt",
	sepia.Playlists: "sort=-createdAt&playlistType=1",
}

var errDisallowed = errors.New("disallowed by robots.txt")

// remoteError is a failure of an instance, as opposed to a failure of the index.
type remoteError struct{ error }

func (e remoteError) Unwrap() error { return e.error }

// step makes an instance's next request and saves its progress. Between passes, it fetches the
// details of incomplete videos. It returns only errors of the local index. A remote failure causes
// a backoff instead.
func (c *Crawler) step(ctx context.Context, s *site) (err error) {
	var video *sepia.Video
	if !s.Running {
		video, err = c.o.Index.NextIncomplete(ctx, s.ID)
		if err != nil {
			return err
		}
		if video == nil {
			s.clearFailures() // nothing is left to retry
			s.noDetailsToFetch = true
			return nil
		}
	}
	switch {
	case s.robots == nil:
		err = c.readRobots(ctx, s)
	case s.Running:
		err = c.readPage(ctx, s)
	default:
		err = c.readDetails(ctx, s, video)
	}
	if ctx.Err() != nil {
		return ctx.Err()
	}
	if _, ok := errors.AsType[remoteError](err); ok {
		err = c.backOff(ctx, s, err)
	} else {
		s.NotBefore = time.Now().Add(s.delay())
	}
	if err != nil {
		return err
	}
	return c.o.Index.SaveProgress(ctx, s.Instance)
}

// delay returns the time to wait between requests, which robots.txt can increase.
func (s *site) delay() time.Duration {
	if s.robots == nil {
		return requestInterval
	}
	return min(max(s.robots.CrawlDelay, requestInterval), maxCrawlDelay)
}

func (s *site) clearFailures() {
	s.Failures, s.FailingSince, s.Error, s.Throttled = 0, time.Time{}, "", false
}

// backOff records a failure and schedules a retry with exponential backoff. It deletes the items of
// an instance that has failed for maxFailureAge.
func (c *Crawler) backOff(ctx context.Context, s *site, cause error) error {
	now := time.Now()
	if s.Failures == 0 {
		s.FailingSince = now
		c.o.Log.Info("search index cannot crawl an instance", "host", s.Host, "error", cause)
	} else if overdue := now.Sub(s.NotBefore); overdue > maxBackoff && !s.NotBefore.IsZero() {
		// The retry is long overdue, because the node was off or the clock jumped. Nothing was
		// tried in that time, so it must not count towards maxFailureAge.
		s.FailingSince = s.FailingSince.Add(overdue)
	}
	// The wait doubles with each failure. Ten doublings exceed maxBackoff, and more could overflow.
	wait := max(min(minBackoff<<min(s.Failures, 10), maxBackoff), s.delay())
	if status, ok := errors.AsType[*fetch.StatusError](cause); ok {
		wait = max(wait, status.RetryAfter)
	}
	s.Failures++
	s.NotBefore = now.Add(wait)
	s.Error = cause.Error()
	s.Throttled = statusOf(cause) == http.StatusTooManyRequests
	if now.Sub(s.FailingSince) < maxFailureAge {
		return nil
	}
	// Abandon the pass and delete the items. A new pass starts at the next retry.
	s.Running, s.Finished = false, time.Time{}
	return c.o.Index.Clear(ctx, s.ID)
}

// statusOf returns the HTTP status that caused err, or 0.
func statusOf(err error) int {
	if status, ok := errors.AsType[*fetch.StatusError](err); ok {
		return status.Status
	}
	return 0
}

// readRobots follows RFC 9309, section 2.3.1: a missing file allows everything, and an unreachable
// file forbids everything until it can be fetched.
func (c *Crawler) readRobots(ctx context.Context, s *site) error {
	res, err := c.o.Client.Do(ctx, fetch.Request{URL: s.origin + "/robots.txt", Accept: "text/plain", Timeout: requestTimeout})
	// A 4xx status other than 429 means that the file is missing.
	status := statusOf(err)
	isMissing := status/100 == 4 && status != http.StatusTooManyRequests
	if err != nil && !isMissing {
		return remoteError{fmt.Errorf("read robots.txt: %w", err)}
	}
	s.robots = &robotstxt.Group{} // allows everything
	if err == nil {
		s.robots = parseRobots(res.Body)
	}
	return nil
}

// get fetches a path from an instance, or returns errDisallowed if robots.txt forbids it.
func (c *Crawler) get(ctx context.Context, s *site, path string) ([]byte, error) {
	if !s.robots.Test(path) {
		return nil, errDisallowed
	}
	res, err := c.o.Client.Do(ctx, fetch.Request{
		URL: s.origin + path, Accept: "application/json", Limit: maxResponse, Timeout: requestTimeout, NoRedirects: true,
	})
	if err != nil {
		return nil, remoteError{err}
	}
	return res.Body, nil
}

// fetchPage fetches the next page of the current list. It returns an empty page if robots.txt
// forbids the list, or if the instance has no list of channels or playlists.
func (c *Crawler) fetchPage(ctx context.Context, s *site) (page sepia.Page, err error) {
	body, err := c.get(ctx, s, fmt.Sprintf("/api/v1/%s?%s&start=%d&count=%d", s.Kind, listQueries[s.Kind], s.Start, pageSize))
	if s.Kind == sepia.Videos {
		s.Disallowed = errors.Is(err, errDisallowed)
	}
	// An instance need not have lists of channels and playlists. A missing first page of such a
	// list therefore means that the list is empty.
	lacksOptionalList := fetch.IsGone(err) && s.Kind != sepia.Videos && s.Start == 0
	switch {
	case errors.Is(err, errDisallowed), lacksOptionalList:
		return page, nil
	case err != nil:
		return page, err
	case json.Unmarshal(body, &page) != nil || page.Data == nil:
		return page, remoteError{fmt.Errorf("/api/v1/%s did not return a PeerTube list", s.Kind)}
	}
	page.Data = page.Data[:min(len(page.Data), pageSize)]
	return page, nil
}

// readPage stores the next page of a list. After the last page, it deletes the indexed items that
// no page listed.
func (c *Crawler) readPage(ctx context.Context, s *site) error {
	page, err := c.fetchPage(ctx, s)
	if err != nil {
		return err
	}
	if err := c.store(ctx, s, page.Data); err != nil {
		return err
	}
	s.clearFailures()
	if s.advancePage(page) {
		return nil
	}
	return c.finishList(ctx, s)
}

// advancePage moves the position in the current list past a page, and reports whether more pages
// follow.
func (s *site) advancePage(page sepia.Page) (hasMore bool) {
	// The list can change between two requests. If the instance deletes items, later items move up
	// into pages that were already read, and would be missed. The offset is therefore moved back by
	// the amount by which the total has shrunk. New items need no correction: they appear at the
	// top, and only cause some items to be read twice.
	removed := s.Total - page.Total
	s.Total = page.Total
	s.Pages++
	switch {
	case s.Pages >= maxPages:
		return false // treat the list as finished
	case s.Start > 0 && removed > 0: // step back instead of advancing
		s.Start = max(s.Start-removed, 0)
		return true
	case len(page.Data) > 0 && s.Start+len(page.Data) != page.Total: // the page does not end the list
		s.Start += len(page.Data)
		return true
	}
	return false
}

// finishList deletes the current list's items that this pass has not seen, and moves to the next
// list.
func (c *Crawler) finishList(ctx context.Context, s *site) error {
	if err := c.o.Index.Sweep(ctx, s.ID, s.Kind, s.Pass); err != nil {
		return err
	}
	s.Start, s.Pages = 0, 0
	if s.Kind == sepia.Playlists { // the last list of a pass
		s.Running, s.Finished = false, time.Now()
		s.noDetailsToFetch = false // the pass may have added videos whose details must be fetched
	} else {
		s.Kind++
	}
	return nil
}

// store adds a page's items to the index. It skips invalid items. It also skips items from other
// instances, which PeerTube includes in its lists of channels and playlists.
func (c *Crawler) store(ctx context.Context, s *site, items []json.RawMessage) error {
	var entries []index.Entry
	for _, data := range items {
		item, err := sepia.Parse(s.Kind, data)
		if err != nil {
			continue
		}
		if item.Owner().Host != s.Host {
			continue
		}
		e := index.Entry{Item: item}
		if v, ok := item.(*sepia.Video); ok {
			if time.Until(v.PublishedAt) > 24*time.Hour {
				// A future date would keep the video first among the newest.
				continue
			}
			if e.Incomplete, err = c.keepDetails(ctx, s, v); err != nil {
				return err
			}
		}
		entries = append(entries, e)
	}
	return c.o.Index.Put(ctx, s.ID, s.Kind, s.Pass, entries)
}

// keepDetails copies the tags and the full description from the stored video to v, because an
// instance's video list omits them. It reports whether these details are missing or outdated, and
// so must be fetched.
func (c *Crawler) keepDetails(ctx context.Context, s *site, v *sepia.Video) (incomplete bool, err error) {
	stored, incomplete, err := c.o.Index.Video(ctx, s.ID, v.UUID)
	if stored == nil {
		return true, err // the video is new, or could not be read
	}
	v.Tags = stored.Tags
	if !stored.UpdatedAt.Equal(v.UpdatedAt) {
		// The video has changed. Until its details are fetched again, it has its old tags and the
		// list's short description.
		return true, nil
	}
	v.Description = stored.Description
	return incomplete, nil
}

// readDetails adds the tags and the description to a stored video.
func (c *Crawler) readDetails(ctx context.Context, s *site, v *sepia.Video) error {
	body, fetchErr := c.get(ctx, s, "/api/v1/videos/"+v.UUID)
	switch status := statusOf(fetchErr); {
	case fetchErr == nil:
		s.clearFailures()
		item, err := sepia.Parse(sepia.Videos, body)
		if errors.Is(err, sepia.ErrNotPublic) {
			return c.o.Index.Delete(ctx, s.ID, sepia.Videos, v.UUID)
		}
		if details, ok := item.(*sepia.Video); ok {
			v.Tags, v.Description = details.Tags, details.Description
		}
	case errors.Is(fetchErr, errDisallowed):
		// robots.txt forbids fetching details, so stop trying until the next pass has finished.
		s.noDetailsToFetch = true
		return nil
	case fetch.IsGone(fetchErr), status == http.StatusUnauthorized, status == http.StatusForbidden:
		return c.o.Index.Delete(ctx, s.ID, sepia.Videos, v.UUID)
	// Retry a temporary failure later. Status 500 is excluded, because it may concern only this
	// video.
	case fetch.Temporary(fetchErr) && status != http.StatusInternalServerError:
		return fetchErr
	}
	// Store the video as complete, even after a failure that was not handled above. That failure
	// may be peculiar to this video, and retrying it would hold up the instance's other videos.
	if err := c.o.Index.Put(ctx, s.ID, sepia.Videos, s.Pass, []index.Entry{{Item: v}}); err != nil {
		return err
	}
	return fetchErr
}
