package vod

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net/http"
	"net/url"
	"os"
	"slices"
	"strings"
	"time"

	"shoal/internal/media"
	"shoal/internal/network/cachecontrol"
	"shoal/internal/network/httpd"
	"shoal/internal/storage/recording"
	"shoal/internal/sys/filename"
)

// A session identifies the recording of one broadcast. A recording consists of runs, which are
// files with an init segment followed by consecutive segments of one rendition. A merged segment
// joins the segments from one keyframe to the next. The "retimed" view of a trimmed recording
// shifts its timestamps to start at 0. cluster.Pass forwards a request to a node that has the given
// sessions, and reports whether that node has answered.

// Cache-Control values.
const (
	// cacheRevalidate is for files that may grow or shrink. Caches revalidate them by ETag.
	cacheRevalidate = "no-cache"
	// privateRevalidate replaces cacheRevalidate for a request with a token.
	privateRevalidate = "private, no-cache"
)

// serveFile responds with one of a video's recorded files, or a range of it.
func (s *Server) serveFile(ex *exchange, res *resource) error {
	_, recs, err := s.openVideo(ex, res)
	if err != nil {
		return err
	}
	for _, rec := range recs {
		run, ok := rec.Run(res.run)
		if !ok {
			// The name may belong to the retimed view, in which a trimmed recording starts at time 0.
			views, err := retimed(rec)
			if err != nil {
				return err
			}
			rec = views[0]
			run, ok = rec.Run(res.run)
		}
		if ok {
			const noName, offset = "", 0
			return ex.serveRun(rec, run, noName, offset, wholeFile)
		}
	}
	return errNoFile
}

// wholeFile is the size that selects a whole file instead of a byte range.
const wholeFile = -1

// serveRun responds with a byte range of a recorded file, given as an offset and a size. If the size
// is negative (wholeFile), it sends the whole file. Recorded bytes never change, so the session, name
// and size form the ETag. name is used for nothing else, and the run's name replaces it for wholeFile.
func (ex *exchange) serveRun(rec *sessionRecording, run recording.Run, name string, offset, size int64) error {
	if rec.IsRemote() {
		return ex.serveRemoteRun(rec, run, name, offset, size)
	}
	f, err := rec.File(run)
	if errors.Is(err, fs.ErrNotExist) {
		return errNoSegment // just trimmed
	}
	if err != nil {
		return fmt.Errorf("open run %s of session %s: %w", run.Name, rec.session, err)
	}
	defer f.Close()
	info, err := f.Stat()
	if err != nil {
		return fmt.Errorf("stat run %s of session %s: %w", run.Name, rec.session, err)
	}
	content, err := fileSection(f, offset, size)
	if err != nil {
		return fmt.Errorf("read run %s of session %s: %w", run.Name, rec.session, err)
	}
	if size < 0 {
		name, size = run.Name, info.Size()
	}
	headers := mediaHeaders(mediaType(run.HasVideo), rec.session+"-"+name+"-"+decimal(size))
	headers.modified = info.ModTime()
	ex.serveContent(content, headers)
	return nil
}

// serveMerged responds with a merged segment, which is the concatenation of consecutive segments.
func (ex *exchange) serveMerged(rec *sessionRecording, m recording.Merged, name string) error {
	if !spansRuns(m) {
		return ex.serveRun(rec, *m[0].Run, name, m[0].Offset, m.Size())
	}
	headers := mediaHeaders(mediaType(m[0].Run.HasVideo), rec.session+"-"+name+"-"+decimal(m.Size()))
	if ex.serveIfUnchanged(headers) {
		return nil
	}
	f := rec.OpenMerged(m)
	defer f.Close()
	// Read one byte first, because an error cannot be reported once the response has started.
	if _, err := f.ReadAt(make([]byte, 1), 0); err != nil {
		return errors.Join(errUnavailable, fmt.Errorf("read %s of session %s: %w", name, rec.session, err))
	}
	ex.serveContent(io.NewSectionReader(f, 0, m.Size()), headers)
	return nil
}

