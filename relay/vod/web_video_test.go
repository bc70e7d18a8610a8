package vod

import (
	"bytes"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"shoal/internal/storage/recording"
	"shoal/internal/testkit/assert"
)

const (
	webVideo         = WebVideoPrefix + liveID + "-180.mp4"
	webVideoDownload = WebVideoDownloadPrefix + liveID + "-180.mp4"
	webEpisode       = WebVideoPrefix + liveID + "-audio.m4a"
)

func isProgressive(file []byte) bool {
	return bytes.Contains(file[:64], []byte("moov")) && !bytes.Contains(file, []byte("mvex"))
}

func TestWebVideo(t *testing.T) {
	f := replayOf(t)
	l := f.replay()
	s := newServer(t, l, f.hub, nil)
	for path, contentType := range map[string]string{webVideo: "video/mp4", webVideoDownload: "video/mp4", webEpisode: "audio/mp4"} {
		whole := get(s, path)
		file, h := whole.Body.Bytes(), whole.Header()
		if whole.Code != http.StatusOK || !isProgressive(file) || h.Get("Content-Type") != contentType {
			t.Fatalf("%s: status %d, %v", path, whole.Code, h)
		}
		if got := do(s, "HEAD", path).Header().Get("Content-Length"); got != decimal(int64(len(file))) {
			t.Errorf("%s has %d bytes, but HEAD reports %s", path, len(file), got)
		}
		if isAttachment := strings.HasPrefix(h.Get("Content-Disposition"), "attachment"); isAttachment != (path == webVideoDownload) {
			t.Errorf("%s: %v", path, h)
		}
		if part := get(s, path, "Range", "bytes=1000-29999", "If-Range", h.Get("ETag")); !bytes.Equal(part.Body.Bytes(), file[1000:30000]) {
			t.Errorf("%s: a range has the status %d, or wrong bytes", path, part.Code)
		}
	}
	if get(s, webVideo).Header().Get("ETag") == get(s, base+DownloadName(liveID, 180)).Header().Get("ETag") {
		t.Error("the fragmented file has the same ETag")
	}

	v := l.videos[liveID]
	v.Download = false
	l.videos[liveID] = v
	if saved, played := get(s, webVideoDownload), get(s, webVideo); saved.Code != http.StatusForbidden || played.Code != http.StatusOK {
		t.Errorf("with downloads disabled, the statuses are %d and %d", saved.Code, played.Code)
	}
}

func TestPrivateWebVideo(t *testing.T) {
	f := replayOf(t)
	s := newServer(t, f.replay(), f.hub, tokenGate{})
	for _, path := range []string{webVideo, webVideoDownload, webEpisode} {
		if w := get(s, path); w.Code != http.StatusForbidden {
			t.Errorf("%s without a token: status %d", path, w.Code)
		}
		if w := get(s, path+"?"+tokenQuery); w.Code != http.StatusOK || w.Header().Get("Cache-Control") != privateRevalidate {
			t.Errorf("%s with a token: status %d, %v", path, w.Code, w.Header())
		}
	}
}

func TestExportAwaitsUpgrade(t *testing.T) {
	f := replayOf(t)
	for _, upgraded := range []bool{false, true} {
		s, w := newServer(t, f.replay(), f.hub, nil), httptest.NewRecorder()
		s.AwaitUpgrade(func() bool { return upgraded })
		assert.NoError(t, s.ServeExport(w, httptest.NewRequest("GET", "/", nil), Export{UUID: liveID, Height: 180}))
		if isProgressive(w.Body.Bytes()) != upgraded {
			t.Errorf("upgraded = %t, but the export is of the other kind", upgraded)
		}
	}
}

// slowLibrary takes 0.1 s for each read of media.
type slowLibrary struct{ *library }

func (l slowLibrary) Open(session string) (*recording.Recording, error) {
	dir := filepath.Join(l.dir, session)
	return recording.OpenRemote(dir, slowMedia{dir: mediaDir(dir)})
}

type slowMedia struct {
	recording.Media
	dir mediaDir
}

func (m slowMedia) Open(run string) (_ recording.Media, err error) {
	m.Media, err = m.dir.Open(run)
	return m, err
}

func (m slowMedia) ReadAt(p []byte, offset int64) (int, error) {
	time.Sleep(100 * time.Millisecond)
	return m.Media.ReadAt(p, offset)
}

// flushTimer records when a response is flushed.
type flushTimer struct {
	*httptest.ResponseRecorder
	times []time.Time
}

func (w *flushTimer) Flush() { w.times = append(w.times, time.Now()) }

// TestSlowIndex downloads a recording without sample caches, as earlier releases made them.
func TestSlowIndex(t *testing.T) {
	f := replayOf(t)
	want := get(newServer(t, f.replay(), f.hub, nil), webVideo).Body.Bytes()
	recording.RemoveCaches(filepath.Join(f.dir, session))
	synctest.Test(t, func(t *testing.T) {
		w := &flushTimer{ResponseRecorder: httptest.NewRecorder()}
		newServer(t, slowLibrary{f.replay()}, f.hub, nil).ServeHTTP(w, httptest.NewRequest("GET", webVideo, nil))
		if !bytes.Equal(w.Body.Bytes(), want) || len(w.times) < 2 {
			t.Fatalf("got %d of %d bytes, with %d flushes", w.Body.Len(), len(want), len(w.times))
		}
		if silence := w.times[1].Sub(w.times[0]); silence >= 30*time.Second {
			t.Errorf("the response was silent for %v", silence)
		}
	})
}
