package recording

import (
	"bytes"
	"context"
	"errors"
	"io"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/Eyevinn/mp4ff/mp4"

	"shoal/internal/media"
	"shoal/internal/testkit/assert"
)

func progressiveOf(t testing.TB, r *Recording) *MP4 {
	t.Helper()
	m, err := r.ProgressiveMP4(media.Main)
	assert.NoError(t, err)
	return m
}

func reopen(t testing.TB, r *Recording) *Recording {
	t.Helper()
	again, err := Open(r.Dir())
	assert.NoError(t, err)
	return again
}

// tableSamples returns a track's samples as mp4ff finds them in a progressive MP4.
func tableSamples(t *testing.T, file []byte, trak *mp4.TrakBox) (all []sample) {
	t.Helper()
	stbl := trak.Mdia.Minf.Stbl
	for n := uint32(1); n <= trak.GetNrSamples(); n++ {
		dts, duration, err := stbl.Stts.GetDecodeTime(n)
		assert.NoError(t, err)
		ranges, err := trak.GetRangesForSampleInterval(n, n)
		assert.NoError(t, err)
		s := sample{dts: int64(dts), duration: int64(duration), payload: file[ranges[0].Offset:][:ranges[0].Size]}
		if stbl.Ctts != nil {
			s.offset = stbl.Ctts.GetCompositionTimeOffset(n)
		}
		all = append(all, s)
	}
	return all
}

// checkMatchesFragmented checks that r's progressive MP4 has the samples of its fragmented one, at
// the same times. It returns the progressive file.
func checkMatchesFragmented(t *testing.T, r *Recording) []byte {
	t.Helper()
	fragmented, err := r.MP4(media.Main)
	assert.NoError(t, err)
	_, wantTracks := samples(t, readDownload(t, fragmented))
	b := readDownload(t, progressiveOf(t, r))
	file, err := mp4.DecodeFile(bytes.NewReader(b))
	assert.NoError(t, err)
	var boxes []string
	for _, box := range file.Children {
		boxes = append(boxes, box.Type())
	}
	if !slices.Equal(boxes, []string{"ftyp", "moov", "free", "mdat"}) || file.Moov.Mvex != nil || len(file.Moov.Traks) != len(wantTracks) {
		t.Fatalf("the file has the boxes %v and %d tracks", boxes, len(file.Moov.Traks))
	}
	if got := fragmented.ProgressiveSize(); got != int64(len(b)) {
		t.Errorf("ProgressiveSize = %d, want %d", got, len(b))
	}
	var shifts []time.Duration // of each track, against the fragmented file
	for _, trak := range file.Moov.Traks {
		got, want := tableSamples(t, b, trak), wantTracks[trak.Tkhd.TrackID]
		if len(got) != len(want) {
			t.Fatalf("track %d has %d samples, want %d", trak.Tkhd.TrackID, len(got), len(want))
		}
		for i, s := range got {
			drift := s.dts - (want[i].dts - want[0].dts)
			if max(drift, -drift) > 1 || s.offset != want[i].offset || !bytes.Equal(s.payload, want[i].payload) {
				t.Fatalf("track %d, sample %d: the data differs, or the time by %d ticks", trak.Tkhd.TrackID, i, drift)
			}
		}
		edits := trak.Edts.Elst[0].Entries
		shift := media.TicksToDuration(want[0].dts+edits[len(edits)-1].MediaTime, trak.Mdia.Mdhd.Timescale)
		if len(edits) > 1 {
			shift -= media.TicksToDuration(int64(edits[0].SegmentDuration), file.Moov.Mvhd.Timescale)
		}
		shifts = append(shifts, shift)
	}
	if slices.Max(shifts)-slices.Min(shifts) > time.Millisecond {
		t.Errorf("the tracks have moved by %v", shifts)
	}
	return b
}

func TestProgressiveMP4(t *testing.T) {
	both := func(epoch, first uint64, avcC, aac string) runSpec {
		return runSpec{epoch: epoch, first: first, segments: 2, avcC: avcC, aac: aac}
	}
	for name, specs := range map[string][]runSpec{
		"several blocks":     {{epoch: 1, avcC: avcC180, aac: aac48, first: 1, segments: 2*segmentsPerBlock + 3}},
		"audio only":         {both(1, 1, "", aac48), both(2, 3, "", aac48)},
		"video only":         {both(1, 1, avcC180, "")},
		"audio starts early": {{epoch: 1, avcC: avcC180, aac: aac48, segments: 2, start: time.Hour, audioAhead: -300 * time.Millisecond}},
		"video starts late":  {both(1, 1, "", aac48), both(2, 3, avcC180, aac48)},
		"audio pauses":       {both(1, 1, avcC180, aac48), both(2, 3, avcC180, ""), both(3, 5, avcC180, aac48)},
		"video pauses":       {both(1, 1, avcC180, aac48), both(2, 3, "", aac48), both(3, 5, avcC180, aac48)},
		"another resolution": {both(1, 1, avcC180, aac48), both(2, 3, avcC360, aac48), both(3, 5, avcC180, aac48)},
		"another rate":       {both(1, 1, avcC180, aac48), both(2, 3, avcC180, aac44)},
		"muted fallback":     {both(1, 1, avcC180, aac48), {epoch: 2, first: 3, segments: 2, avcC: avcC180, aac: aac44, fallback: true}},
	} {
		t.Run(name, func(t *testing.T) {
			r, _ := record(t, specs...)
			checkRanges(t, progressiveOf(t, r), checkMatchesFragmented(t, r))
		})
	}
}

