package hlscheck

import (
	"bytes"
	"compress/gzip"
	"context"
	"crypto/sha256"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"path"
	"strconv"
	"strings"
	"sync"
	"time"
)

// response is a fully read HTTP response.
type response struct {
	url      string
	status   int
	header   http.Header
	body     []byte // decoded
	began    time.Time
	answered time.Time // when the header arrived
}

func (r *response) elapsed() time.Duration { return r.answered.Sub(r.began) }

// client sends requests and remembers file hashes, to check that files never change.
type client struct {
	http      *http.Client
	rec       *recorder
	tolerance time.Duration // how late a response may be

	mu        sync.Mutex
	checksums map[string][sha256.Size]byte // of immutable files, by URL
}

var gzipReaders = sync.Pool{New: func() any { return new(gzip.Reader) }}

// get fetches a URL. It returns an error only if there is no readable response. The header arguments
// are pairs of a name and a value.
func (c *client) get(ctx context.Context, u string, useGzip bool, header ...string) (*response, error) {
	return c.do(ctx, http.MethodGet, u, useGzip, header...)
}

// do sends a request, and reads and decompresses the response. For GET, it also checks the headers
// that all responses must have.
func (c *client) do(ctx context.Context, method, u string, useGzip bool, header ...string) (*response, error) {
	req, err := http.NewRequestWithContext(ctx, method, u, nil)
	if err != nil {
		return nil, err
	}
	req.Header.Set("Accept-Encoding", "identity")
	if useGzip {
		req.Header.Set("Accept-Encoding", "gzip")
	}
	for i := 0; i < len(header); i += 2 {
		req.Header.Set(header[i], header[i+1])
	}
	r := &response{url: u, began: time.Now()}
	res, err := c.http.Do(req)
	if err != nil {
		return nil, err
	}
	defer func() { _ = res.Body.Close() }()
	r.answered = time.Now()
	r.status, r.header = res.StatusCode, res.Header
	buf := bytes.NewBuffer(make([]byte, 0, min(res.ContentLength, 1<<20)+bytes.MinRead))
	if _, err := buf.ReadFrom(res.Body); err != nil {
		return nil, fmt.Errorf("read %s: %w", u, err)
	}
	raw := buf.Bytes()
	r.body = raw
	if res.Header.Get("Content-Encoding") == "gzip" {
		z := gzipReaders.Get().(*gzip.Reader)
		defer gzipReaders.Put(z)
		if err := z.Reset(bytes.NewReader(raw)); err != nil {
			return nil, fmt.Errorf("decompress %s: %w", u, err)
		}
		if r.body, err = io.ReadAll(z); err != nil {
			return nil, fmt.Errorf("decompress %s: %w", u, err)
		}
		if !useGzip {
			c.rec.recordViolation(ruleHeaders, fileName(u), "compressed although gzip was not requested")
		}
	}
	if method == http.MethodGet {
		c.checkCommonHeaders(r, len(raw))
	}
	return r, nil
}

// checkCommonHeaders checks the headers that all responses must have.
func (c *client) checkCommonHeaders(r *response, length int) {
	if r.header.Get("Access-Control-Allow-Origin") != "*" {
		c.rec.recordViolation(ruleHeaders, fileName(r.url), "Access-Control-Allow-Origin is %q",
			r.header.Get("Access-Control-Allow-Origin"))
	}
	if got := r.header.Get("Content-Length"); got != strconv.Itoa(length) {
		c.rec.recordViolation(ruleHeaders, fileName(r.url), "Content-Length is %q for %d bytes", got, length)
	}
	if r.status >= 400 {
		if age, ok := maxAge(r.header.Get("Cache-Control")); !ok || age > 1 {
			c.rec.recordViolation(ruleHeaders, fileName(r.url), "an error (%d) may be cached: %q", r.status, r.header.Get("Cache-Control"))
		}
		if len(r.body) == 0 {
			c.rec.recordViolation(ruleHeaders, fileName(r.url), "an error (%d) without a reason", r.status)
		}
	}
}

