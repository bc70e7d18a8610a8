//go:build linux

package acceptance

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/mediacheck"
	"shoal/internal/testkit/node"
	"shoal/internal/testkit/testenv"
)

// ffmpeg arguments for the sources and common codecs of the test files.
const (
	pictures = "-f lavfi -i testsrc2=size=192x108:rate=25 "
	short    = "-f lavfi -t 1 -i testsrc2=size=192x108:rate=25 "
	sound    = "-f lavfi -i sine=frequency=440:sample_rate=48000 "
	x264     = "-t 4 -c:v libx264 -preset ultrafast -pix_fmt yuv420p -g 50 "
	vp9      = "-t 4 -c:v libvpx-vp9 -deadline realtime -cpu-used 8 "
)

// uploadCase is a typical user's file and the expected result of uploading it.
type uploadCase struct {
	file          []byte
	duration      int // seconds, plus or minus one
	width, height int // 0 for audio only
	silent        bool
	failure       string // shown to the owner if processing fails
}

// rotateToPortrait sets the track header's matrix as a phone held upright does (ISO/IEC 14496-12,
// 8.3.2).
func rotateToPortrait(t *testing.T, mp4 []byte) []byte {
	t.Helper()
	const matrix = 4 + 40
	b := bytes.Clone(mp4)
	at := bytes.Index(b, []byte("tkhd"))
	if at < 0 || b[at+4] != 0 {
		t.Fatal("no version 0 track header")
	}
	for i, n := range []int32{0, 1 << 16, 0, -1 << 16, 0, 0, 108 << 16, 0, 1 << 30} {
		binary.BigEndian.PutUint32(b[at+matrix+4*i:], uint32(n))
	}
	return b
}

// uploadCases returns files as phones, cameras, browsers and editors write them, and damaged ones.
func uploadCases(t *testing.T) map[string]uploadCase {
	t.Helper()
	plain := encodeFile(t, "plain.mp4", nil, pictures+sound+x264+"-c:a aac")
	fastStart := encodeFile(t, "starts.mp4", plain, "-i FROM -c copy -movflags +faststart")
	webm := encodeFile(t, "recorded.webm", nil, pictures+sound+vp9+"-c:a libopus -live 1")
	return map[string]uploadCase{
		"MP4":                  {file: plain, duration: 4, width: 192, height: 108},
		"HEVC":                 {file: encodeFile(t, "hevc.mp4", nil, pictures+sound+"-t 4 -c:v libx265 -preset ultrafast -x265-params log-level=none -tag:v hvc1 -c:a aac"), duration: 4, width: 192, height: 108},
		"browser recording":    {file: webm, duration: 4, width: 192, height: 108},
		"odd dimensions":       {file: encodeFile(t, "odd.webm", nil, "-f lavfi -i testsrc2=size=161x91:rate=25 "+sound+vp9+"-c:a libopus"), duration: 4, width: 160, height: 90},
		"MP3":                  {file: encodeFile(t, "song.mp3", nil, sound+"-t 4 -c:a libmp3lame"), duration: 4},
		"upright":              {file: rotateToPortrait(t, plain), duration: 4, width: 108, height: 192},
		"screen recording":     {file: encodeFile(t, "screen.mp4", nil, pictures+sound+"-vf select='lt(mod(n,50),9)' -fps_mode vfr "+x264+"-c:a aac"), duration: 4, width: 192, height: 108},
		"long still frame":     {file: encodeFile(t, "slides.mp4", nil, pictures+sound+"-vf select='lt(t,1)+gte(t,21)' -fps_mode vfr "+x264+"-t 23 -c:a aac"), duration: 23, width: 192, height: 108},
		"long last frame":      {file: encodeFile(t, "last.webm", nil, short+sound+vp9+"-t 9 -c:a libopus -live 1"), duration: 9, width: 192, height: 108},
		"no audio":             {file: encodeFile(t, "silent.mp4", nil, pictures+x264), duration: 4, width: 192, height: 108, silent: true},
		"surround":             {file: encodeFile(t, "surround.mp4", nil, pictures+sound+x264+"-c:a aac -ac 6"), duration: 4, width: 192, height: 108},
		"trimmed":              {file: encodeFile(t, "cut.mp4", plain, "-ss 1 -i FROM -c copy"), duration: 3, width: 192, height: 108},
		"camera":               {file: encodeFile(t, "camera.mkv", nil, pictures+sound+"-t 4 -vf setfield=tff -c:v mpeg2video -flags +ilme+ildct -c:a pcm_s16le"), duration: 4, width: 192, height: 108},
		"camcorder":            {file: encodeFile(t, "camcorder.mts", nil, pictures+sound+x264+"-c:a ac3 -f mpegts -mpegts_m2ts_mode 1"), duration: 4, width: 192, height: 108},
		"AVI":                  {file: encodeFile(t, "old.avi", nil, pictures+sound+"-t 4 -c:v mpeg4 -bf 2 -c:a libmp3lame"), duration: 4, width: 192, height: 108},
		"H.264 in an AVI":      {file: encodeFile(t, "newer.avi", nil, pictures+sound+x264+"-bf 2 -c:a libmp3lame"), duration: 4, width: 192, height: 108},
		"FLAC":                 {file: encodeFile(t, "song.flac", nil, sound+"-t 4"), duration: 4},
		"truncated MP4":        {file: fastStart[:len(fastStart)*3/4], failure: "incomplete"},
		"truncated WebM":       {file: webm[:len(webm)*3/4], duration: 3, width: 192, height: 108},
		"the index is missing": {file: plain[:len(plain)*3/4], failure: "incomplete"},
		"no media":             {file: encodeFile(t, "subtitles.mkv", []byte("1\n00:00:00,000 --> 00:00:04,000\nHello\n"), "-f srt -i FROM"), failure: "no video or audio"},
	}
}