// serveRemoteRun is like serveRun, for a recording whose media is stored remotely. The file's size
// comes from the index.
func (ex *exchange) serveRemoteRun(rec *sessionRecording, run recording.Run, name string, offset, size int64) error {
	if size < 0 {
		extent, err := rec.ExtentOf(run)
		if err != nil {
			return fmt.Errorf("stat run %s of session %s: %w", run.Name, rec.session, err)
		}
		name, size = run.Name, extent.Bytes
	}
	headers := mediaHeaders(mediaType(run.HasVideo), rec.session+"-"+name+"-"+decimal(size))
	if ex.serveIfUnchanged(headers) {
		return nil
	}
	f, err := rec.Media(run)
	if err != nil {
		return fmt.Errorf("open run %s of session %s: %w", run.Name, rec.session, err)
	}
	defer f.Close()
	// Read one byte first, because an error cannot be reported once the response has started. The
	// read loads a block that is needed anyway.
	if _, err := f.ReadAt(make([]byte, 1), offset); err != nil {
		return errors.Join(errUnavailable, fmt.Errorf("read run %s of session %s: %w", run.Name, rec.session, err))
	}
	ex.serveContent(io.NewSectionReader(f, offset, size), headers)
	return nil
}

// fileSection returns a byte range of f, or the whole file if size is negative.
func fileSection(f *os.File, offset, size int64) (io.ReadSeeker, error) {
	if size < 0 {
		return f, nil
	}
	return httpd.NewFileRange(f, offset, size)
}

// contentHeaders holds the response headers that describe some content.
type contentHeaders struct {
	contentType                             string // Content-Type
	publicCacheControl, privateCacheControl string // Cache-Control, without and with a token
	etag                                    string // ETag, without its quotes
	modified                                time.Time
}

// mediaHeaders describes recorded media, whose content never changes.
func mediaHeaders(contentType, etag string) contentHeaders {
	return contentHeaders{
		contentType:         contentType,
		publicCacheControl:  cachecontrol.Media,
		privateCacheControl: cachecontrol.PrivateMedia,
		etag:                etag,
	}
}

// serveIfUnchanged responds with 304 if the client has the content, and reports whether it did. Shared
// caches ask every minute, so that must not read a bucket.
func (ex *exchange) serveIfUnchanged(headers contentHeaders) bool {
	if ex.r.Header.Get("If-None-Match") != `"`+headers.etag+`"` {
		return false
	}
	ex.serveContent(strings.NewReader(""), headers)
	return true
}

func (ex *exchange) serveContent(c io.ReadSeeker, headers contentHeaders) {
	h := ex.w.Header()
	h.Set("Content-Type", headers.contentType)
	h.Set("Cache-Control", headers.publicCacheControl)
	if ex.token != "" {
		h.Set("Cache-Control", headers.privateCacheControl)
	}
	h.Set("ETag", `"`+headers.etag+`"`)
	http.ServeContent(ex.w, ex.r, "", headers.modified, c)
}

func mediaType(hasVideo bool) string {
	if hasVideo {
		return "video/mp4"
	}
	return "audio/mp4"
}

// openCompleteVideo is like openVideo, but forwards or refuses the request while a part of the
// video is on another node. A client cannot tell a truncated file from a complete file.
func (s *Server) openCompleteVideo(ex *exchange, res *resource) (Video, []*sessionRecording, error) {
	// Check for truncation before opening the recordings, because an open recording does not see
	// segments that are added later.
	video, _ := s.library.Video(res.uuid)
	switch {
	case res.download && len(video.Recordings) > 0 && !video.Download:
		return video, nil, errDownloadsDisabled
	case !slices.ContainsFunc(video.Recordings, s.isTruncated):
		return s.openVideo(ex, res)
	case s.cluster.Pass(ex.w, ex.r, video.Recordings):
		return video, nil, errForwarded
	}
	return video, nil, errUnavailable
}

