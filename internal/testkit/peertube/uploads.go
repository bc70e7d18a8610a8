package peertube

import (
	"bytes"
	"crypto/md5"
	"crypto/sha256"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"hash/crc32"
	"io"
	"net/http"
	"strconv"
	"strings"
	"time"
)

// finishingTime is how long a complete upload answers 503 before it answers 404.
const finishingTime = time.Second

// Upload is a resumable upload. Its data is not kept, so it can have any size.
type Upload struct {
	video      *Video
	stored     int64
	finishedAt time.Time
}

// chunk describes one request of a resumable upload. end and checksum are the size and the CRC-32
// that the upload has if the request's data is accepted.
type chunk struct {
	end      int64 // 0 if the request only asks how much is stored
	checksum uint32
	mismatch bool // the data does not have the digest that the request names
}

func (c *chunk) Write(p []byte) (int, error) {
	c.checksum = crc32.Update(c.checksum, crc32.IEEETable, p)
	return len(p), nil
}

// readChunk reads the data of an upload request, and continues the upload's checksum with the bytes
// that are not stored yet. It accepts overlaps and gaps. A gap shows only in the checksum. If
// damage is set, it corrupts the first byte.
func (s *Server) readChunk(r *http.Request, damage bool) (c chunk, err error) {
	var first, last, stored int64
	if n, _ := fmt.Sscanf(r.Header.Get("Content-Range"), "bytes %d-%d/", &first, &last); n < 2 {
		return c, nil // a request without a byte range only asks how much is stored
	}
	s.Do(func(state *State) {
		if u := state.Uploads[r.URL.Query().Get("upload_id")]; u != nil {
			stored, c.checksum = u.stored, u.video.Checksum
		}
	})
	c.end = max(stored, last+1)
	body := io.Reader(r.Body)
	if damage {
		var b [1]byte
		if _, err := io.ReadFull(body, b[:]); err != nil {
			return c, err
		}
		body = io.MultiReader(bytes.NewReader([]byte{^b[0]}), body)
	}
	digest, want := sha256.New(), strings.TrimPrefix(r.Header.Get("Digest"), "sha-256=")
	if want == "" {
		digest, want = md5.New(), r.Header.Get("Content-MD5")
	}
	body = io.TeeReader(body, digest)
	// Skip the bytes that overlap the stored data.
	if _, err := io.CopyN(io.Discard, body, min(max(stored-first, 0), r.ContentLength)); err != nil {
		return c, err
	}
	_, err = io.Copy(&c, body)
	c.mismatch = want != "" && want != base64.StdEncoding.EncodeToString(digest.Sum(nil))
	return c, err
}

func (s *Server) beginUpload(x *exchange) (int, any) {
	v := newVideo()
	v.Size, _ = strconv.ParseInt(x.Header.Get("X-Upload-Content-Length"), 10, 64)
	switch {
	case json.Unmarshal(x.body, &v.Fields) != nil || !v.valid() || v.Size == 0 || v.Filename == "":
		return problem(400, "")
	case !s.hasChannel(v.ChannelID):
		return problem(404, "")
	}
	return s.openUpload(x, v)
}

// openUpload begins an upload of the file that v describes.
func (s *Server) openUpload(x *exchange, v *Video) (int, any) {
	switch {
	case x.Header.Get("X-Upload-Content-Type") != "video/mp4":
		return problem(415, "")
	case s.state.QuotaUsed:
		return problem(413, "quota_reached")
	}
	// The ID depends only on the file, so a repeated request continues an unfinished upload.
	id := fmt.Sprintf("%x", sha256.Sum256(fmt.Appendln(nil, v.Name, v.Size, v.LastModified)))
	x.header.Set("Location", "//"+x.Host+x.URL.Path+"?upload_id="+id)
	if u := s.state.Uploads[id]; u != nil && u.finishedAt.IsZero() {
		x.header.Set("Range", fmt.Sprint("bytes=0-", u.stored-1))
		return 200, nil
	}
	s.state.Uploads[id] = &Upload{video: v}
	s.state.Begun++
	return 201, nil
}

// continueUpload accepts a chunk, or reports how much is stored. The last chunk creates the video,
// or replaces the file of the video in the path.
func (s *Server) continueUpload(x *exchange) (int, any) {
	u := s.state.Uploads[x.URL.Query().Get("upload_id")]
	switch {
	case u != nil && time.Since(u.finishedAt) < finishingTime: // it has just been completed
		x.header.Set("Retry-After", "300")
		return problem(503, "")
	case u == nil || !u.finishedAt.IsZero():
		return problem(404, "")
	case x.chunk.mismatch:
		return problem(460, "") // a nonstandard status for a checksum mismatch
	case x.chunk.end > u.stored:
		u.stored, u.video.Checksum = x.chunk.end, x.chunk.checksum
	}
	s.state.Received += x.ContentLength
	if u.stored < u.video.Size {
		x.header.Set("Range", fmt.Sprint("bytes=0-", u.stored-1))
		return 308, nil // the upload is incomplete
	}
	u.finishedAt = time.Now()
	if s.state.Corrupt {
		return problem(422, "")
	}
	if x.video != nil {
		return s.replaceFile(x.video, u.video)
	}
	if !s.hasChannel(u.video.ChannelID) {
		return problem(404, "")
	}
	s.transcode(u.video)
	s.state.Created++
	return s.add(u.video)
}

func (s *Server) cancelUpload(x *exchange) (int, any) {
	delete(s.state.Uploads, x.URL.Query().Get("upload_id"))
	return 204, nil
}

// IsLastChunk reports whether a request completes an upload.
func IsLastChunk(r *http.Request) bool {
	var first, last, size int64
	_, _ = fmt.Sscanf(r.Header.Get("Content-Range"), "bytes %d-%d/%d", &first, &last, &size)
	return last+1 == size
}
