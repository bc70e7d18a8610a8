package hlscheck

import (
	"context"
	"fmt"
	"net/http"
	"strings"
)

// probe sends invalid requests, and valid requests that must be answered without blocking.
func (sess *session) probe(ctx context.Context) error {
	u, err := resolve(sess.masterURL, sess.variants[0].uri)
	if err != nil {
		return err
	}
	const useGzip = false
	res, err := sess.client.get(ctx, u, useGzip)
	if err != nil {
		return err
	}
	p, err := parsePlaylist(string(res.body))
	if err != nil {
		return nil // the follower reports parse errors
	}
	if p.ended {
		return nil // an ended playlist ignores the _HLS_ parameters that are tested below
	}
	futureSegment := p.last().number + 50
	epoch := p.last().epoch().String()
	part := func(n uint64, part int) string {
		return sess.siblingURL(fmt.Sprintf("main-%s-%d.%d.mp4", epoch, n, part))
	}
	// Segment futureSegment, part 999 and epoch 999999 are all far beyond those that exist.
	for _, t := range []struct {
		method, url string
		status      int
	}{
		{"GET", u + "?_HLS_part=1", 400},
		{"GET", u + fmt.Sprintf("?_HLS_msn=%d", futureSegment), 400},
		{"GET", u + "?_HLS_msn=-1", 400},
		{"GET", u + "?_HLS_msn=nothing", 400},
		{"GET", u + fmt.Sprintf("?_HLS_msn=%d&_HLS_part=x", p.last().number), 400},
		{"GET", sess.siblingURL("nothing.m3u8"), 404},
		{"GET", sess.siblingURL("main-nothing.mp4"), 404},
		{"GET", part(futureSegment, 0), 404},
		{"GET", part(p.last().number, 999), 404},
		{"GET", sess.siblingURL(fmt.Sprintf("main-999999-%d.0.mp4", p.last().number)), 404},
		{"POST", u, 405},
		{"HEAD", u, 200},
		{"OPTIONS", u, 204},
	} {
		res, err := sess.client.do(ctx, t.method, t.url, useGzip)
		if err != nil {
			return err
		}
		where := t.method + " " + fileName(t.url)
		if res.status != t.status {
			sess.rec.recordViolation(ruleErrors, where, "status %d, not %d", res.status, t.status)
		}
		if res.elapsed() > sess.opts.Tolerance {
			sess.rec.recordViolation(ruleErrors, where, "the response took %v", res.elapsed())
		}
		sess.checkMethodResponse(t.method, where, res)
	}
	return sess.probeRollOver(ctx, u, p)
}

// checkMethodResponse checks the headers of a response to a method other than GET.
func (sess *session) checkMethodResponse(method, where string, res *response) {
	switch method {
	case "POST":
		if res.header.Get("Allow") == "" {
			sess.rec.recordViolation(ruleErrors, where, "no Allow header")
		}
	case "HEAD":
		if len(res.body) > 0 || res.header.Get("Content-Length") == "" {
			sess.rec.recordViolation(ruleErrors, where, "the HEAD response has a body or lacks Content-Length")
		}
	case "OPTIONS":
		allowsAnyOrigin := res.header.Get("Access-Control-Allow-Origin") == "*"
		allowsRange := strings.Contains(res.header.Get("Access-Control-Allow-Headers"), "Range")
		if !allowsAnyOrigin || !allowsRange {
			sess.rec.recordViolation(ruleErrors, where, "CORS does not allow range requests")
		}
	}
}

// probeRollOver checks that a blocking request for a part beyond the end of a complete segment is
// treated as a request for part 0 of the next segment.
func (sess *session) probeRollOver(ctx context.Context, u string, p *playlist) error {
	n := len(p.segments) - 1
	if !p.segments[n].complete() {
		n--
	}
	if n < 0 {
		return nil
	}
	s := &p.segments[n]
	query := fmt.Sprintf("?_HLS_msn=%d&_HLS_part=999", s.number)
	const useGzip = false
	res, err := sess.client.get(ctx, u+query, useGzip)
	if err != nil {
		return err
	}
	if res.status == http.StatusServiceUnavailable && sess.opts.AllowStalls {
		return nil
	}
	q, err := parsePlaylist(string(res.body))
	if err != nil {
		sess.rec.recordViolation(ruleBlocking, query, "status %d, without part 0 of the next segment (%v)", res.status, err)
	} else if res.status != http.StatusOK || !q.hasReached(s.number+1, 0) && !q.ended {
		sess.rec.recordViolation(ruleBlocking, query, "status %d, without part 0 of the next segment", res.status)
	}
	return nil
}
