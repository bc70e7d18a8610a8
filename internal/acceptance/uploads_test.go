//go:build linux

//shoal:test studio

package acceptance

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"mime/multipart"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/clips"
	"shoal/internal/testkit/mediacheck"
	"shoal/internal/testkit/node"
)

// processingFailed is PeerTube's state for an upload that could not be processed.
const processingFailed = 7

// encodeSample encodes an 8 s file with ffmpeg.
func encodeSample(t *testing.T, name, args string) []byte {
	t.Helper()
	return encodeFile(t, name, nil, "-f lavfi -i testsrc2=size=320x180:rate=25 -f lavfi -i sine=frequency=440:sample_rate=48000 -t 8 "+args)
}

// encodeFile runs ffmpeg, on the input from if it is not nil, and returns the output file.
func encodeFile(t *testing.T, name string, from []byte, args string) []byte {
	t.Helper()
	args = strings.NewReplacer("-c:a aac", "-c:a aac -aac_coder fast", "FROM", "input").Replace(args)
	return clips.Convert(t, from, args+" "+name)
}

// sendFile sends a request with a file as its body and reads the response.
func (h *site) sendFile(method, path string, header http.Header, body io.Reader, length int64) (*http.Response, []byte, error) {
	h.Helper()
	res, err := h.Send(waitContext(h.T), method, path, header, body, length)
	if err != nil {
		return nil, nil, err
	}
	defer res.Body.Close()
	text, err := io.ReadAll(res.Body)
	return res, text, err
}

// beginUpload starts a resumable upload and returns its URL.
func (h *site) beginUpload(name string, size int) string {
	h.Helper()
	about := fmt.Sprintf(`{"name":%q,"channelId":%d,"filename":"film.mp4"}`, name, h.channel)
	res, text, err := h.sendFile(http.MethodPost, "/api/v1/videos/upload-resumable",
		http.Header{"Content-Type": {"application/json"}, "X-Upload-Content-Length": {fmt.Sprint(size)}}, strings.NewReader(about), int64(len(about)))
	if err != nil || res.StatusCode != http.StatusCreated {
		h.Fatalf("begin an upload: %v, %v: %s", res, err, text)
	}
	return res.Header.Get("Location")
}

// uploadRange uploads a byte range of a file.
func (h *site) uploadRange(to string, file []byte, from, until int) (*http.Response, []byte) {
	h.Helper()
	span := fmt.Sprintf("bytes %d-%d/%d", from, until-1, len(file))
	if from == until {
		span = fmt.Sprintf("bytes */%d", len(file))
	}
	res, text, err := h.sendFile(http.MethodPut, to, http.Header{"Content-Range": {span}}, bytes.NewReader(file[from:until]), int64(until-from))
	assert.NoError(h, err)
	return res, text
}

// createdVideo returns the video in an upload's response.
func (h *site) createdVideo(text []byte) video {
	h.Helper()
	var reply struct{ Video video }
	if err := json.Unmarshal(text, &reply); err != nil || reply.Video.UUID == "" {
		h.Fatalf("no video: %s", text)
	}
	return reply.Video
}

// processingContext bounds upload processing, which runs at idle priority and is slow beside other
// tests.
func processingContext(t *testing.T) context.Context {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 5*waitTimeout)
	t.Cleanup(cancel)
	return ctx
}

// awaitProcessed waits until an upload has been processed.
func (h *site) awaitProcessed(uuid string, state int) (v video) {
	h.Helper()
	if err := assert.Await(processingContext(h.T), "the upload is processed", func() error {
		v = video{}
		if err := h.Call(h.Context(), http.MethodGet, "/api/v1/videos/"+uuid, nil, &v); err != nil {
			return err
		}
		if v.State.ID != state {
			return errors.New("not yet")
		}
		return nil
	}); err != nil {
		h.Fatalf("%v: %+v\n%s", err, v, h.node.Log())
	}
	return v
}

// checkDecodes decodes a video to its end.
func (h *site) checkDecodes(v video) {
	h.Helper()
	if v.Duration != 8 || len(v.StreamingPlaylists) != 1 || len(v.StreamingPlaylists[0].Files) != 1 {
		h.Fatalf("the video: %+v", v)
	}
	got, warnings, err := mediacheck.Decode(waitContext(h.T), v.StreamingPlaylists[0].PlaylistURL, 20)
	if err != nil || warnings != "" || got.Video < 195 || got.Video > 201 || got.Audio < 370 {
		h.Errorf("%s: %+v, %v, %s", v.Name, got, err, warnings)
	}
}

