package uploads

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"io"
	"strings"
	"testing"
	"time"

	"shoal/internal/catalog"
	"shoal/internal/storage/recording"
	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/clips"
)

// mp4Bomb returns an MP4 that references one frame n times, at four bytes per reference.
func mp4Bomb(t *testing.T, n uint32) []byte {
	t.Helper()
	b := clips.Encode(t, "-f lavfi -i nullsrc=s=640x360:r=25,geq=random(1)*255:128:128 -frames:v 1 -c:v libx264 -qp 4 -pix_fmt yuv420p one.mp4")
	b = bytes.Replace(b, []byte("edts"), []byte("free"), 1)
	put := func(box string, at int) { binary.BigEndian.PutUint32(b[bytes.Index(b, []byte(box))+4+at:], n) }
	put("stts", 8) // samples of equal duration
	put("stsz", 8) // samples of equal size
	size := bytes.Index(b, []byte("stsz")) + 4
	if one := b[size+4 : size+8]; binary.BigEndian.Uint32(one) == 0 {
		t.Fatal("the frame's size is in the per-sample table")
	}
	// Each chunk has one sample, and all chunks share one offset.
	stco := bytes.Index(b, []byte("stco"))
	more := bytes.Repeat(b[stco+12:stco+16], int(n-1))
	put("stco", 4)
	for _, box := range []string{"moov", "trak", "mdia", "minf", "stbl", "stco"} {
		at := b[bytes.Index(b, []byte(box))-4:]
		binary.BigEndian.PutUint32(at, binary.BigEndian.Uint32(at)+uint32(len(more)))
	}
	return append(b[:stco+16:stco+16], append(more, b[stco+16:]...)...)
}

// process uploads a file and returns the reason for its failure, if any.
func (w *fixture) process(t *testing.T, u *Uploads, file []byte) string {
	t.Helper()
	ctx, cancel := context.WithCancel(t.Context())
	done := make(chan error, 1)
	go func() { done <- u.Run(ctx) }()
	defer func() {
		cancel()
		if err := <-done; err != nil {
			t.Error(err)
		}
	}()
	id, err := u.Begin(ctx, 7, int64(len(file)), catalog.NewUpload{ChannelID: 7, Name: "A film"})
	if err == nil {
		_, err = u.Write(ctx, 7, id, 0, bytes.NewReader(file))
	}
	if err == nil {
		_, err = u.Complete(ctx, 7, id, nil)
	}
	assert.NoError(t, err)
	return <-w.made
}

// TestOutputSizeLimit checks that a small file with a huge output is stopped by the owner's quota,
// or by the limit on growth.
func TestOutputSizeLimit(t *testing.T) {
	t.Parallel()
	file := mp4Bomb(t, 20_000)
	for want, quota := range map[string]int64{catalog.ErrQuota.Text: 40 << 20, "far larger": 1 << 60} {
		w, peak := newFixture(t), int64(0)
		w.quota = quota
		u := w.open(t)
		u.Record = func(_ context.Context, flv io.Reader, _ string, _ func(time.Duration)) (recording.Summary, error) {
			n, err := io.Copy(io.Discard, flv)
			peak = max(peak, n)
			return recording.Summary{Duration: time.Duration(n), Bytes: n}, err
		}
		if reason := w.process(t, u, file); !strings.Contains(reason, want) {
			t.Errorf("%d bytes grew to %d: %q; want %q", len(file), peak, reason, want)
		}
	}
}

// TestFairness checks that one user's uploads cannot hold up other users or reserve all the space.
func TestFairness(t *testing.T) {
	t.Parallel()
	w := newFixture(t)
	u, ctx := w.open(t), t.Context()
	begin := func(user, size int64) (string, error) {
		return u.Begin(ctx, user, size, catalog.NewUpload{ChannelID: 7, Name: "A film"})
	}
	send := func(user int64) error {
		id, err := begin(user, 100)
		if err == nil {
			_, err = u.Write(ctx, user, id, 0, bytes.NewReader(fakeMP4(100)))
		}
		if err == nil {
			_, err = u.Complete(ctx, user, id, nil)
		}
		return err
	}
	for range maxFilesPerUser {
		assert.NoError(t, send(7))
	}
	if err := send(7); !errors.Is(err, ErrTooMany) {
		t.Errorf("upload over the per-user limit: %v", err)
	}
	w.now = w.now.Add(time.Minute)
	assert.NoError(t, send(8))
	if f, _ := u.reserveNext(); f == nil || f.User != 7 {
		t.Errorf("the first is %+v", f)
	}
	if u.queuedFiles()[0].User != 8 {
		t.Error("a later user waits for all of an earlier user's files")
	}
	w.quota = 1000
	_, err := begin(10, 600)
	assert.NoError(t, err)
	if _, err := begin(10, 600); !errors.Is(err, catalog.ErrQuota) {
		t.Errorf("incomplete uploads do not count towards the quota: %v", err)
	}
	w.quota, w.free = 1<<30, 1<<30
	_, err = begin(9, 500<<20)
	assert.NoError(t, err)
	if _, err := begin(8, 500<<20); !errors.Is(err, ErrNoSpace) {
		t.Errorf("the same space was reserved twice: %v", err)
	}
	w.now = w.now.Add(reservationTimeout)
	if _, err := begin(8, 500<<20); err != nil {
		t.Errorf("an idle upload keeps its reservation: %v", err)
	}
}
