package vod

import (
	"bytes"
	"context"
	"crypto/sha1"
	"io"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

// slowFile takes a second to seek.
type slowFile struct{ io.ReadSeeker }

func (slowFile) Close() error { return nil }

func (f slowFile) Seek(offset int64, whence int) (int64, error) {
	time.Sleep(time.Second)
	return f.ReadSeeker.Seek(offset, whence)
}

func TestPieceHasherSharesAndPacesWork(t *testing.T) {
	data := make([]byte, 2*minPieceLength+1)
	_, _ = rand.NewChaCha8([32]byte{}).Read(data)
	var want string
	for piece := range slices.Chunk(data, minPieceLength) {
		sum := sha1.Sum(piece)
		want += string(sum[:])
	}
	synctest.Test(t, func(t *testing.T) {
		var reads atomic.Int32
		open := func() io.ReadSeekCloser { reads.Add(1); return slowFile{bytes.NewReader(data)} }
		h, began := newPieceHasher(), time.Now()
		hash := func(ctx context.Context, f fileVersion) (sums string, err error) {
			for err == nil && len(sums) < f.pieces()*sha1.Size {
				sums, err = h.extend(ctx, f, sums, open)
			}
			return sums, err
		}
		files := []fileVersion{{"a", int64(len(data))}, {"b", int64(len(data))}}
		ctx, cancel := context.WithTimeout(t.Context(), 1500*time.Millisecond)
		defer cancel()
		if _, err := hash(ctx, files[0]); err == nil {
			t.Error("hashing outlived its request")
		}
		var clients sync.WaitGroup
		for _, f := range slices.Repeat(files, 10) {
			clients.Go(func() {
				if got, err := hash(t.Context(), f); got != want || err != nil {
					t.Errorf("hashes %x, %v; want %x", got, err, want)
				}
			})
		}
		clients.Wait()
		if took := time.Since(began); reads.Load() != 6 || took != 11*time.Second {
			t.Errorf("%d reads in %v, want 6 reads and 5 pauses of a second each", reads.Load(), took)
		}
		if _, err := hash(t.Context(), fileVersion{"a", int64(len(data)) + 1}); err == nil {
			t.Error("a truncated file was hashed")
		}
	})
}

func TestPieceCount(t *testing.T) {
	for size, want := range map[int64]int{1: 1, 1 << 20: 1, 1<<20 + 1: 2, 4<<30 + 1: 2049, 64 << 30: maxPieces} {
		if got := (fileVersion{size: size}).pieces(); got != want {
			t.Errorf("%d bytes: %d pieces, want %d", size, got, want)
		}
	}
}

func FuzzParseTorrent(f *testing.F) {
	for _, end := range []string{"-720-hls.torrent", "-0720-hls.torrent", "-720", "-720.torrent", "-main-7-1-hls.torrent"} {
		f.Add(liveID + end)
	}
	f.Fuzz(func(t *testing.T, name string) {
		a, ok := parseTorrent(TorrentPrefix + name)
		want := strings.TrimSuffix(DownloadName(a.uuid, a.height), fileSuffix) + "-hls.torrent"
		if a.progressive {
			want = strings.Replace(want, "-hls", "", 1)
		}
		if ok && name != want {
			t.Errorf("%q is accepted as %q", name, want)
		}
	})
}