// TestUploads interrupts an upload and resumes it through another node. It also uploads a file that
// needs transcoding, and invalid files.
func TestUploads(t *testing.T) {
	parallelHeavy(t, 10*time.Second)
	h, second := newSite(t, node.Options{}), node.Start(t, node.Options{})
	second.Join(waitContext(t), h.node, "media")
	other := &site{T: t, Account: h.At(second), node: second, channel: h.channel}
	file := encodeSample(t, "film.mp4", "-c:v libx264 -preset ultrafast -pix_fmt yuv420p -g 50 -c:a aac")
	to, half := h.beginUpload("A film", len(file)), len(file)/2

	// The connection fails halfway through the file.
	_, _, err := h.sendFile(http.MethodPut, to, http.Header{"Content-Range": {fmt.Sprintf("bytes 0-%d/%d", len(file)-1, len(file))}},
		io.MultiReader(bytes.NewReader(file[:half]), failingReader{}), int64(len(file)))
	if err == nil {
		t.Fatal("the interrupted upload succeeded")
	}
	// Like a client, query the offset and send the rest until the upload completes. The first half
	// may not be on disk yet.
	var text []byte
	if err := assert.Await(waitContext(t), "the upload resumes through another node", func() error {
		have := 0
		res, body := other.uploadRange(to, file, 0, 0)
		if _, err := fmt.Sscanf(res.Header.Get("Range"), "bytes=0-%d", &have); err != nil || res.StatusCode != http.StatusPermanentRedirect {
			return fmt.Errorf("query the offset: %d, %v: %s", res.StatusCode, res.Header, body)
		}
		if res, text = other.uploadRange(to, file, have+1, len(file)); res.StatusCode != http.StatusOK {
			return fmt.Errorf("send the rest: %d %s", res.StatusCode, text)
		}
		return nil
	}); err != nil {
		t.Fatalf("%v\n%s\n%s", err, second.Log(), h.node.Log())
	}
	created := h.createdVideo(text)
	if _, text := other.uploadRange(to, file, 0, 0); h.createdVideo(text).UUID != created.UUID {
		t.Errorf("the repeated request returned a different video: %s", text)
	}
	h.checkDecodes(h.awaitProcessed(created.UUID, published))
	var progress struct{ Stage, Node string }
	if other.mustCall(http.MethodGet, "/api/v1/videos/"+created.UUID+"/transcoding", nil, &progress); progress.Stage != "made" || progress.Node == "" {
		t.Errorf("processing status on another node: %+v", progress)
	}

	// Upload a file that needs transcoding, in a single request.
	var form bytes.Buffer
	w := multipart.NewWriter(&form)
	part, err := w.CreateFormFile("videofile", "film.webm")
	if err == nil {
		_, err = part.Write(encodeSample(t, "film.webm", "-c:v libvpx-vp9 -deadline realtime -cpu-used 8 -c:a libopus"))
	}
	assert.NoError(t, errors.Join(err, w.WriteField("name", "A WebM"), w.WriteField("channelId", fmt.Sprint(h.channel)), w.Close()))
	res, text, err := h.sendFile(http.MethodPost, "/api/v1/videos/upload", http.Header{"Content-Type": {w.FormDataContentType()}}, &form, int64(form.Len()))
	if err != nil || res.StatusCode != http.StatusOK {
		t.Fatalf("%v, %v: %s", res, err, text)
	}
	h.checkDecodes(h.awaitProcessed(h.createdVideo(text).UUID, published))

	// Upload a file that is not a video, and one that only starts like one.
	local := filepath.Join(t.TempDir(), "local.mp4")
	assert.NoError(t, os.WriteFile(local, file, 0o600))
	playlist := []byte("#EXTM3U\n#EXT-X-TARGETDURATION:10\n#EXTINF:10,\nfile://" + local + "\n#EXT-X-ENDLIST\n")
	if res, text := h.uploadRange(h.beginUpload("No film", len(playlist)), playlist, 0, len(playlist)); res.StatusCode != http.StatusUnsupportedMediaType {
		t.Errorf("a playlist: %d %s", res.StatusCode, text)
	}
	noise := append(bytes.Clone(file[:64]), playlist...)
	_, text = h.uploadRange(h.beginUpload("Noise", len(noise)), noise, 0, len(noise))
	h.awaitProcessed(h.createdVideo(text).UUID, processingFailed)

	h.mustCall(http.MethodPut, "/api/v1/videos/"+created.UUID+"/captions/fr", []byte("1\n00:00:01,000 --> 00:00:02,000\nBonjour <b>vous</b>\n"), nil)
	var list struct {
		Data []struct {
			Path string `json:"captionPath"`
		} `json:"data"`
	}
	h.mustCall(http.MethodGet, "/api/v1/videos/"+created.UUID+"/captions", nil, &list)
	if len(list.Data) != 1 {
		t.Fatalf("captions: %+v", list)
	}
	if _, text, err := h.node.Get(waitContext(t), h.node.URL(list.Data[0].Path)); err != nil || !strings.Contains(string(text), "00:00:01.000 --> 00:00:02.000\nBonjour <b>vous</b>\n") {
		t.Errorf("captions: %s, %v", text, err)
	}
}

// failingReader simulates a broken connection.
type failingReader struct{}

func (failingReader) Read([]byte) (int, error) { return 0, errors.New("connection lost") }
