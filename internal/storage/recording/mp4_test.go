package recording

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"testing/iotest"
	"time"

	"github.com/Eyevinn/mp4ff/mp4"

	"shoal/internal/media"
	"shoal/internal/testkit/assert"
)

// readDownload reads a whole download.
func readDownload(t testing.TB, m *MP4) []byte {
	t.Helper()
	r := m.Open()
	defer r.Close()
	b, err := io.ReadAll(r)
	assert.NoError(t, err)
	if int64(len(b)) != m.Size() {
		t.Fatalf("read %d bytes, but Size is %d", len(b), m.Size())
	}
	return b
}

// sample is a sample as mp4ff reads it.
type sample struct {
	dts, duration int64
	offset        int32
	payload       []byte
}

// samples parses a download with mp4ff and checks its sequence numbers.
func samples(t *testing.T, b []byte) (*mp4.File, map[uint32][]sample) {
	t.Helper()
	file, err := mp4.DecodeFile(bytes.NewReader(b))
	assert.NoError(t, err)
	trex := map[uint32]*mp4.TrexBox{}
	for _, x := range file.Init.Moov.Mvex.Trexs {
		trex[x.TrackID] = x
	}
	all := map[uint32][]sample{}
	var seq uint32
	for _, s := range file.Segments {
		for _, f := range s.Fragments {
			if seq++; f.Moof.Mfhd.SequenceNumber != seq {
				t.Fatalf("fragment %d has the sequence number %d", seq, f.Moof.Mfhd.SequenceNumber)
			}
			for _, traf := range f.Moof.Trafs {
				id := traf.Tfhd.TrackID
				full, err := f.GetFullSamples(trex[id])
				assert.NoError(t, err)
				for _, s := range full {
					all[id] = append(all[id], sample{int64(s.DecodeTime), int64(s.Dur), s.CompositionTimeOffset, s.Data})
				}
			}
		}
	}
	return file, all
}

// payloads returns a track's expected payloads. If the parameter sets change, keyframes include
// them.
func payloads(t *testing.T, specs []runSpec, all [][]*media.Segment, track uint32) []byte {
	var b []byte
	avcC := map[string]bool{}
	for _, k := range specs {
		if k.avcC != "" {
			avcC[k.avcC] = true
		}
	}
	for n, segments := range all {
		var sets []byte
		if len(avcC) > 1 {
			record := unhex(t, specs[n].avcC)
			sps := 2 + int(binary.BigEndian.Uint16(record[6:]))
			sets = append([]byte{0, 0}, record[6:6+sps]...)
			sets = append(append(sets, 0, 0), record[6+sps+1:]...)
			sets = sets[:2+sps+2+2+int(binary.BigEndian.Uint16(record[6+sps+1:]))]
		}
		for _, s := range segments {
			for _, p := range s.Parts {
				for _, c := range p.Chunks {
					if c.Track == track {
						if track == 1 && c.Independent {
							b = append(b, sets...)
						}
						b = append(b, c.Data[binary.BigEndian.Uint32(c.Data)+8:]...)
					}
				}
			}
		}
	}
	return b
}