// serveDownload responds with a whole replay as one file, which is generated while it is sent.
func (s *Server) serveDownload(ex *exchange, res *resource) error {
	video, recs, err := s.openCompleteVideo(ex, res)
	if err != nil {
		return err
	}
	rendition, ok := renditionOf(recs, res.height)
	if res.language != "" {
		rendition, ok = res.language, true
	}
	if !ok {
		return errNoDownload
	}
	if len(recs) > 1 {
		return errMultipleBroadcasts
	}
	suffix, contentType := res.downloadFormat()
	mp4, err := res.planMP4(recs[0], rendition)
	if errors.Is(err, recording.ErrNotMP3) {
		s.redirectToMP4Audio(ex, res)
		return nil
	}
	if errors.Is(err, recording.ErrEmpty) {
		return errNoDownload
	}
	if err == nil {
		mp4, err = addLanguages(ex, res, recs[0], mp4)
	}
	if err == nil {
		mp4, err = s.addTags(ex, res, mp4)
	}
	if err != nil {
		return fmt.Errorf("session %s: %w", recs[0].session, err)
	}
	file := mp4.Open()
	defer file.Close()
	content := &errorRecorder{ReadSeeker: &keepAliveReader{Reader: file, ctx: ex.r.Context(), delay: firstByteDelay}}
	ex.w = keepAliveWriter{ex.w}
	if res.download {
		ex.w.Header().Set("Content-Disposition", filename.Attachment(video.Name, suffix))
	}
	ex.serveContent(content, contentHeaders{
		contentType: contentType, publicCacheControl: cacheRevalidate, privateCacheControl: privateRevalidate,
		etag: recs[0].session + "-" + string(rendition) + "-" + mp4.Fingerprint(), modified: mp4.Modified(),
	})
	if content.err != nil && ex.r.Context().Err() == nil {
		s.log.Error("download aborted: failed to read recording", "video", res.uuid, "session", recs[0].session, "error", content.err)
	}
	return nil
}

// downloadFormat returns the file name suffix and the media type of a download.
func (res *resource) downloadFormat() (suffix, contentType string) {
	switch {
	case res.mp3:
		return ".mp3", "audio/mpeg"
	case res.height == 0: // a height of 0 requests the audio only
		return ".m4a", "audio/mp4"
	}
	return ".mp4", mediaType(res.height > 0)
}

// redirectToMP4Audio answers a request for an MP3 file that does not exist. A podcast feed has to
// guess the codec of a recording that it cannot read, so it may link to such a file.
func (s *Server) redirectToMP4Audio(ex *exchange, res *resource) {
	target := url.URL{Path: res.uuid + "-" + episodeFile, RawQuery: ex.r.URL.RawQuery}
	if s.hasWebVideos() && !res.download {
		target.Path = WebVideoPrefix + target.Path
	}
	ex.w.Header().Set("Cache-Control", "no-store")
	http.Redirect(ex.w, ex.r, target.String(), http.StatusFound)
}

// TruncationReporter is a RemoteRecordings that knows which of this node's recordings are incomplete.
type TruncationReporter interface {
	Truncated(session string) bool
}

// isTruncated reports whether this node lacks some or all of a recording that exists elsewhere.
func (s *Server) isTruncated(session string) bool {
	t, ok := s.cluster.(TruncationReporter)
	return ok && t.Truncated(session)
}

// renditionOf returns the rendition with video of the given height, or an audio-only one if height
// is 0.
func renditionOf(recs []*sessionRecording, height int) (media.RenditionID, bool) {
	all := renditions(recs)
	if height == 0 && slices.Contains(all, media.AudioOnly) {
		return media.AudioOnly, true
	}
	for _, r := range all {
		if height > 0 && heightOf(recs, r) == height {
			return r, true
		}
	}
	// No rendition has this as its largest height, so accept one that has it in any of its files. For
	// height 0, this finds a main rendition without video.
	for _, r := range all {
		hasVideo, heightMatches := false, false
		for _, rec := range recs {
			for _, run := range rec.Runs(r) {
				hasVideo = hasVideo || run.HasVideo
				heightMatches = heightMatches || run.Height == height
			}
		}
		if heightMatches && hasVideo == (height > 0) {
			return r, true
		}
	}
	return "", false
}

// errorRecorder records a read error, which http.ServeContent does not report.
type errorRecorder struct {
	io.ReadSeeker
	err error
}

func (r *errorRecorder) Read(p []byte) (int, error) {
	n, err := r.ReadSeeker.Read(p)
	if err != nil && !errors.Is(err, io.EOF) {
		r.err = err
	}
	return n, err
}
