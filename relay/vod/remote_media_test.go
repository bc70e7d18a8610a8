package vod

import (
	"bytes"
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"testing"

	"shoal/internal/storage/recording"
	"shoal/internal/testkit/assert"
)

// indexOnlyLibrary has only the indexes of its recordings locally.
type indexOnlyLibrary struct {
	*library
	indexes string
}

func (d indexOnlyLibrary) Open(session string) (*recording.Recording, error) {
	return recording.OpenRemote(filepath.Join(d.indexes, session), mediaDir(filepath.Join(d.dir, session)))
}

// mediaDir is the folder that has the media.
type mediaDir string

func (e mediaDir) Open(run string) (recording.Media, error) {
	return os.Open(filepath.Join(string(e), run+".mp4"))
}

// TestRemoteMedia checks that a replay with remote media is served like a local one.
func TestRemoteMedia(t *testing.T) {
	f := replayOf(t)
	local := f.replay()
	remote := indexOnlyLibrary{local, t.TempDir()}
	indexes, err := filepath.Glob(filepath.Join(f.dir, session, "*.idx"))
	if err != nil || len(indexes) < 4 {
		t.Fatal(indexes, err)
	}
	assert.NoError(t, os.Mkdir(filepath.Join(remote.indexes, session), 0o750))
	for _, path := range indexes {
		b, err := os.ReadFile(path)
		assert.NoError(t, err)
		assert.NoError(t, os.WriteFile(filepath.Join(remote.indexes, session, filepath.Base(path)), b, 0o640))
	}
	localServer, remoteServer := newServer(t, local, f.hub, nil), newServer(t, remote, f.hub, nil)
	for _, file := range []string{
		liveID + "-master.m3u8", liveID + "-main.m3u8", liveID + "-audio.m3u8", liveID + "-main-7-0-fragmented.mp4", liveID + "-audio-8-0-fragmented.mp4",
		liveID + "-180-fragmented.mp4", liveID + "-0-fragmented.mp4", "main-7-init0.mp4",
	} {
		for _, header := range [][]string{nil, {"Range", "bytes=100-1099"}, {"Range", "bytes=-7"}} {
			want, got := get(localServer, base+file, header...), get(remoteServer, base+file, header...)
			if got.Code != want.Code || !bytes.Equal(got.Body.Bytes(), want.Body.Bytes()) || got.Header().Get("ETag") != want.Header().Get("ETag") {
				t.Errorf("%s %v: status %d with %d bytes, %q; want %d with %d, %q", file, header, got.Code, got.Body.Len(), got.Header().Get("ETag"),
					want.Code, want.Body.Len(), want.Header().Get("ETag"))
			}
			if want.Code >= 400 {
				t.Errorf("%s %v: status %d", file, header, want.Code)
			}
		}
	}
}

// unavailableLibrary cannot open its recordings.
type unavailableLibrary struct{ *library }

func (unavailableLibrary) Open(string) (*recording.Recording, error) {
	return nil, fmt.Errorf("a test: %w", ErrUnavailable)
}

// failingMedia is a media store whose reads fail.
type failingMedia struct{}

func (failingMedia) Open(string) (recording.Media, error) { return failingMedia{}, nil }
func (failingMedia) ReadAt([]byte, int64) (int, error) {
	return 0, errors.New("a test: it does not answer")
}
func (failingMedia) Close() error { return nil }

// unreadableLibrary has indexes but cannot read media.
type unreadableLibrary struct{ *library }

func (m unreadableLibrary) Open(session string) (*recording.Recording, error) {
	return recording.OpenRemote(filepath.Join(m.dir, session), failingMedia{})
}

// TestStorageUnreachable checks that clients get an uncacheable response that asks them to retry.
func TestStorageUnreachable(t *testing.T) {
	f := replayOf(t)
	local := f.replay()
	for name, tt := range map[string]struct {
		library Library
		files   []string
	}{
		"no indexes": {unavailableLibrary{local}, []string{
			liveID + "-master.m3u8", liveID + "-main.m3u8", liveID + "-main-7-0-fragmented.mp4", liveID + "-180-fragmented.mp4", "main-7-init0.mp4", "main-7-3.mp4",
		}},
		"local indexes": {unreadableLibrary{local}, []string{liveID + "-main-7-0-fragmented.mp4", "main-7-init0.mp4"}},
	} {
		s := newServer(t, tt.library, f.hub, nil)
		for _, file := range tt.files {
			got := get(s, base+file)
			if h := got.Header(); got.Code != http.StatusServiceUnavailable || h.Get("Retry-After") != "5" || h.Get("Cache-Control") != "no-store" {
				t.Errorf("%s: %s: status %d, %v", name, file, got.Code, h)
			}
		}
	}
}