func TestMP4(t *testing.T) {
	tests := []struct {
		name    string
		specs   []runSpec
		entries map[uint32]int // sample entries by track
		hole    time.Duration  // longest allowed gap between video samples
	}{
		{"one run", []runSpec{{epoch: 1, avcC: avcC180, aac: aac48, first: 1, segments: 4}}, map[uint32]int{1: 1, 2: 1}, 0},
		{"a clock that began long ago", []runSpec{{epoch: 1, avcC: avcC180, aac: aac48, first: 1, segments: 2, start: 50 * time.Hour}}, map[uint32]int{1: 1, 2: 1}, 0},
		{"audio begins earlier", []runSpec{{epoch: 1, avcC: avcC180, aac: aac48, first: 1, segments: 2, start: time.Second, audioAhead: -300 * time.Millisecond}}, map[uint32]int{1: 1, 2: 1}, 0},
		{"the encoder came back", []runSpec{
			{epoch: 1, avcC: avcC180, aac: aac48, first: 1, segments: 2},
			{epoch: 2, avcC: avcC180, aac: aac48, first: 3, segments: 2},
			{epoch: 2, index: 1, avcC: avcC180, aac: aac48, first: 5, segments: 2, start: time.Hour},
		}, map[uint32]int{1: 1, 2: 1}, 90 * time.Millisecond},
		{"another resolution", []runSpec{
			{epoch: 1, avcC: avcC180, aac: aac48, first: 1, segments: 2, audioLonger: 5},
			{epoch: 2, avcC: avcC360, aac: aac48, first: 3, segments: 2},
			{epoch: 3, avcC: avcC180, aac: aac48, first: 5, segments: 2},
		}, map[uint32]int{1: 2, 2: 1}, 500 * time.Millisecond},
		{"another sample rate", []runSpec{
			{epoch: 1, avcC: avcC180, aac: aac48, first: 1, segments: 2},
			{epoch: 2, avcC: avcC180, aac: aac44, first: 3, segments: 2},
		}, map[uint32]int{1: 1, 2: 2}, 100 * time.Millisecond},
		{"video comes later", []runSpec{
			{epoch: 1, aac: aac48, first: 1, segments: 2},
			{epoch: 1, index: 1, avcC: avcC180, aac: aac48, first: 3, segments: 2, start: 4096 * time.Millisecond},
		}, map[uint32]int{1: 1, 2: 1}, 100 * time.Millisecond},
		{"audio goes away", []runSpec{
			{epoch: 1, avcC: avcC180, aac: aac48, first: 1, segments: 2},
			{epoch: 2, avcC: avcC180, first: 3, segments: 2},
		}, map[uint32]int{1: 1, 2: 1}, 100 * time.Millisecond},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			r, all := record(t, tt.specs...)
			m, err := r.MP4(media.Main)
			assert.NoError(t, err)
			b := readDownload(t, m)
			file, got := samples(t, b)
			total := time.Duration(0)
			for _, trak := range file.Init.Moov.Traks {
				id, scale := trak.Tkhd.TrackID, trak.Mdia.Mdhd.Timescale
				if n := len(trak.Mdia.Minf.Stbl.Stsd.Children); n != tt.entries[id] {
					t.Errorf("track %d has %d sample entries, want %d", id, n, tt.entries[id])
				}
				kind := uint32(1)
				if trak.Mdia.Hdlr.HandlerType == "soun" {
					kind = 2
				}
				var payload []byte
				var end int64
				for n, s := range got[id] {
					hole := media.TicksToDuration(s.dts-end, scale)
					if n > 0 && (s.dts < end || hole > tt.hole || kind == 2 && s.dts != end) {
						t.Errorf("track %d, sample %d: it begins at %d, the one before ended at %d", id, n, s.dts, end)
					}
					end = s.dts + s.duration
				}
				got[id] = slices.DeleteFunc(got[id], isSilence)
				for _, s := range got[id] {
					payload = append(payload, s.payload...)
				}
				total = max(total, media.TicksToDuration(end, scale))
				if !bytes.Equal(payload, payloads(t, tt.specs, all, kind)) {
					t.Errorf("track %d: the samples differ from those served", id)
				}
			}
			if d := m.Duration() - total; d.Abs() > max(time.Millisecond, maxAudioOffset(len(all)-1)) {
				t.Errorf("the samples last %v, but Duration is %v", total, m.Duration())
			}
			if got := media.TicksToDuration(file.Init.Moov.Mvex.Mehd.FragmentDuration, file.Init.Moov.Mvhd.Timescale); got < m.Duration() || got > m.Duration()+time.Millisecond {
				t.Errorf("mehd duration = %v, want %v", got, m.Duration())
			}
			checkSidx(t, b, file, m)
			checkSync(t, file, got, all)
		})
	}
}

// checkSidx checks that the references are contiguous to the end of the file, that each starts at a
// moof, and that their durations add up.
func checkSidx(t *testing.T, b []byte, file *mp4.File, m *MP4) {
	t.Helper()
	if len(file.Sidxs) != len(file.Init.Moov.Traks) {
		t.Fatalf("%d sidx boxes for %d tracks", len(file.Sidxs), len(file.Init.Moov.Traks))
	}
	at := int64(bytes.Index(b, []byte("sidx"))) - 4
	for n, x := range file.Sidxs {
		if x.ReferenceID != file.Init.Moov.Traks[n].Tkhd.TrackID || x.Timescale != file.Init.Moov.Traks[n].Mdia.Mdhd.Timescale {
			t.Errorf("sidx %d is of track %d, with the timescale %d", n, x.ReferenceID, x.Timescale)
		}
		at += int64(x.Size())
		to := at + int64(x.FirstOffset)
		var ticks uint64
		for n, ref := range x.SidxRefs {
			if string(b[to+4:to+8]) != "moof" {
				t.Fatalf("reference %d points to byte %d, which is not a moof", n, to)
			}
			if ref.StartsWithSAP != 1 {
				t.Errorf("reference %d does not start with a SAP", n)
			}
			to += int64(ref.ReferencedSize)
			ticks += uint64(ref.SubSegmentDuration)
		}
		if to != int64(len(b)) {
			t.Errorf("the references end at %d of %d bytes", to, len(b))
		}
		total := media.TicksToDuration(int64(x.EarliestPresentationTime+ticks), x.Timescale)
		if d := total - m.Duration(); d < -time.Millisecond || d > time.Millisecond {
			t.Errorf("sidx lasts %v, the file %v", total, m.Duration())
		}
	}
}

