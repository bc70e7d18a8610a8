package edge

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc32"
	"net/http"
	"net/url"
	"path"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"shoal/internal/network/fetch"
)

// This file fetches files from an origin server for a Proxy. A hash list is PeerTube's JSON file
// with the SHA-256 of each segment. "Text" means a playlist or a hash list, which are fetched
// whole. To revalidate an expired copy is to check with a HEAD request that the file's size and
// validator (see version) are unchanged, which saves downloading it again.

const (
	// Files are fetched in blocks, so that a large file never has to fit in memory.
	blockSize   = 1 << 20
	maxFileSize = 1 << 40 // bytes
	// maxWholeFileSize limits playlists, hash lists, and files from servers that ignore Range.
	maxWholeFileSize = 8 << 20
	// A playlist or hash list up to this size is fetched again instead of being revalidated.
	smallTextSize = 64 << 10

	// mediaTTL is how long media is served before the origin is asked again. A file that the origin
	// has removed is thus served for at most fetchTimeout + mediaTTL. Browsers may cache it for
	// another viewerMaxAge seconds.
	mediaTTL     = 20 * time.Second
	viewerMaxAge = "10"
	// segmentTTL applies to segments that can be revalidated. It is short, because the next broadcast
	// reuses their names, and its playlist may not pass through this node.
	segmentTTL = 3 * time.Second
	// textTTL matches the interval at which PeerTube's player retries a missing hash.
	textTTL = 500 * time.Millisecond
	// Failures are cached, so that clients cannot cause unlimited requests to the origin.
	failureTTL = time.Second
	// blockTTL is the lifetime of the blocks after block 0. It can be long, because those blocks
	// are used only while block 0 has the same version.
	blockTTL = time.Hour
)

// upstream is this node's state for one origin.
type upstream struct {
	Origin
	client         Client
	pendingFetches map[string]int // fetches in progress by stream; guarded by Proxy.mu

	sent, fetched, redirected atomic.Int64
	problem                   atomic.Pointer[Problem]

	// With the health check, the origin asks this instance before it redirects a viewer here.
	checked     atomic.Bool               // the origin has used the health check
	uncheckedAt atomic.Pointer[time.Time] // when a request last came without it
	failedAt    atomic.Pointer[time.Time] // when the origin was last unreachable
}

func (u *upstream) key(b block) cacheKey { return cacheKey{source: u, block: b} }

// version identifies the content of a file.
type version struct {
	Size      int64
	Validator uint32 // checksum of ETag and Last-Modified; 0 if the origin sends neither
	Sum       uint32 // CRC-32 of an object's data; in block.Version, that of block 0
}

// block names a part of a file. Block 0 determines the file's version. Each later block includes
// that version, so blocks of different versions are never mixed.
type block struct {
	Name    string // the file's path, relative to the origin's directory
	Number  int64
	Version version // zero for block 0
}

// stream returns the first directory of the file's name. On PeerTube, that identifies the video.
func (b block) stream() string {
	dir, _, _ := strings.Cut(path.Dir(b.Name), "/")
	return dir
}

// object is the result of fetching a block. Block 0 may hold a whole file of up to maxWholeFileSize
// bytes.
type object struct {
	Version version
	TTL     time.Duration
	Failure *failure
	data    []byte // immutable
	gzipped []byte // data, compressed; only for playlists and hash lists
}

func failedObject(err error) object { return object{Failure: classify(err), TTL: failureTTL} }

// fetch requests a block from the origin. If the caller has an expired copy and the origin's file
// is unchanged, fetch returns that copy with a new TTL.
func (u *upstream) fetch(ctx context.Context, b block, expired object) (object, error) {
	isText := isText(b.Name)
	ttl := b.defaultTTL()
	shouldRevalidate := expired.Version.Validator != 0 && (!isText || len(expired.data) > smallTextSize)
	if shouldRevalidate && u.isUnchanged(ctx, b.Name, expired.Version) {
		expired.TTL = min(ttl, expired.maxTTL(b))
		return expired, nil
	}

	r, offset := fetch.Request{Limit: maxWholeFileSize}, b.Number*blockSize
	if !isText {
		r.Range = fmt.Sprintf("bytes=%d-%d", offset, offset+blockSize-1)
	}
	resp, err := u.request(ctx, r, b.Name)
	if err != nil {
		return object{}, err
	}
	obj := object{TTL: ttl, data: resp.Body, Version: version{Validator: validator(resp.Header)}}
	// The body is one block, unless the server ignored Range (status 200) or no range was requested.
	limit := int64(blockSize)
	if resp.Status == http.StatusOK || isText {
		limit = maxWholeFileSize
	}
	if obj.Version.Size, err = validateRange(resp, offset, limit); err != nil {
		return object{}, errMalformed.withCause(err)
	}
	differsFromFirstBlock := obj.Version.Size != b.Version.Size || obj.Version.Validator != b.Version.Validator
	if b.Number > 0 && differsFromFirstBlock {
		return object{}, errReplaced
	}
	if obj.data, err = u.servableBody(b.Name, resp); err != nil {
		return object{}, err
	}
	obj.Version.Sum = crc32.ChecksumIEEE(obj.data)
	obj.TTL = min(ttl, obj.maxTTL(b))
	return obj, nil
}

