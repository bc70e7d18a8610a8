package recording

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"shoal/internal/media"
	"shoal/internal/testkit/assert"
)

// newListing returns a run of 100-byte segments. Torn segments have other sizes, because Repair
// guessed their boundaries.
func newListing(epoch, first uint64, n int, torn ...int64) Listing {
	run := Run{Rendition: media.Main, Epoch: media.Epoch{N: epoch}, First: first, InitSize: 50}
	if first != 1 {
		run.Piece = pieceAt(first)
	}
	run.deriveFields()
	l := Listing{Run: run}
	at := int64(50)
	for i := range n {
		e := entry{Segment: Segment{Number: first + uint64(i), Offset: at, Size: 100, Start: time.Duration(first+uint64(i)) * time.Second, Duration: time.Second}}
		if k := i - (n - len(torn)); k >= 0 {
			e.Size = torn[k]
		}
		at += e.Size
		l.entries = append(l.entries, e)
	}
	return l
}

// TestMissing plans merges. A piece is written as name=from[first:end), a cut as name<n.
func TestMissing(t *testing.T) {
	for _, tt := range []struct {
		name       string
		have, from []Listing
		want       string
	}{
		{"nothing anywhere", nil, nil, ""},
		{"all", nil, []Listing{newListing(7, 1, 10), newListing(8, 11, 5)}, "main-7-init0=main-7-init0[1:11) main-8-init0.11=main-8-init0.11[11:16)"},
		{"nothing", []Listing{newListing(7, 1, 10)}, nil, ""},
		{"the same", []Listing{newListing(7, 1, 10)}, []Listing{newListing(7, 1, 10)}, ""},
		{"less", []Listing{newListing(7, 1, 10)}, []Listing{newListing(7, 3, 5)}, ""},
		{"the end", []Listing{newListing(7, 1, 10)}, []Listing{newListing(7, 1, 12)}, "main-7-init0.11=main-7-init0[11:13)"},
		{"the start", []Listing{newListing(7, 3, 8)}, []Listing{newListing(7, 1, 10)}, "main-7-init0=main-7-init0[1:3)"},
		{"both ends", []Listing{newListing(7, 3, 5)}, []Listing{newListing(7, 1, 10)}, "main-7-init0=main-7-init0[1:3) main-7-init0.8=main-7-init0[8:11)"},
		{"a hole", []Listing{newListing(7, 1, 3), newListing(7, 6, 5)}, []Listing{newListing(7, 1, 12)}, "main-7-init0.4=main-7-init0[4:6) main-7-init0.11=main-7-init0[11:13)"},
		{"from two runs", []Listing{newListing(7, 4, 3)}, []Listing{newListing(7, 1, 5), newListing(7, 8, 2)}, "main-7-init0=main-7-init0[1:4) main-7-init0.8=main-7-init0.8[8:10)"},
		{"another epoch", []Listing{newListing(7, 1, 10)}, []Listing{newListing(8, 11, 5)}, "main-8-init0.11=main-8-init0.11[11:16)"},
		{"ours is torn", []Listing{newListing(7, 1, 10, 40)}, []Listing{newListing(7, 1, 10)}, "main-7-init0.10=main-7-init0[10:11) main-7-init0<9"},
		{"ours is torn to more segments", []Listing{newListing(7, 1, 11, 40, 50)}, []Listing{newListing(7, 1, 12)}, "main-7-init0.10=main-7-init0[10:13) main-7-init0<9"},
		{"ours is torn, and there is more of it here", []Listing{newListing(7, 1, 10, 40), newListing(7, 11, 2)}, []Listing{newListing(7, 1, 10)}, "main-7-init0.10=main-7-init0[10:11) main-7-init0<9"},
		{"theirs is torn", []Listing{newListing(7, 1, 10)}, []Listing{newListing(7, 1, 10, 40)}, ""},
		{"theirs is torn to more segments", []Listing{newListing(7, 1, 10)}, []Listing{newListing(7, 1, 11, 60, 40)}, ""},
		{"the only local segment is torn", []Listing{newListing(7, 1, 1, 40)}, []Listing{newListing(7, 1, 2)}, "main-7-init0=main-7-init0[1:3)"},
		{"a later run's only segment is torn", []Listing{newListing(7, 1, 4), newListing(7, 5, 1, 40)}, []Listing{newListing(7, 1, 6)}, "main-7-init0.5=main-7-init0[5:7)"},
		{"a crash before the cut", []Listing{newListing(7, 1, 10, 40), newListing(7, 10, 1)}, []Listing{newListing(7, 1, 10)}, "main-7-init0<9"},
		{"a crash before the cut, alone", []Listing{newListing(7, 1, 10, 40), newListing(7, 10, 1)}, nil, "main-7-init0<9"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			m := PlanMerge(tt.have, tt.from)
			var got []string
			for _, p := range m.Pieces {
				got = append(got, fmt.Sprintf("%s=%s[%d:%d)", p.Run.Name, p.From, p.entries[0].Number, p.entries[len(p.entries)-1].Number+1))
				if p.Run.First != p.entries[0].Number {
					t.Errorf("piece %s begins with %d", p.Run.Name, p.Run.First)
				}
			}
			for _, c := range m.Cuts {
				got = append(got, fmt.Sprintf("%s<%d", c.Run.Name, c.N))
			}
			if got := strings.Join(got, " "); got != tt.want {
				t.Errorf("got %q; want %q", got, tt.want)
			}
		})
	}
}