// TestUploadFormats checks that each file either becomes a playable video or fails with a helpful
// message.
//
//shoal:test studio
func TestUploadFormats(t *testing.T) {
	parallelHeavy(t, 30*time.Second)
	h := newSite(t, node.Options{})
	for name, s := range uploadCases(t) {
		res, text := h.uploadRange(h.beginUpload(name, len(s.file)), s.file, 0, len(s.file))
		if res.StatusCode != http.StatusOK {
			t.Errorf("%s: %d %s", name, res.StatusCode, text)
			continue
		}
		if created := h.createdVideo(text); s.failure != "" {
			if v := h.awaitProcessed(created.UUID, processingFailed); !strings.Contains(v.Shoal.Unmade, s.failure) {
				t.Errorf("%s: failure message = %q, want %q", name, v.Shoal.Unmade, s.failure)
			}
		} else {
			h.checkMatchesSource(h.awaitProcessed(created.UUID, published), &s)
		}
	}
	for name, file := range map[string][]byte{"text.mp4": []byte("Dear diary, this is no film, whatever its name says.\n"), "short.mp4": []byte("x")} {
		if res, text := h.uploadRange(h.beginUpload(name, len(file)), file, 0, len(file)); res.StatusCode != http.StatusUnsupportedMediaType || !bytes.Contains(text, []byte("Unsupported file format")) {
			t.Errorf("%s: %d %s", name, res.StatusCode, text)
		}
	}
	res, text, err := h.sendFile(http.MethodPost, "/api/v1/videos/upload-resumable", http.Header{"Content-Type": {"application/json"}, "X-Upload-Content-Length": {"0"}}, strings.NewReader("{}"), 2)
	if err != nil || res.StatusCode != http.StatusBadRequest {
		t.Errorf("an empty file: %v, %v: %s", res, err, text)
	}
}

// checkMatchesSource decodes a video to its end and compares it with the uploaded file. It must be
// a single run with no more frames than necessary.
func (h *site) checkMatchesSource(v video, s *uploadCase) {
	h.Helper()
	if len(v.StreamingPlaylists) != 1 || v.Duration < s.duration-1 || v.Duration > s.duration+1 {
		h.Errorf("%s: %+v", v.Name, v)
		return
	}
	from := v.StreamingPlaylists[0].PlaylistURL
	streams, _, err := mediacheck.FFProbe(waitContext(h.T), from)
	if err != nil {
		h.Errorf("%s: %v", v.Name, err)
		return
	}
	var width, height int
	hasAudio := false
	for _, one := range streams {
		width, height = max(width, one.Width), max(height, one.Height)
		hasAudio = hasAudio || one.Kind == "audio"
	}
	if width != s.width || height != s.height || hasAudio == s.silent {
		h.Errorf("%s: %+v; want %dx%d", v.Name, streams, s.width, s.height)
	}
	const maxDuration = 20 // seconds
	_, text, err := h.node.Get(waitContext(h.T), strings.Replace(from, "-master", "-main", 1))
	if err != nil || bytes.Count(text, []byte("#EXT-X-MAP")) != 1 {
		h.Errorf("%s: %v, %s", v.Name, err, text)
	}
	got, warnings, err := mediacheck.Decode(waitContext(h.T), from, maxDuration)
	if err != nil || warnings != "" || (got.Video > 0) != (s.width > 0) || s.width > 0 && got.Video < 24*(min(s.duration, maxDuration)-1) || !s.silent && got.Audio < 40*(s.duration-1) {
		h.Errorf("%s: %+v, %v, %s", v.Name, got, err, warnings)
	}
}