// checkRanges reads random ranges, most of them in the header.
func checkRanges(t *testing.T, m *MP4, want []byte) {
	t.Helper()
	random := rand.New(rand.NewPCG(1, 2))
	r := m.Open()
	defer r.Close()
	for range 50 {
		from := random.Int64N(min(2*m.mediaOffset(), m.Size()))
		got := make([]byte, min(1+random.Int64N(3000), m.Size()-from))
		_, err := r.Seek(from, io.SeekStart)
		assert.NoError(t, err)
		_, err = io.ReadFull(r, got)
		assert.NoError(t, err)
		if !bytes.HasPrefix(want[from:], got) {
			t.Fatalf("the %d bytes at %d differ", len(got), from)
		}
	}
}

// TestProgressiveTrim also checks that a trim replaces the tables of the whole recording.
func TestProgressiveTrim(t *testing.T) {
	r, _ := record(t, runSpec{epoch: 1, avcC: avcC180, aac: aac48, first: 1, segments: 6})
	whole := checkMatchesFragmented(t, r)
	epoch := media.Epoch{N: 1}
	section, err := r.Section(Section{From: Position{epoch, 3}, To: Position{epoch, 5}, Modified: 1})
	assert.NoError(t, err)
	if trimmed := checkMatchesFragmented(t, section); len(trimmed) > len(whole)*35/100 {
		t.Errorf("a third of the recording takes %d of %d bytes", len(trimmed), len(whole))
	}
}

// TestProgressiveGaps compares replicas that have split a recording with gaps into different runs.
func TestProgressiveGaps(t *testing.T) {
	spec := runSpec{epoch: 1, avcC: avcC180, aac: aac48, first: 1, segments: segmentsPerBlock + 6}
	segments := spec.cut(t)
	for _, gap := range []int{2, 3, 10} {
		segments[gap].Parts, segments[gap].Size = nil, 0
	}
	replica := func(runs ...[]*media.Segment) *Recording {
		dir := tempDir(t)
		for _, run := range runs {
			write(t, dir, media.Main, run)
		}
		r, err := Open(dir)
		assert.NoError(t, err)
		return r
	}
	one, split := replica(segments), replica(segments[:7], segments[7:])
	if !bytes.Equal(checkMatchesFragmented(t, one), checkMatchesFragmented(t, split)) {
		t.Error("the replicas' files differ")
	}
	if progressiveOf(t, one).Fingerprint() != progressiveOf(t, split).Fingerprint() {
		t.Error("the replicas' fingerprints differ")
	}
}

func TestProgressiveTags(t *testing.T) {
	r, _ := record(t, runSpec{epoch: 1, avcC: avcC180, first: 1, segments: 2})
	plain := progressiveOf(t, r)
	tagged, err := plain.WithTags(Tags{Title: "Keynote"})
	assert.NoError(t, err)
	var found [][]sample
	for _, m := range []*MP4{plain, tagged} {
		b := readDownload(t, m)
		file, err := mp4.DecodeFile(bytes.NewReader(b))
		assert.NoError(t, err)
		found = append(found, tableSamples(t, b, file.Moov.Trak))
		if bytes.Contains(b, []byte("Keynote")) != (m == tagged) {
			t.Error("only the tagged file should have the title")
		}
	}
	if !slices.EqualFunc(found[0], found[1], func(a, b sample) bool { return bytes.Equal(a.payload, b.payload) }) {
		t.Error("the tags have changed the samples")
	}
	if plain.Fingerprint() == tagged.Fingerprint() {
		t.Error("the tags have not changed the fingerprint")
	}
}

// TestProgressiveLargeOffsets moves the samples beyond 4 GiB, by adding to the header's padding.
func TestProgressiveLargeOffsets(t *testing.T) {
	r, segments := record(t, runSpec{epoch: 1, avcC: avcC180, first: 1, segments: 2})
	m := progressiveOf(t, r)
	m.progressive.headerSize += 5 << 30
	m.size += 5 << 30
	reader := m.Open()
	defer reader.Close()
	_, err := reader.Seek(int64(len(m.head)), io.SeekStart)
	assert.NoError(t, err)
	moov, err := mp4.DecodeBox(0, reader)
	assert.NoError(t, err)
	_, err = reader.Seek(int64(moov.(*mp4.MoovBox).Trak.Mdia.Minf.Stbl.Co64.ChunkOffset[1]), io.SeekStart)
	assert.NoError(t, err)
	got, err := io.ReadAll(reader)
	assert.NoError(t, err)
	if !bytes.Equal(got, payloads(t, nil, [][]*media.Segment{segments[0][1:]}, 1)) {
		t.Error("the last chunk's offset is wrong")
	}
}

