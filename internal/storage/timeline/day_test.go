package timeline

import (
	"context"
	"crypto/sha256"
	"flag"
	"io/fs"
	"path/filepath"
	"runtime"
	"runtime/debug"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/google/uuid"

	"shoal/internal/catalog"
	"shoal/internal/media"
	"shoal/internal/sys/retry"
	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/recordings"
	"shoal/internal/testkit/testenv"
)

var dayLength = flag.Duration("day", 0, "length of TestWholeDay's longer recording, a multiple of 96 s; it needs 2.9 GB an hour")

// cost is what an edit has taken.
type cost struct {
	time                 time.Duration
	heap, disk, recorded int64 // in bytes
}

// TestWholeDay cuts a 3 Mbit/s recording with two languages into twelve talks, and one of four times its length.
//
//shoal:test delivery norace
func TestWholeDay(t *testing.T) {
	length := testenv.Scale(96*time.Second, 64*time.Minute)
	if testenv.Bench() {
		length = 8 * time.Hour
	}
	if *dayLength > 0 {
		length = *dayLength
	}
	var costs []cost
	for _, length := range []time.Duration{length / 4, length} {
		t.Run(length.String(), func(t *testing.T) {
			c := cutDay(t, recordings.Day{Length: length, Talks: 12, BitRate: 3e6})
			t.Logf("%.0f MB took %v, %.1f MB of heap and %.0f MB of disk",
				float64(c.recorded)/1e6, c.time, float64(c.heap)/1e6, float64(c.disk)/1e6)
			costs = append(costs, c)
		})
	}
	if len(costs) < 2 {
		return // a subtest has failed or was skipped
	}
	short, long := costs[0], costs[1]
	if long.disk > long.recorded*105/100 || long.heap > 4*short.heap+8e6 {
		t.Errorf("got %+v and %+v, want the space of one copy, and memory that grows no faster than the recording", short, long)
	}
	testenv.Within(t, "four times the length", long.time, 6*short.time)
}

func cutDay(t *testing.T, day recordings.Day) cost {
	ctx, r := t.Context(), newRoom(t, true)
	start, session := clock("9:00"), uuid.NewString()
	r.saveProgram(day.Program(start))
	_, err := r.catalog.BeginSession(ctx, catalog.NewSession{UUID: session, Video: r.stream.UUID, At: start, MaxLives: 1, MaxUser: 1})
	assert.NoError(t, err)
	dir, err := r.service.Files.Recording(session)
	assert.NoError(t, err)
	day.Write(t, dir)
	entry := r.finishRecording(session)
	_, err = r.catalog.EndSession(ctx, catalog.EndSession{UUID: session, At: start.Add(day.Length), Recording: &entry})
	assert.NoError(t, err)
	before := r.checksums()

	var preview Preview
	c := measure(t, r.data, func() { preview = r.apply(r.timeline().Proposal.Parts) })
	c.recorded = entry.Bytes
	parts := r.timeline().Parts
	if len(parts) != day.Talks || preview.Bytes != entry.Bytes {
		t.Errorf("got %d parts, which were to need %d of %d bytes", len(parts), preview.Bytes, entry.Bytes)
	}
	after := r.checksums()
	for _, id := range []media.RenditionID{media.Main, media.AudioOnly, french, german} {
		if len(before[id]) == 0 || !slices.Equal(after[id], before[id]) {
			t.Errorf("the parts have %d segments of %s, which differ from the day's %d", len(after[id]), id, len(before[id]))
		}
	}
	return c
}

// checksums lists those of each rendition's segments, through all parts. An edit has verified them
// against the media that it wrote.
func (r *room) checksums() map[media.RenditionID][][sha256.Size]byte {
	all := map[media.RenditionID][][sha256.Size]byte{}
	for _, part := range r.timeline().Parts {
		rec, err := r.service.Files.Open(r.video(part.Video).Recordings[0].Session)
		assert.NoError(r, err)
		for _, id := range rec.Renditions() {
			for _, run := range rec.Runs(id) {
				segments, err := rec.Segments(run, 0, rec.Len(run))
				assert.NoError(r, err)
				for _, s := range segments {
					all[id] = append(all[id], s.SHA256)
				}
			}
		}
	}
	return all
}

// measure returns the time that f takes, and the most that it adds to the heap and to a directory.
func measure(t *testing.T, dir string, f func()) (c cost) {
	defer debug.SetGCPercent(debug.SetGCPercent(10)) // so that little of the heap is garbage
	runtime.GC()
	sample := func() (heap, disk int64) {
		var stats runtime.MemStats
		runtime.ReadMemStats(&stats)
		_ = filepath.Walk(dir, func(_ string, info fs.FileInfo, err error) error {
			if err == nil { // files come and go
				disk += info.Size()
			}
			return nil
		})
		return int64(stats.HeapAlloc), disk
	}
	baseHeap, baseDisk := sample()
	ctx, stop := context.WithCancel(t.Context())
	var sampling sync.WaitGroup
	sampling.Go(func() {
		for range retry.Poll(ctx, 50*time.Millisecond) {
			heap, disk := sample()
			c.heap, c.disk = max(c.heap, heap-baseHeap), max(c.disk, disk-baseDisk)
		}
	})
	began := time.Now()
	defer func() { stop(); sampling.Wait(); c.time = time.Since(began).Round(time.Millisecond) }()
	f()
	return
}