// TestOldPieces checks that new names do not collide with the counted piece names of earlier
// releases.
func TestOldPieces(t *testing.T) {
	old := newListing(7, 20, 5)
	old.Run.Piece = 4
	old.Run.deriveFields()
	m := PlanMerge([]Listing{old}, []Listing{newListing(7, 4, 3)})
	if len(m.Pieces) != 1 || m.Pieces[0].Run.Name != "main-7-init0.5" || m.Pieces[0].Run.First != 4 {
		t.Errorf("%+v", m.Pieces)
	}
}

func listings(t testing.TB, dir string) []Listing {
	t.Helper()
	r, err := Open(dir)
	assert.NoError(t, err)
	all, damaged, err := r.Listings()
	if err != nil || damaged != 0 {
		t.Fatal(damaged, err)
	}
	return all
}

// merge copies the segments that one folder lacks from another, and returns the number of bytes.
func merge(t testing.TB, to, from string) int64 {
	t.Helper()
	var have []Listing
	if _, err := os.Stat(to); err == nil {
		have = listings(t, to)
	}
	m := PlanMerge(have, listings(t, from))
	var sum int64
	for i := range m.Pieces {
		p := &m.Pieces[i]
		sum += pull(t, p, to, from, p.Bytes())
	}
	assert.NoError(t, m.ApplyCuts(to))
	return sum
}

// pull copies up to limit bytes of a piece, and finishes it if it is complete.
func pull(t testing.TB, p *Piece, to, from string, limit int64) (n int64) {
	t.Helper()
	source := read(t, from, p.From+mediaExt)
	g, err := OpenPieceWriter(to+".part", p)
	assert.NoError(t, err)
	for g.Received() < p.Bytes() && n < limit {
		at, available := p.SourceOffset(g.Received())
		some := min(available, limit-n, 1000)
		_, err := g.Write(source[at : at+some])
		assert.NoError(t, err)
		n += some
	}
	if g.Received() < p.Bytes() {
		assert.NoError(t, g.Close())
		return n
	}
	assert.NoError(t, g.Finish(to))
	return n
}

var baseRun = runSpec{epoch: 7, avcC: avcC180, aac: aac48, first: 1, segments: 12}

// TestMergeWhole checks that a copied recording of two epochs is byte-identical.
func TestMergeWhole(t *testing.T) {
	r, _ := record(t, baseRun, runSpec{epoch: 8, avcC: avcC360, aac: aac44, first: 13, segments: 3})
	to := filepath.Join(tempDir(t), "copy")
	merge(t, to, r.Dir())
	copied, err := Open(to)
	assert.NoError(t, err)
	copied.FillSampleCache(t.Context(), media.Main)
	files, err := os.ReadDir(r.Dir())
	assert.NoError(t, err)
	if len(files) != 5 { // two runs and the sample cache
		t.Fatal(files)
	}
	for _, f := range files {
		if !bytes.Equal(read(t, r.Dir(), f.Name()), read(t, to, f.Name())) {
			t.Errorf("%s differs", f.Name())
		}
	}
	if n := merge(t, to, r.Dir()); n != 0 {
		t.Errorf("a second merge copied %d bytes", n)
	}
}

