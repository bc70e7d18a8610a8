package peertube

import (
	"context"
	"encoding/base64"
	"fmt"
	"hash/crc32"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"time"

	"shoal/internal/catalog"
	"shoal/internal/storage/publishing/remote"
)

// A file is uploaded in chunks. Large chunks waste more data when a connection breaks, because the
// whole chunk is sent again. Small chunks need more requests, which count against the server's rate
// limit. Send therefore adjusts the size so that a chunk takes about chunkDuration.
const (
	minChunkBytes = 256 << 10
	maxChunkBytes = 64 << 20
	chunkDuration = 5 * time.Second
)

const statusChecksumMismatch = 460

const newestVideos = "users/me/videos?sort=-createdAt"

// Begin implements remote.Server. The video is private until SetPrivacy is called.
func (c *Client) Begin(ctx context.Context, v *remote.Video, f remote.File) (remote.Upload, error) {
	u := remote.Upload{Name: "shoal-" + v.Key + ".mp4", Size: f.Size}
	// The file may already be on the server: after a backup is restored, this node no longer knows
	// about its latest uploads. The search also notes the highest video ID in u.After, so that
	// findResult can later skip the videos that existed before this upload.
	existing, err := search(ctx, c, newestVideos, func(e entry) (bool, error) {
		u.After = max(u.After, e.ID)
		if e.Name != title(v.Name) {
			return false, nil
		}
		return c.isResult(ctx, e, u)
	})
	if err != nil {
		return u, err
	}
	if existing.UUID != "" {
		// Return an upload without an ID. Send then looks for the video instead of uploading. It
		// considers only video IDs above u.After, so set that just below this video's ID.
		u.After = existing.ID - 1
		return u, nil
	}
	fields := object{"name": title(v.Name), "channelId": c.Channel.ID, "privacy": catalog.Private, "nsfw": v.NSFW}
	return c.open(ctx, u, v.Key+f.Fingerprint, fields)
}

// open announces an upload, and returns it with its ID. contentID is any text that changes with the
// file's bytes.
func (c *Client) open(ctx context.Context, u remote.Upload, contentID string, fields object) (remote.Upload, error) {
	header := http.Header{
		"X-Upload-Content-Length": {strconv.FormatInt(u.Size, 10)},
		"X-Upload-Content-Type":   {"video/mp4"}, // some servers refuse audio/mp4
	}
	fields["filename"] = u.Name
	// The server treats uploads with the same name, size and lastModified as one upload. Sending a
	// checksum instead of a time keeps a changed file from continuing an earlier upload.
	fields["lastModified"] = crc32.ChecksumIEEE([]byte(contentID))
	reply, err := c.do(ctx, "POST", uploadRoute(u), header, fields.body())
	if err != nil {
		return u, err
	}
	if !reply.OK() {
		return u, c.failure(reply)
	}
	// Take only the upload's ID from the location, which has no scheme, and whose host is not to be
	// trusted with the token.
	location, err := url.Parse(reply.Header.Get("Location"))
	if err != nil {
		return u, errUnexpected
	}
	u.ID = location.Query().Get("upload_id")
	if u.ID == "" || len(u.ID) > 500 {
		return u, errUnexpected
	}
	return u, nil
}

// Send implements remote.Server. Each chunk starts at the number of bytes that the server reports
// as stored, because the server would silently accept a gap in the file.
func (c *Client) Send(ctx context.Context, u remote.Upload, f remote.File) (remote.Ref, error) {
	ref, stored, err := c.query(ctx, u)
	chunkBytes := int64(minChunkBytes)
	for err == nil && ref.ID == "" {
		offset, start := stored, time.Now()
		length := min(chunkBytes, u.Size-offset)
		ref, stored, err = c.sendChunk(ctx, u, f, offset, length)
		isPlausible := stored > offset && stored <= offset+length
		if err == nil && ref.ID == "" && !isPlausible {
			return ref, errUnexpected
		}
		if time.Since(start) < chunkDuration {
			chunkBytes = min(2*chunkBytes, maxChunkBytes)
		} else {
			chunkBytes = max(chunkBytes/2, minChunkBytes)
		}
	}
	return ref, err
}

// Cancel implements remote.Server.
func (c *Client) Cancel(ctx context.Context, u remote.Upload) error {
	ref, err := c.Abort(ctx, u)
	if err != nil {
		return err
	}
	if ref.ID == "" {
		return nil
	}
	return c.Delete(ctx, ref)
}

// Abort removes an unfinished upload. If the upload has finished, Abort returns its video instead.
func (c *Client) Abort(ctx context.Context, u remote.Upload) (remote.Ref, error) {
	ref, _, err := c.query(ctx, u)
	switch {
	case ref.ID != "":
		return ref, nil
	case err != nil && remote.ReasonOf(err) != remote.Refused:
		return remote.Ref{}, ignoreGone(err)
	}
	// The upload is unfinished, or the server has refused the query. Delete it in both cases.
	return remote.Ref{}, c.delete(ctx, uploadPath(u))
}

