package vod

import (
	"context"
	"math"
	"net/http"
	"strings"
	"time"

	"shoal/internal/live/m3u8"
	"shoal/internal/storage/recording"
)

// Paths of web videos, as PeerTube calls ordinary (progressive) MP4 files. A file name follows.
const (
	WebVideoPrefix         = "/static/web-videos/"
	WebVideoDownloadPrefix = "/download/web-videos/"
)

const webVideoSuffix = ".mp4"

// AwaitUpgrade makes exports and redirects use fragmented MP4 until upgraded reports that every
// node serves web videos. It must be called before the server is used.
func (s *Server) AwaitUpgrade(upgraded func() bool) { s.upgraded = upgraded }

func (s *Server) hasWebVideos() bool { return s.upgraded == nil || s.upgraded() }

// webVideoName returns the name of a replay's progressive MP4. The height is 0 for audio only.
func webVideoName(uuid string, height int) string {
	return uuid + "-" + decimal(int64(height)) + webVideoSuffix
}

// parseWebVideo parses a file name of the form UUID-HEIGHT.mp4, UUID-audio.m4a (episodeFile),
// UUID-audio.mp3 (mp3File) or that of a LanguagePath. It reports whether the name is valid.
func (res *resource) parseWebVideo(file string) bool {
	if len(file) < uuidLength || !res.parseUUID(file[:uuidLength]) {
		return false
	}
	rest, hasDash := strings.CutPrefix(file[uuidLength:], "-")
	res.kind, res.progressive, res.mp3 = downloadKind, true, rest == mp3File
	if rest == episodeFile || rest == mp3File || res.parseLanguage(rest) {
		return hasDash
	}
	number, hasSuffix := strings.CutSuffix(rest, webVideoSuffix)
	height, isNumber := m3u8.ParseNumber(number, math.MaxUint16)
	res.height = int(height)
	return hasDash && hasSuffix && isNumber
}

// While a file's index is being collected, a response sends its first byte after firstByteDelay,
// and another one every keepAliveInterval. Nodes that forward a response give up after 30 s of
// silence, and nginx after 60 s.
const (
	firstByteDelay    = 2 * time.Second
	keepAliveInterval = 20 * time.Second
)

// keepAliveReader reads a file whose index may take minutes to collect, as that of a long recording
// from an earlier release does. The few dozen bytes before the index are known at once, so it
// returns them one at a time to keep the connection open. The work stops when ctx ends.
type keepAliveReader struct {
	*recording.Reader
	ctx   context.Context
	delay time.Duration // before the next such byte
}

func (r *keepAliveReader) Read(p []byte) (int, error) {
	for r.Available() < int64(len(p)) {
		isReady, err := r.prepare()
		if err != nil {
			return 0, err
		}
		if !isReady && r.Available() > 0 {
			r.delay = keepAliveInterval
			return r.Reader.Read(p[:1])
		}
	}
	return r.Reader.Read(p)
}

// prepare works on the index for at most r.delay. Running out of that time is not an error, but the
// end of r.ctx is.
func (r *keepAliveReader) prepare() (isReady bool, err error) {
	ctx, cancel := context.WithTimeout(r.ctx, r.delay)
	defer cancel()
	err = r.Prepare(ctx)
	if err != nil && ctx.Err() != nil {
		return false, r.ctx.Err()
	}
	return err == nil, err
}

// keepAliveWriter sends the single bytes of a keepAliveReader at once.
type keepAliveWriter struct{ http.ResponseWriter }

func (w keepAliveWriter) Write(p []byte) (int, error) {
	n, err := w.ResponseWriter.Write(p)
	if n == 1 {
		_ = http.NewResponseController(w.ResponseWriter).Flush() // the next write reports a failure
	}
	return n, err
}

// Unwrap supports http.ResponseController.
func (w keepAliveWriter) Unwrap() http.ResponseWriter { return w.ResponseWriter }