// TestMergeEnds merges a copy that lacks the start with one that lacks the end.
func TestMergeEnds(t *testing.T) {
	all := baseRun.cut(t)
	want := served(all...)
	whole, _ := record(t, baseRun)
	movie, err := whole.MP4(media.Main)
	assert.NoError(t, err)
	wholeSize := movie.Size()
	early, late := tempDir(t), tempDir(t)
	write(t, early, media.Main, all[:9])
	write(t, late, media.Main, all[3:])
	// The early copy's last segment is half written.
	x := listings(t, early)[0]
	last := x.entries[8]
	assert.NoError(t, errors.Join(os.Truncate(filepath.Join(early, x.Run.Name+mediaExt), last.Offset+last.Size/2)))
	if report, err := Repair(early); err != nil || report.Clean() {
		t.Fatal(report, err)
	}
	before := listings(t, late)[0]
	was := read(t, late, before.Run.Name+mediaExt)
	for _, direction := range [][2]string{{early, late}, {late, early}} {
		merge(t, direction[0], direction[1])
	}
	if got := read(t, late, before.Run.Name+mediaExt); before.Run.Name != "main-7-init0.4" || !bytes.Equal(got, was) {
		t.Errorf("the existing run %s has changed", before.Run.Name)
	}
	for _, dir := range []string{early, late} {
		r, err := Open(dir)
		assert.NoError(t, err)
		next := uint64(1)
		var got []byte
		for _, run := range r.Runs(media.Main) {
			file := read(t, dir, run.Name+mediaExt)
			segments, err := r.Segments(run, 0, r.Len(run))
			assert.NoError(t, err)
			for _, s := range segments {
				if s.Number != next {
					t.Errorf("segment %d follows %d", s.Number, next-1)
				}
				next++
				got = append(got, file[s.Offset:s.Offset+s.Size]...)
			}
		}
		if !bytes.Equal(got, want) {
			t.Errorf("the merged recording has %d bytes; want %d", len(got), len(want))
		}
		if report, err := Repair(dir); err != nil || !report.Clean() {
			t.Errorf("the merged recording is not clean: %+v, %v", report, err)
		}
		if s := r.Summary(); s.Duration < 24*time.Second || s.Duration > 24*time.Second+200*time.Millisecond {
			t.Errorf("duration = %v", s.Duration)
		}
		if sum := SummaryOf(listings(t, dir)); sum != r.Summary() {
			t.Errorf("summary of the listings = %+v, want the recording's %+v", sum, r.Summary())
		}
		if m, err := r.MP4(media.Main); err != nil || m.Size() < wholeSize || m.Size() > wholeSize+4096 {
			t.Errorf("the merged download has %d bytes, want about %d: %v", m.Size(), wholeSize, err)
		}
	}
}

// TestMergeResumes interrupts a merge at many offsets.
func TestMergeResumes(t *testing.T) {
	r, _ := record(t, baseRun)
	to := filepath.Join(tempDir(t), "copy")
	p := &PlanMerge(nil, listings(t, r.Dir())).Pieces[0]
	var n int64
	for range 7 {
		n += pull(t, p, to, r.Dir(), p.Bytes()/6)
		if _, err := os.Stat(filepath.Join(to, p.Run.Name+indexExt)); (err == nil) != (n >= p.Bytes()) {
			t.Errorf("after %d of %d bytes: %v", n, p.Bytes(), err)
		}
		if n >= p.Bytes() {
			break
		}
	}
	if n != p.Bytes() || !bytes.Equal(read(t, to, p.Run.Name+mediaExt), read(t, r.Dir(), p.Run.Name+mediaExt)) {
		t.Errorf("copied %d of %d bytes", n, p.Bytes())
	}
}

