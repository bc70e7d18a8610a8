package recording

import (
	"cmp"
	"math"
	"slices"
)

// Piece is segments that one recording has and another lacks. They become a run of their own there: what is there stays as it
// is, under the names that viewers know.
type Piece struct {
	Run  Run    // that they become
	From string // name of the run that has them

	entries []entry // of that run
}

// Len is how many segments the piece has.
func (p *Piece) Len() int { return len(p.entries) }

// Bytes is how long the piece's file will be: the init and the segments.
func (p *Piece) Bytes() int64 { return p.Run.InitSize + p.media() }

// media is how many bytes the segments have.
func (p *Piece) media() int64 { return p.entries[len(p.entries)-1].end() - p.entries[0].Offset }

// Source says where the byte at a place of the piece's file is in the file that it is taken from, and how many follow it in
// both.
func (p *Piece) Source(at int64) (offset, n int64) {
	if at < p.Run.InitSize {
		return at, p.Run.InitSize - at
	}
	at -= p.Run.InitSize
	return p.entries[0].Offset + at, p.media() - at
}

// Cut is a run of which only the first N segments are good: others of the same numbers are better.
type Cut struct {
	Run Run
	N   int
}

// Merge is what one recording lacks that another of the same session has.
type Merge struct {
	Pieces []Piece
	Cuts   []Cut // to be made once the pieces are there
}

// Empty says that it lacks nothing.
func (m *Merge) Empty() bool { return len(m.Pieces) == 0 && len(m.Cuts) == 0 }

// Bytes is what there is to fetch.
func (m *Merge) Bytes() (n int64) {
	for i := range m.Pieces {
		n += m.Pieces[i].Bytes()
	}
	return n
}

// Missing finds what a recording lacks. It does no I/O. Segments of one number are the same on every node, but for the last
// ones of a node that died: there a cut was guessed (see Repair), and whichever has more media is right.
func Missing(have, from []Listing) Merge {
	var m Merge
	inits := map[Name][2][]reach{}
	for side, all := range [...][]Listing{have, from} {
		for i := range all {
			if len(all[i].entries) == 0 {
				continue
			}
			key := all[i].Run.name()
			key.Piece = 0
			both := inits[key]
			both[side] = append(both[side], reach{&all[i], len(all[i].entries)})
			inits[key] = both
		}
	}
	keys := make([]Name, 0, len(inits))
	for k := range inits {
		keys = append(keys, k)
	}
	slices.SortFunc(keys, Name.Compare)
	for _, k := range keys {
		m.init(inits[k][0], inits[k][1])
	}
	return m
}

// reach is a run, of which the first n segments count.
type reach struct {
	*Listing
	n int
}

func (r *reach) end() uint64 { return r.Run.First + uint64(r.n) }

// bytes is how much media the run has from a segment on.
func (r *reach) bytes(from int) int64 { return r.entries[r.n-1].end() - r.entries[from].Offset }

// init finds what is lacking under one init.
func (m *Merge) init(have, from []reach) {
	byFirst := func(a, b reach) int {
		return cmp.Or(cmp.Compare(a.Run.First, b.Run.First), cmp.Compare(b.n, a.n), cmp.Compare(a.Run.Piece, b.Run.Piece))
	}
	slices.SortFunc(have, byFirst)
	slices.SortFunc(from, byFirst)
	// A crash may have come between a piece and the cut that it was for.
	for i := range have {
		for j := i + 1; j < len(have); j++ {
			if have[i].n > 0 && have[j].Run.First < have[i].end() {
				have[i].n = int(have[j].Run.First - have[i].Run.First)
			}
		}
	}
	for i := range from {
		for j := range have {
			settle(&have[j], &from[i])
		}
	}
	taken := map[uint64]bool{}
	for i := range from {
		m.take(have, &from[i], taken)
	}
	for i := range have {
		if h := &have[i]; h.n < len(h.entries) {
			// A piece of the same name takes the place of a run of which nothing is left.
			if h.n > 0 || !slices.ContainsFunc(m.Pieces, func(p Piece) bool { return p.Run.Name == h.Run.Name }) {
				m.Cuts = append(m.Cuts, Cut{h.Run, h.n})
			}
		}
	}
}

// settle finds the first segment of which two runs say something else, and gives up the lesser one's from there on.
func settle(h, f *reach) {
	for n := max(h.Run.First, f.Run.First); n < min(h.end(), f.end()); n++ {
		i, j := int(n-h.Run.First), int(n-f.Run.First)
		a, b := &h.entries[i], &f.entries[j]
		if a.Size == b.Size && a.Start == b.Start {
			continue
		}
		if f.bytes(j) > h.bytes(i) {
			h.n = i
		} else {
			f.n = j
		}
		return
	}
}

// take plans the segments of a run that nobody has.
func (m *Merge) take(have []reach, f *reach, taken map[uint64]bool) {
	there := func(n uint64) bool {
		return taken[n] || slices.ContainsFunc(have, func(h reach) bool { return n >= h.Run.First && n < h.end() })
	}
	for i := 0; i < f.n; {
		n := f.Run.First + uint64(i)
		if there(n) {
			i++
			continue
		}
		from := i
		for ; i < f.n && !there(f.Run.First+uint64(i)); i++ {
			taken[f.Run.First+uint64(i)] = true
		}
		m.Pieces = append(m.Pieces, f.piece(from, i, have))
	}
}

// piece makes a run of some segments of another.
func (r *reach) piece(from, to int, have []reach) Piece {
	p := Piece{Run: r.Run, From: r.Run.Name, entries: r.entries[from:to]}
	if from > 0 {
		p.Run.First += uint64(from)
		p.Run.Piece = pieceAt(p.Run.First)
		p.Run.Discontinuity = p.entries[0].Discontinuity
	}
	// Runs of earlier versions counted their pieces: a name that is taken by another run is not used.
	for slices.ContainsFunc(have, func(h reach) bool { return h.Run.Piece == p.Run.Piece && h.Run.First != p.Run.First }) && p.Run.Piece < math.MaxUint32 {
		p.Run.Piece++
	}
	p.Run.settle()
	return p
}