// maxAge returns a response's cache lifetime in seconds. It returns false if the header sets no
// lifetime, which would let caches choose their own.
func maxAge(cacheControl string) (seconds int, ok bool) {
	for d := range strings.SplitSeq(cacheControl, ",") {
		switch d = strings.TrimSpace(d); {
		case d == "no-cache" || d == "no-store":
			return 0, true
		case strings.HasPrefix(d, "max-age="):
			n, err := strconv.Atoi(d[len("max-age="):])
			return n, err == nil && n >= 0
		}
	}
	return 0, false
}

// checkPlaylistHeaders checks a playlist response's headers. The response to a blocking reload must
// be cacheable for 12 s, or for at most that long if the stream has ended. Other responses must not
// be cached.
func (c *client) checkPlaylistHeaders(r *response, blocking, ended bool, useGzip bool) {
	h := r.header
	if ct := h.Get("Content-Type"); ct != "application/vnd.apple.mpegurl" {
		c.rec.recordViolation(ruleHeaders, fileName(r.url), "Content-Type is %q", ct)
	}
	if useGzip && h.Get("Content-Encoding") != "gzip" {
		c.rec.recordViolation(ruleHeaders, fileName(r.url), "not compressed although gzip was requested")
	}
	if !strings.Contains(h.Get("Vary"), "Accept-Encoding") {
		c.rec.recordViolation(ruleHeaders, fileName(r.url), "Vary is %q", h.Get("Vary"))
	}
	age, ok := maxAge(h.Get("Cache-Control"))
	switch {
	case !ok, !blocking && age != 0, age > 12:
		c.rec.recordViolation(ruleHeaders, fileName(r.url), "Cache-Control is %q", h.Get("Cache-Control"))
	case blocking && !ended && age != 12:
		c.rec.recordViolation(ruleHeaders, fileName(r.url), "Cache-Control is %q: it could be cached for 12 s", h.Get("Cache-Control"))
	}
}

// getMedia fetches an immutable file and records its hash.
func (c *client) getMedia(ctx context.Context, u string) (*response, error) {
	const useGzip = false
	r, err := c.get(ctx, u, useGzip)
	if err == nil && r.status == http.StatusOK {
		c.checkMediaResponse(r)
	}
	return r, err
}

// checkMediaResponse checks an immutable file's headers, and compares its content with any earlier
// response.
func (c *client) checkMediaResponse(r *response) {
	if cc := r.header.Get("Cache-Control"); !strings.Contains(cc, "immutable") || !strings.Contains(cc, "public") {
		c.rec.recordViolation(ruleHeaders, fileName(r.url), "Cache-Control is %q for a file that never changes", cc)
	} else if !strings.Contains(cc, "s-maxage=60") {
		c.rec.recordViolation(ruleHeaders, fileName(r.url), "Cache-Control is %q: a proxy could keep it after a deletion", cc)
	}
	if r.header.Get("Accept-Ranges") != "bytes" {
		c.rec.recordViolation(ruleHeaders, fileName(r.url), "Accept-Ranges is %q", r.header.Get("Accept-Ranges"))
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	sum := sha256.Sum256(r.body)
	if old, ok := c.checksums[r.url]; ok && old != sum {
		c.rec.recordViolation(ruleImmutable, fileName(r.url), "content differs from an earlier response")
	}
	c.checksums[r.url] = sum
}

// checkContentType checks a media file's Content-Type.
func (c *client) checkContentType(r *response, video bool) {
	want := "audio/mp4"
	if video {
		want = "video/mp4"
	}
	if ct := r.header.Get("Content-Type"); ct != want {
		c.rec.recordViolation(ruleHeaders, fileName(r.url), "Content-Type is %q, not %q", ct, want)
	}
}

// resolve resolves a playlist's URI against base.
func resolve(base, ref string) (string, error) {
	b, err := url.Parse(base)
	if err != nil {
		return "", err
	}
	u, err := b.Parse(ref)
	if err != nil {
		return "", err
	}
	return u.String(), nil
}

// fileName is the last element of a URL's path, with the query.
func fileName(u string) string {
	p, err := url.Parse(u)
	if err != nil {
		return u
	}
	n := path.Base(p.Path)
	if p.RawQuery != "" {
		n += "?" + p.RawQuery
	}
	return n
}