// TestMergeRefuses checks that media must match its index.
func TestMergeRefuses(t *testing.T) {
	r, _ := record(t, baseRun)
	file := read(t, r.Dir(), "main-7-init0.mp4")
	p := &PlanMerge(nil, listings(t, r.Dir())).Pieces[0]
	for name, corrupt := range map[string]func([]byte){
		"the init":   func(b []byte) { b[3]++ },
		"a moof":     func(b []byte) { copy(b[p.Run.InitSize+4:], "free") },
		"a size":     func(b []byte) { at := bytes.LastIndex(b, []byte("trun")); b[at+16+3]++ },
		"the length": func(b []byte) { at := bytes.LastIndex(b, []byte("mdat")); b[at-1]++ },
	} {
		t.Run(name, func(t *testing.T) {
			to := filepath.Join(tempDir(t), "copy")
			g, err := OpenPieceWriter(to+".part", p)
			assert.NoError(t, err)
			b := bytes.Clone(file)
			corrupt(b)
			_, err = g.Write(b)
			assert.NoError(t, err)
			if _, err := g.Write([]byte{0}); !errors.Is(err, ErrDamaged) {
				t.Errorf("a byte too many: %v", err)
			}
			if err := g.Finish(to); !errors.Is(err, ErrDamaged) {
				t.Errorf("got %v, want ErrDamaged", err)
			}
			if left, err := os.ReadDir(to + ".part"); err != nil || len(left) != 0 {
				t.Errorf("%v is left, %v", left, err)
			}
			if _, err := os.Stat(to); err == nil {
				t.Error("the destination recording exists")
			}
		})
	}
}

func FuzzListing(f *testing.F) {
	r, _ := record(f, baseRun)
	l := listings(f, r.Dir())[0]
	text, err := l.Append(nil)
	assert.NoError(f, err)
	if !bytes.Equal(text, read(f, r.Dir(), l.Run.Name+indexExt)) {
		f.Fatal("the text of a listing is not the index")
	}
	f.Add(l.Run.Name, text)
	f.Add(l.Run.Name, text[:headerSize])
	f.Add("main-7-init0.4", text)
	f.Fuzz(func(t *testing.T, name string, b []byte) {
		l, err := ParseListing(name, b)
		if err != nil {
			if !errors.Is(err, ErrDamaged) {
				t.Errorf("%v", err)
			}
			return
		}
		again, err := l.Append(nil)
		assert.NoError(t, err)
		if p, err := ParseListing(name, again); err != nil || !slices.Equal(p.entries, l.entries) {
			t.Errorf("the listing does not round-trip: %v", err)
		}
		ours := newListing(7, 2, 3)
		for _, m := range []MergePlan{PlanMerge([]Listing{ours}, []Listing{l}), PlanMerge([]Listing{l}, []Listing{ours})} {
			if m.Bytes() < 0 {
				t.Errorf("%d bytes", m.Bytes())
			}
		}
	})
}

// Two nodes have mixed a language, with packets of the same size. Exactly one must take the other's.
func TestMixesOfLanguageConverge(t *testing.T) {
	mix := func(first uint64, n int, hash byte) []Listing {
		l := newListing(7, first, n)
		l.Run.Rendition = LanguageID("fr")
		l.Run.deriveFields()
		for i := range l.entries {
			l.entries[i].SHA256[0] = hash
		}
		return []Listing{l}
	}
	for name, tt := range map[string]struct{ winner, loser []Listing }{
		"ends later":     {mix(6, 7, 1), mix(1, 10, 2)},
		"starts earlier": {mix(1, 10, 1), mix(6, 5, 2)},
		"same segments":  {mix(1, 10, 2), mix(1, 10, 1)},
	} {
		m := PlanMerge(tt.winner, tt.loser)
		overlaps := func(p Piece) bool { return p.Run.First+uint64(p.Len()) > tt.winner[0].Run.First }
		if len(m.Cuts) > 0 || slices.ContainsFunc(m.Pieces, overlaps) {
			t.Errorf("%s: the winner changes", name)
		}
		m = PlanMerge(tt.loser, tt.winner)
		if len(m.Pieces) != 1 || m.Pieces[0].Len() != tt.winner[0].Len() {
			t.Errorf("%s: the loser takes %d pieces, want the winner's whole run", name, len(m.Pieces))
		}
	}
}