// TestKillDuringProcessing kills a node while it processes an upload. Processing must restart and
// leave no partial files.
func TestKillDuringProcessing(t *testing.T) {
	parallelHeavy(t, 5*time.Second)
	h := newSite(t, node.Options{})
	piece := encodeFile(t, "piece.mkv", nil, "-f lavfi -i testsrc2=size=426x240:rate=25 -t 2 -c:v mpeg4 -q:v 8")
	file := encodeFile(t, "film.mkv", piece, "-stream_loop 29 -i FROM -c copy")
	_, text := h.uploadRange(h.beginUpload("A long film", len(file)), file, 0, len(file))
	created := h.createdVideo(text)
	h.awaitProcessingStarted(created.UUID)
	h.node.Kill()
	if left := listFiles(t, h.node.Data, "uploads"); len(left) != 2 {
		t.Fatalf("processing finished before the node was killed: %q", left)
	}
	h = logInAsRoot(t, node.Start(t, node.Options{Data: h.node.Data}))
	h.checkMatchesSource(h.awaitProcessed(created.UUID, published), &uploadCase{duration: 60, width: 426, height: 240, silent: true})
	if err := assert.Await(waitContext(t), "the file is gone", func() error {
		if left := listFiles(t, h.node.Data, "uploads"); len(left) > 0 {
			return errors.New(strings.Join(left, ", "))
		}
		return nil
	}); err != nil {
		t.Error(err)
	}
	if all := listFiles(t, h.node.Data, "recordings"); len(all) != 1 {
		t.Errorf("recordings = %q, want one", all)
	}
}

// awaitProcessingStarted waits until part of an upload has been processed.
func (h *site) awaitProcessingStarted(uuid string) {
	h.Helper()
	if err := assert.Await(processingContext(h.T), "processing has started", func() error {
		var p struct {
			Stage   string
			Percent int
		}
		err := h.Call(h.Context(), http.MethodGet, "/api/v1/videos/"+uuid+"/transcoding", nil, &p)
		if err == nil && (p.Stage != "working" || p.Percent == 0) {
			err = errors.New(p.Stage)
		}
		return err
	}); err != nil {
		h.Fatalf("%v\n%s", err, h.node.Log())
	}
}

// listFiles lists a folder in a node's data directory.
func listFiles(t *testing.T, data, folder string) (names []string) {
	t.Helper()
	all, err := os.ReadDir(filepath.Join(data, folder))
	assert.NoError(t, err)
	for _, e := range all {
		names = append(names, e.Name())
	}
	return names
}

// TestProcessingFailover permanently kills a node while it processes an upload. The node with the
// file's replica must take over.
//
//shoal:test idle
func TestProcessingFailover(t *testing.T) {
	testenv.SoakOnly(t)
	parallel(t, 600*time.Second)
	h, second, witness := newSite(t, node.Options{}), node.Start(t, node.Options{}), node.Start(t, node.Options{})
	second.Join(waitContext(t), h.node, "media")
	witness.Join(waitContext(t), h.node, "witness")
	piece := encodeFile(t, "piece.mkv", nil, "-f lavfi -i testsrc2=size=426x240:rate=25 -t 2 -c:v mpeg4 -q:v 8")
	file := encodeFile(t, "film.mkv", piece, "-stream_loop 29 -i FROM -c copy")
	_, text := h.uploadRange(h.beginUpload("A long film", len(file)), file, 0, len(file))
	created := h.createdVideo(text)
	h.awaitProcessingStarted(created.UUID)
	assert.NoError(t, h.node.SuspendChildren())
	within := func(d time.Duration) context.Context {
		ctx, cancel := context.WithTimeout(t.Context(), d)
		t.Cleanup(cancel)
		return ctx
	}
	if err := assert.Await(within(5*time.Minute), "another node has a replica", func() error {
		if have := listFiles(t, second.Data, "uploads"); len(have) != 2 {
			return errors.New(strings.Join(have, ", "))
		}
		return nil
	}); err != nil {
		t.Fatalf("%v\n%s\n%s", err, h.node.Log(), second.Log())
	}
	h.node.Kill()
	other := &site{T: t, Account: h.At(second), node: second, channel: h.channel}
	if err := assert.Await(within(15*time.Minute), "the other node processes the upload", func() error {
		var v video
		if err := other.Call(t.Context(), http.MethodGet, "/api/v1/videos/"+created.UUID, nil, &v); err != nil || v.State.ID != published {
			return fmt.Errorf("the video's state is %d, %w", v.State.ID, err)
		}
		return nil
	}); err != nil {
		t.Fatalf("%v\n%s", err, second.Log())
	}
	other.checkMatchesSource(other.awaitProcessed(created.UUID, published), &uploadCase{duration: 60, width: 426, height: 240, silent: true})
}