// countedMedia counts the reads of a recording's media.
type countedMedia struct {
	Media
	dir   string
	reads *int
}

func (m countedMedia) Open(run string) (_ Media, err error) {
	m.Media, err = openMedia(m.dir, nil, run)
	return m, err
}

func (m countedMedia) ReadAt(p []byte, offset int64) (int, error) {
	*m.reads++
	return m.Media.ReadAt(p, offset)
}

// readsForHeader returns how often a newly opened recording reads its media for a header.
func readsForHeader(t *testing.T, dir string) (reads int) {
	t.Helper()
	r, err := OpenRemote(dir, countedMedia{dir: dir, reads: &reads})
	assert.NoError(t, err)
	m := progressiveOf(t, r)
	reads = 0
	file := m.Open()
	defer file.Close()
	_, err = io.CopyN(io.Discard, file, m.mediaOffset())
	assert.NoError(t, err)
	return reads
}

func TestSampleCache(t *testing.T) {
	r, _ := record(t, runSpec{epoch: 1, avcC: avcC180, aac: aac48, first: 1, segments: 5})
	if reads := readsForHeader(t, r.Dir()); reads > 0 {
		t.Errorf("a new recording's header needs %d reads of media", reads)
	}
	want := readDownload(t, progressiveOf(t, r))
	path := filepath.Join(r.Dir(), SampleCacheFile(media.Main))
	intact := read(t, path)
	flipped := bytes.Clone(intact)
	flipped[len(flipped)/2]++
	for name, cache := range map[string][]byte{"empty": nil, "cut short": intact[:len(intact)-9], "damaged": flipped} {
		assert.NoError(t, os.WriteFile(path, cache, 0o640))
		if !bytes.Equal(readDownload(t, progressiveOf(t, reopen(t, r))), want) {
			t.Errorf("%s: the file differs", name)
		}
		if reads := readsForHeader(t, r.Dir()); reads > 0 {
			t.Errorf("%s: the next header needs %d reads of media", name, reads)
		}
	}

	RemoveCaches(r.Dir())
	r.FillSampleCache(t.Context(), media.Main)
	if !bytes.Equal(read(t, path), intact) {
		t.Error("the filled cache differs from the recorder's")
	}

	RemoveCaches(r.Dir())
	assert.NoError(t, os.Mkdir(path, 0o750)) // like a full disk, this fails every write
	if !bytes.Equal(readDownload(t, progressiveOf(t, reopen(t, r))), want) {
		t.Error("without a cache, the file differs")
	}
}

// briefContext ends after it has been checked a few times.
type briefContext struct {
	context.Context
	checks int
}

func (c *briefContext) Err() error {
	c.checks++
	if c.checks > 2 {
		return context.DeadlineExceeded
	}
	return nil
}

func TestPrepareResumes(t *testing.T) {
	r, _ := record(t, runSpec{epoch: 1, avcC: avcC180, aac: aac48, first: 1, segments: 7})
	want := readDownload(t, progressiveOf(t, reopen(t, r)))
	RemoveCaches(r.Dir())
	for range 3 {
		err := progressiveOf(t, r).Open().Prepare(&briefContext{Context: t.Context()})
		if !errors.Is(err, context.DeadlineExceeded) {
			t.Fatalf("got %v, want a timeout", err)
		}
	}
	assert.NoError(t, progressiveOf(t, r).Open().Prepare(&briefContext{Context: t.Context()}))
	if !bytes.Equal(readDownload(t, progressiveOf(t, r)), want) {
		t.Error("the file differs")
	}
}

// FuzzSampleCache checks that any bytes can be parsed, and do not hide the records after them.
func FuzzSampleCache(f *testing.F) {
	var segment segmentSamples
	chunk, err := parseFragment(cutBox(moof(1, 2, 90000, 4, 1024, nonSync, -7, 50), "moof"))
	assert.NoError(f, err)
	segment.addChunk(&chunk)
	e := entry{Segment: Segment{SHA256: digest{1}}}
	record := appendSampleRecord(nil, &e, &segment)
	f.Add(record[:30])
	f.Add(segment.append(nil))
	f.Fuzz(func(t *testing.T, junk []byte) {
		var parsed, again segmentSamples
		if parsed.parse(junk) {
			encoded := parsed.append(nil)
			if again.parse(encoded) && !bytes.Equal(again.append(nil), encoded) {
				t.Error("the samples change when they are encoded again")
			}
		}
		// The junk may borrow from the first copy to complete a record of its own.
		found := locateSampleRecords(bytes.NewReader(slices.Concat(junk, record, record)))
		if found[sampleKey{1}].size != len(record) {
			t.Errorf("the record was not found: %v", found)
		}
	})
}