// uploadRoute returns the API route for a new video, or for replacing the file of the video whose ID
// is u.Overwrites.
func uploadRoute(u remote.Upload) string {
	if u.Overwrites != "" {
		return "videos/" + u.Overwrites + "/source/replace-resumable"
	}
	return "videos/upload-resumable"
}

func uploadPath(u remote.Upload) string {
	return uploadRoute(u) + "?upload_id=" + url.QueryEscape(u.ID)
}

// query returns the video if the upload has finished, and otherwise the number of bytes that the
// server has.
func (c *Client) query(ctx context.Context, u remote.Upload) (ref remote.Ref, stored int64, err error) {
	if u.ID == "" { // Begin has found the video
		ref, err = c.findResult(ctx, u)
		return ref, 0, err
	}
	return c.put(ctx, u, http.Header{"Content-Range": {fmt.Sprint("bytes */", u.Size)}}, remote.Body{})
}

// sendChunk uploads length bytes from offset, and returns the same results as query. It reads the
// chunk twice instead of holding it in memory: first for the checksum in the header, then to send
// it.
func (c *Client) sendChunk(ctx context.Context, u remote.Upload, f remote.File, offset, length int64) (remote.Ref, int64, error) {
	sum, err := f.SHA256(offset, length)
	if err != nil {
		return remote.Ref{}, 0, err
	}
	header := http.Header{
		"Content-Range": {fmt.Sprintf("bytes %d-%d/%d", offset, offset+length-1, u.Size)},
		"Digest":        {"sha-256=" + base64.StdEncoding.EncodeToString(sum)},
	}
	return c.put(ctx, u, header, f.Range(offset, length))
}

// put sends a chunk or a query to the upload's URL. It returns the video if the upload has finished,
// and otherwise the number of bytes that the server has.
func (c *Client) put(ctx context.Context, u remote.Upload, header http.Header, body remote.Body) (ref remote.Ref, stored int64, err error) {
	reply, err := c.do(ctx, "PUT", uploadPath(u), header, body)
	if err != nil {
		return ref, 0, err
	}
	switch reply.Status {
	case http.StatusPermanentRedirect: // in this protocol, 308 means that the upload is incomplete
		stored, err = storedBytes(reply.Header.Get("Range"), u.Size)
	case http.StatusNotFound, http.StatusGone: // expired or finished
		ref, err = c.findResult(ctx, u)
	case statusChecksumMismatch: // not a refusal, so the queue tries again
		err = &remote.Error{Reason: remote.ServerError, Detail: "A part of the file was damaged on its way."}
	default:
		var created struct{ Video entry }
		if err := c.decode(reply, &created); err != nil {
			return ref, 0, err
		}
		if u.Overwrites != "" { // the reply describes the file, and not the video
			ref, err = c.findResult(ctx, u)
		} else {
			ref, err = c.refOf(created.Video)
		}
	}
	return ref, stored, err
}

// storedBytes parses the Range header of an unfinished upload. For an empty one, PeerTube sends
// "bytes=0--1" and Shoal sends none.
func storedBytes(header string, size int64) (int64, error) {
	if header == "" {
		return 0, nil
	}
	last, err := strconv.ParseInt(strings.TrimPrefix(header, "bytes=0-"), 10, 64)
	if err != nil {
		return 0, errUnexpected
	}
	// last is the offset of the last stored byte. An unfinished upload cannot have the file's last byte.
	if last < -1 || last >= size-1 {
		return 0, errUnexpected
	}
	return last + 1, nil
}

// findResult returns the video that an upload has become, or remote.ErrGone.
func (c *Client) findResult(ctx context.Context, u remote.Upload) (remote.Ref, error) {
	if u.Overwrites != "" {
		return c.findOverwritten(ctx, u)
	}
	found, err := search(ctx, c, newestVideos, func(e entry) (bool, error) {
		if e.ID <= u.After {
			return false, nil
		}
		return c.isResult(ctx, e, u)
	})
	if err != nil {
		return remote.Ref{}, err
	}
	if found.UUID == "" {
		return remote.Ref{}, remote.ErrGone
	}
	return c.refOf(found)
}

// isResult reports whether a video was made from the upload, going by its source file's name.
func (c *Client) isResult(ctx context.Context, e entry, u remote.Upload) (bool, error) {
	if e.IsLive {
		return false, nil
	}
	var source struct {
		InputFilename string
		Filename      string // in older versions
	}
	err := c.get(ctx, "videos/"+url.PathEscape(e.UUID)+"/source", &source)
	return source.InputFilename == u.Name || source.Filename == u.Name, ignoreGone(err)
}
