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
	"shoal/internal/testkit/clips"
)

// swollen is an MP4 of one picture that says to have it n times: each time costs it four bytes.
func swollen(t *testing.T, n uint32) []byte {
	t.Helper()
	b := clips.Encode(t, "-f lavfi -i nullsrc=s=640x360:r=25,geq=random(1)*255:128:128 -frames:v 1 -c:v libx264 -qp 4 -pix_fmt yuv420p one.mp4")
	b = bytes.Replace(b, []byte("edts"), []byte("free"), 1)
	put := func(box string, at int) { binary.BigEndian.PutUint32(b[bytes.Index(b, []byte(box))+4+at:], n) }
	put("stts", 8) // samples of one length
	put("stsz", 8) // all of a size, which stands in the first place
	size := bytes.Index(b, []byte("stsz")) + 4
	if one := b[size+4 : size+8]; binary.BigEndian.Uint32(one) == 0 {
		t.Fatal("the picture's size is in the table")
	}
	// One chunk has one sample, and all are in the same place.
	stco := bytes.Index(b, []byte("stco"))
	more := bytes.Repeat(b[stco+12:stco+16], int(n-1))
	put("stco", 4)
	for _, box := range []string{"moov", "trak", "mdia", "minf", "stbl", "stco"} {
		at := b[bytes.Index(b, []byte(box))-4:]
		binary.BigEndian.PutUint32(at, binary.BigEndian.Uint32(at)+uint32(len(more)))
	}
	return append(b[:stco+16:stco+16], append(more, b[stco+16:]...)...)
}

// made uploads a file and says what became of it.
func (w *world) makes(t *testing.T, u *Uploads, file []byte) string {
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
	if err != nil {
		t.Fatal(err)
	}
	return <-w.made
}

// TestSwollen has a small file that would fill the disk end where its owner has no more room, and where it is absurd.
func TestSwollen(t *testing.T) {
	t.Parallel()
	file := swollen(t, 20_000)
	for want, quota := range map[string]int64{catalog.ErrQuota.Text: 40 << 20, "far larger": 1 << 60} {
		w, most := newWorld(t), int64(0)
		w.quota = quota
		u := w.open(t)
		u.Record = func(_ context.Context, flv io.Reader, _ string, _ func(time.Duration)) (recording.Summary, error) {
			n, err := io.Copy(io.Discard, flv)
			most = max(most, n)
			return recording.Summary{Duration: time.Duration(n), Bytes: n}, err
		}
		if why := w.makes(t, u, file); !strings.Contains(why, want) {
			t.Errorf("of %d bytes became %d: %q; want %q", len(file), most, why, want)
		}
	}
}

// TestTurns lets nobody's files keep those of others waiting, nor their room.
func TestTurns(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	u, ctx := w.open(t), t.Context()
	begin := func(user, size int64) (string, error) {
		return u.Begin(ctx, user, size, catalog.NewUpload{ChannelID: 7, Name: "A film"})
	}
	send := func(user int64) error {
		id, err := begin(user, 100)
		if err == nil {
			_, err = u.Write(ctx, user, id, 0, bytes.NewReader(film(100)))
		}
		if err == nil {
			_, err = u.Complete(ctx, user, id, nil)
		}
		return err
	}
	for range maxFilesPerUser {
		if err := send(7); err != nil {
			t.Fatal(err)
		}
	}
	if err := send(7); !errors.Is(err, ErrTooMany) {
		t.Errorf("one more than a user may have here: %v", err)
	}
	w.now = w.now.Add(time.Minute)
	if err := send(8); err != nil {
		t.Fatal(err)
	}
	if f, _ := u.reserveNext(); f == nil || f.User != 7 {
		t.Errorf("the first is %+v", f)
	}
	if u.queuedFiles()[0].User != 8 {
		t.Error("who came later waits for all files of another")
	}
	w.quota = 1000
	if _, err := begin(10, 600); err != nil {
		t.Fatal(err)
	}
	if _, err := begin(10, 600); !errors.Is(err, catalog.ErrQuota) {
		t.Errorf("what comes does not count: %v", err)
	}
	w.quota, w.free = 1<<30, 1<<30
	if _, err := begin(9, 500<<20); err != nil {
		t.Fatal(err)
	}
	if _, err := begin(8, 500<<20); !errors.Is(err, ErrNoSpace) {
		t.Errorf("the same room twice: %v", err)
	}
	w.now = w.now.Add(reservationTimeout)
	if _, err := begin(8, 500<<20); err != nil {
		t.Errorf("of a file nothing comes, and it keeps all room: %v", err)
	}
}