// servableBody checks that a response has the kind of content that the file's name promises. It returns
// the body as viewers get it, which for a playlist is rewritten.
func (u *upstream) servableBody(name string, resp *fetch.Response) (body []byte, err error) {
	mimeType, _ := contentType(name)
	body = resp.Body
	switch {
	case mimeType == playlistType:
		body, err = u.rewritePlaylist(name, body)
		if errors.Is(err, errLongPlaylist) {
			return nil, errTooLarge
		}
	case mimeType == hashesType && !json.Valid(body):
		err = errors.New("invalid JSON")
	case !isText(name) && strings.HasPrefix(resp.Header.Get("Content-Type"), "text/html"):
		err = errors.New("received a web page instead of media")
	// Some S3 servers repeat the encoding of the upload, which does not apply to the download.
	case strings.TrimPrefix(resp.Header.Get("Content-Encoding"), "aws-chunked") != "":
		err = errors.New("unexpected Content-Encoding")
	}
	if err != nil {
		return nil, errMalformed.withCause(err)
	}
	return body, nil
}

// defaultTTL returns the block's TTL, which object.maxTTL may shorten.
func (b block) defaultTTL() time.Duration {
	switch {
	case isText(b.Name):
		return textTTL
	case b.Version.Validator != 0: // only the blocks after block 0 carry a version
		return blockTTL
	}
	return mediaTTL
}

// maxTTL returns how long the object may be served as block b before it is revalidated.
func (o object) maxTTL(b block) time.Duration {
	// Block 0 of a live segment is revalidated soon, because the next broadcast reuses its name.
	// That requires a validator. A file of a replay's type that exceeds one block is not treated as
	// a segment. In all other cases the result is the longest TTL, which leaves the caller's own
	// TTL in effect.
	isLargeReplayFile := isReplay(b.Name) && o.Version.Size > blockSize
	if b.Number == 0 && o.Version.Validator != 0 && !isLargeReplayFile {
		return segmentTTL
	}
	return blockTTL
}

// isText reports whether a file is a playlist or a hash list.
func isText(name string) bool {
	return path.Ext(name) == ".m3u8" || strings.HasSuffix(name, hashesName)
}

// isUnchanged reports whether the origin still offers this version of a file to the public.
func (u *upstream) isUnchanged(ctx context.Context, name string, v version) bool {
	resp, err := u.request(ctx, fetch.Request{Method: http.MethodHead, Limit: maxFileSize}, name)
	return err == nil && validator(resp.Header) == v.Validator && resp.Header.Get("Content-Length") == strconv.FormatInt(v.Size, 10)
}

// request sends r to the origin. It forwards only the file's name from the viewer's request, and
// follows no redirect.
func (u *upstream) request(ctx context.Context, r fetch.Request, name string) (*fetch.Response, error) {
	r.URL, r.Timeout, r.NoRedirects = u.Base()+name, fetchTimeout, true
	resp, err := fetchResuming(ctx, u.client, r)
	if err != nil {
		return nil, err
	}
	u.fetched.Add(int64(len(resp.Body)))
	cacheControl := strings.ToLower(strings.Join(resp.Header.Values("Cache-Control"), ","))
	if strings.Contains(cacheControl, "private") || strings.Contains(cacheControl, "no-store") {
		return nil, errPrivate
	}
	return resp, nil
}

// validator returns a checksum of a response's ETag and Last-Modified, or 0 if it has neither.
func validator(h http.Header) uint32 {
	return crc32.ChecksumIEEE([]byte(h.Get("Etag") + h.Get("Last-Modified")))
}

// rewritePlaylist rewrites a playlist's URIs. In the result, files that edge mode can serve have
// URIs that point to this instance. All other URIs become absolute.
func (u *upstream) rewritePlaylist(name string, data []byte) ([]byte, error) {
	base, err := url.Parse(u.Base() + name)
	if err != nil {
		return nil, err
	}
	dir, _ := path.Split(name)
	text, err := rewriteURIs(string(bytes.TrimPrefix(data, []byte("\ufeff"))), func(uri string) string {
		target, err := base.Parse(uri)
		if err != nil {
			return uri
		}
		file, ok := strings.CutPrefix(target.String(), u.Base())
		if _, refused := contentType(file); !ok || refused != nil {
			return target.String()
		}
		if relative, ok := strings.CutPrefix(file, dir); ok {
			return relative
		}
		return u.route() + file
	})
	return []byte(text), err
}

// listedFiles returns the names of the origin's files in a playlist from rewritePlaylist.
func (u *upstream) listedFiles(name string, data []byte) map[string]bool {
	dir, _ := path.Split(name)
	route, names := u.route(), map[string]bool{}
	_, _ = rewriteURIs(string(data), func(uri string) string { // only visits the URIs
		if file, ok := strings.CutPrefix(uri, route); ok {
			names[file] = true
		} else {
			names[dir+uri] = true
		}
		return ""
	})
	return names
}

var errRange = errors.New("response does not match the requested range")

// validateRange validates the response to a request for a byte range, given as an offset and a
// maximum length. It returns the size of the whole file.
func validateRange(resp *fetch.Response, offset, limit int64) (size int64, err error) {
	n := int64(len(resp.Body))
	if resp.Status == http.StatusOK && offset == 0 { // the server ignores Range
		size = n
	} else if resp.Status != http.StatusPartialContent {
		return 0, errRange
	} else if size, err = parseRange(resp.Header.Get("Content-Range"), offset, n); err != nil {
		return 0, errRange
	}
	if n == 0 || n != min(limit, size-offset) {
		return 0, errRange
	}
	return size, nil
}

// parseRange checks that a Content-Range header (RFC 9110, section 14.4) describes n bytes at the
// given offset, and returns the size of the whole file.
func parseRange(s string, offset, n int64) (size int64, err error) {
	sizeText, ok := strings.CutPrefix(s, fmt.Sprintf("bytes %d-%d/", offset, offset+n-1))
	if !ok {
		return 0, errRange
	}
	if size, err = strconv.ParseInt(sizeText, 10, 64); err != nil {
		return 0, errRange
	}
	if size < offset+n || size > maxFileSize {
		return 0, errRange
	}
	return size, nil
}