// maxAudioOffset returns how far a download may move the audio of run n: by rounding in the first
// run, and by half a frame after a join.
func maxAudioOffset(n int) time.Duration {
	const rounding = 50 * time.Microsecond
	if n == 0 {
		return rounding
	}
	return 512*time.Second/44100 + rounding
}

// isSilence reports whether a sample was inserted. The recorded ones have at least 50 bytes.
func isSilence(s sample) bool { return len(s.payload) < 50 }

// checkSync checks that each run keeps its offset between audio and video.
func checkSync(t *testing.T, file *mp4.File, got map[uint32][]sample, all [][]*media.Segment) {
	t.Helper()
	scale := map[string]uint32{}
	byKind := map[string][]sample{}
	for _, trak := range file.Init.Moov.Traks {
		kind := trak.Mdia.Hdlr.HandlerType
		scale[kind], byKind[kind] = trak.Mdia.Mdhd.Timescale, got[trak.Tkhd.TrackID]
	}
	video, audio := 0, 0
	for n, segments := range all {
		var v, a *media.Chunk
		var frames, audioFrames int
		for _, s := range segments {
			for _, p := range s.Parts {
				for _, c := range p.Chunks {
					switch {
					case c.Track == 1:
						if frames++; v == nil {
							v = c
						}
					case c.Track == 2:
						if audioFrames += 4; a == nil {
							a = c
						}
					}
				}
			}
		}
		if v != nil && a != nil {
			before := v.Start() - a.Start()
			after := media.TicksToDuration(byKind["vide"][video].dts, scale["vide"]) - media.TicksToDuration(byKind["soun"][audio].dts, scale["soun"])
			if d := after - before; d.Abs() > maxAudioOffset(n) {
				t.Errorf("run %d: the audio offset was %v and is now %v", n, before, after)
			}
		}
		video, audio = video+frames, audio+audioFrames
	}
}

// TestReader reads a download with every kind of read and seek.
func TestReader(t *testing.T) {
	r, _ := record(t,
		runSpec{epoch: 1, avcC: avcC180, aac: aac48, first: 1, segments: 2},
		runSpec{epoch: 2, avcC: avcC360, aac: aac48, first: 3, segments: 2},
		runSpec{epoch: 3, avcC: avcC360, first: 5, segments: 2},
		runSpec{epoch: 4, avcC: avcC360, aac: aac44, first: 7, segments: 1, fallback: true},
	)
	m, err := r.MP4(media.Main)
	assert.NoError(t, err)
	want := readDownload(t, m)
	reader := m.Open()
	defer reader.Close()
	if err := iotest.TestReader(reader, want); err != nil {
		t.Error(err)
	}
	random := rand.New(rand.NewPCG(1, 2))
	for range 2000 {
		at := random.Int64N(m.Size())
		n := 1 + random.IntN(5000)
		_, err := reader.Seek(at, io.SeekStart)
		assert.NoError(t, err)
		got := make([]byte, n)
		k, err := io.ReadFull(reader, got)
		if err != nil && !errors.Is(err, io.ErrUnexpectedEOF) {
			t.Fatal(err)
		}
		if rest := want[at:min(at+int64(n), m.Size())]; !bytes.Equal(got[:k], rest) {
			t.Fatalf("read of %d bytes at %d returned %d wrong bytes", n, at, k)
		}
	}
	for _, tt := range []struct {
		offset int64
		whence int
	}{{-1, io.SeekStart}, {-m.Size() - 1, io.SeekEnd}, {0, 3}} {
		if _, err := reader.Seek(tt.offset, tt.whence); err == nil {
			t.Errorf("Seek(%d, %d) succeeded", tt.offset, tt.whence)
		}
	}
}

// TestPieces continues a recording in a second piece with the same init. Without a gap, timestamps
// must not shift.
func TestPieces(t *testing.T) {
	dir := t.TempDir()
	k := runSpec{epoch: 1, avcC: avcC180, aac: aac48, first: 1, segments: 4}
	all := k.cut(t)
	write(t, dir, media.Main, all[:2])
	write(t, dir, media.Main, all[2:]) // its first segment is not marked as a discontinuity
	r, err := Open(dir)
	assert.NoError(t, err)
	m, err := r.MP4(media.Main)
	assert.NoError(t, err)
	file, got := samples(t, readDownload(t, m))
	for id, list := range got {
		for n := 1; n < len(list); n++ {
			if end := list[n-1].dts + list[n-1].duration; list[n].dts != end {
				t.Errorf("track %d, sample %d begins at %d, the one before ended at %d", id, n, list[n].dts, end)
			}
		}
	}
	checkSidx(t, readDownload(t, m), file, m)
}

// TestManySegments has more segments than a sidx may have references.
func TestManySegments(t *testing.T) {
	r, all := record(t,
		runSpec{epoch: 1, avcC: avcC180, aac: aac48, first: 1, segments: 22},
		runSpec{epoch: 2, avcC: avcC180, aac: aac48, first: 23, segments: 5},
	)
	m, err := r.mp4(media.Main, 10)
	assert.NoError(t, err)
	b := readDownload(t, m)
	file, got := samples(t, b)
	if refs := len(file.Sidxs[0].SidxRefs); refs != 6+2 { // of four segments each
		t.Errorf("%d references for 22 and 5 segments", refs)
	}
	if len(got[1]) != 50*(len(all[0])+len(all[1])) {
		t.Errorf("%d video frames", len(got[1]))
	}
	checkSidx(t, b, file, m)
}

func TestMP4Refuses(t *testing.T) {
	empty, err := Open(t.TempDir())
	assert.NoError(t, err)
	if _, err := empty.MP4(media.Main); !errors.Is(err, ErrEmpty) {
		t.Errorf("empty recording: %v", err)
	}
	for name, damage := range map[string]func(b []byte) []byte{
		"init":  func(b []byte) []byte { b[40] ^= 0xff; return b },
		"short": func(b []byte) []byte { return b[:len(b)-1] },
		"moof":  func(b []byte) []byte { b[bytes.LastIndex(b, []byte("tfhd"))] = 'x'; return b },
		"mdat":  func(b []byte) []byte { b[bytes.LastIndex(b, []byte("mdat"))-1]++; return b },
	} {
		r, _ := record(t, runSpec{epoch: 1, avcC: avcC180, first: 1, segments: 2})
		path := filepath.Join(r.Dir(), "main-1-init0.mp4")
		assert.NoError(t, os.WriteFile(path, damage(read(t, path)), 0o600))
		m, err := r.MP4(media.Main)
		if err == nil {
			reader := m.Open()
			_, err = io.Copy(io.Discard, reader)
			reader.Close()
		}
		if !errors.Is(err, ErrDamaged) {
			t.Errorf("%s: %v", name, err)
		}
	}
}

// TestReadAfterDelete keeps reading a recording that has been deleted.
func TestReadAfterDelete(t *testing.T) {
	r, _ := record(t, runSpec{epoch: 1, avcC: avcC180, aac: aac48, first: 1, segments: 20})
	m, err := r.MP4(media.Main)
	assert.NoError(t, err)
	want := readDownload(t, m)
	reader := m.Open()
	defer reader.Close()
	first := make([]byte, len(want)/2)
	_, err = io.ReadFull(reader, first)
	assert.NoError(t, err)
	assert.NoError(t, os.RemoveAll(r.Dir()))
	rest, err := io.ReadAll(reader)
	if err != nil || !bytes.Equal(append(first, rest...), want) {
		t.Errorf("%d bytes after the deletion, %v", len(rest), err)
	}
}

// BenchmarkDownload reads 10 minutes.
func BenchmarkDownload(b *testing.B) {
	r, _ := record(b,
		runSpec{epoch: 1, avcC: avcC180, aac: aac48, first: 1, segments: 150},
		runSpec{epoch: 2, avcC: avcC360, aac: aac48, first: 151, segments: 150},
	)
	m, err := r.MP4(media.Main)
	assert.NoError(b, err)
	b.SetBytes(m.Size())
	b.ReportAllocs()
	buffer := make([]byte, 32<<10)
	for b.Loop() {
		reader := m.Open()
		_, err := io.CopyBuffer(struct{ io.Writer }{io.Discard}, struct{ io.Reader }{reader}, buffer)
		assert.NoError(b, err)
		reader.Close()
	}
}

func ExampleMP4() {
	r, err := Open("/var/lib/shoal/recordings/7b1f3a52-9c1d-4e0a-8f5e-2f6a1c0d9e11")
	if err != nil {
		fmt.Println("not on this node")
		return
	}
	m, err := r.MP4(media.Main)
	if err != nil {
		return
	}
	reader := m.Open()
	defer reader.Close()
	fmt.Println(m.Size())
	// Output: not on this node
}
