package recording

import (
	"bytes"
	"cmp"
	"maps"
	"math"
	"slices"
)

// Piece is a range of segments that one replica has and another lacks. It is added as a separate
// run, so that existing files keep their names and contents. Viewers may already have loaded those
// files.
type Piece struct {
	Run  Run    // the new run
	From string // name of the source run

	entries []entry // the segments' entries, with the offsets and totals of the source run
}

// Len returns the number of segments.
func (p *Piece) Len() int { return len(p.entries) }

// Bytes returns the size of the piece's media file, including the init segment.
func (p *Piece) Bytes() int64 { return p.Run.InitSize + p.mediaSize() }

// mediaSize returns the total size of the segments.
func (p *Piece) mediaSize() int64 { return p.entries[len(p.entries)-1].end() - p.entries[0].Offset }

// SourceOffset maps an offset in the piece's file to the corresponding offset in the source file. n
// is the number of bytes after that offset that are contiguous in both files.
func (p *Piece) SourceOffset(pieceOffset int64) (offset, n int64) {
	if pieceOffset < p.Run.InitSize {
		return pieceOffset, p.Run.InitSize - pieceOffset
	}
	pieceOffset -= p.Run.InitSize
	return p.entries[0].Offset + pieceOffset, p.mediaSize() - pieceOffset
}

// Cut truncates a run to its first N segments, because another replica has a better version of the
// later segments.
type Cut struct {
	Run Run
	N   int
}

// MergePlan lists the changes that complete one replica from another.
type MergePlan struct {
	Pieces []Piece
	Cuts   []Cut // applied after the pieces have been added
}

// Empty reports whether no changes are needed.
func (m *MergePlan) Empty() bool { return len(m.Pieces) == 0 && len(m.Cuts) == 0 }

// Bytes returns the number of bytes to fetch.
func (m *MergePlan) Bytes() (n int64) {
	for i := range m.Pieces {
		n += m.Pieces[i].Bytes()
	}
	return n
}

// PlanMerge compares two replicas, and returns the changes that complete the local replica with
// segments from the remote replica. It does no I/O.
//
// Segments with the same number are identical on all nodes, with two exceptions. After a crash,
// Repair has to guess the boundaries of the last few segments. After a failover, two nodes may have
// mixed the end of a language. If two segments with the same number differ, the run with more media wins.
func PlanMerge(local, remote []Listing) MergePlan {
	var m MergePlan
	localRuns, remoteRuns := groupByInit(local), groupByInit(remote)
	keys := slices.Collect(maps.Keys(localRuns))
	for k := range remoteRuns {
		if _, isLocal := localRuns[k]; !isLocal {
			keys = append(keys, k)
		}
	}
	slices.SortFunc(keys, Name.Compare)
	for _, k := range keys {
		m.planForInit(localRuns[k], remoteRuns[k])
	}
	return m
}

// groupByInit groups the runs that have segments by their init segment.
func groupByInit(all []Listing) map[Name][]runPrefix {
	groups := map[Name][]runPrefix{}
	for i := range all {
		if len(all[i].entries) == 0 {
			continue
		}
		key := all[i].Run.name()
		// Name.Piece and Run.Piece are not of type Piece. They are a number that distinguishes the runs
		// of one init segment. The rest of the name identifies that init segment.
		key.Piece = 0
		groups[key] = append(groups[key], runPrefix{Listing: &all[i], count: len(all[i].entries)})
	}
	return groups
}

// runPrefix is the leading part of a run, given as a number of segments. Planning lowers that
// number to discard the run's later segments.
type runPrefix struct {
	*Listing
	count int
}

// end returns the media sequence number after the prefix.
func (r *runPrefix) end() uint64 { return r.Run.First + uint64(r.count) }

// bytes returns the size of the prefix's media from entries[from] on.
func (r *runPrefix) bytes(from int) int64 { return r.entries[r.count-1].end() - r.entries[from].Offset }

// planForInit plans the merge for the runs that share one init segment.
func (m *MergePlan) planForInit(local, remote []runPrefix) {
	// Sort by first segment. Among runs with the same start, the longer one comes first.
	byFirst := func(a, b runPrefix) int {
		return cmp.Or(cmp.Compare(a.Run.First, b.Run.First), cmp.Compare(b.count, a.count), cmp.Compare(a.Run.Piece, b.Run.Piece))
	}
	slices.SortFunc(local, byFirst)
	slices.SortFunc(remote, byFirst)
	trimOverlaps(local)
	for i := range remote {
		for j := range local {
			resolveConflict(&local[j], &remote[i])
		}
	}
	planned := map[uint64]bool{}
	for i := range remote {
		m.addMissing(local, &remote[i], planned)
	}
	m.addCuts(local)
}

// trimOverlaps shortens each of the sorted local runs to where a later one starts. Local runs
// overlap if an earlier merge crashed after adding a Piece but before applying its Cut.
func trimOverlaps(local []runPrefix) {
	for i := range local {
		for j := i + 1; j < len(local); j++ {
			if local[i].count > 0 && local[j].Run.First < local[i].end() {
				local[i].count = int(local[j].Run.First - local[i].Run.First)
			}
		}
	}
}

// addCuts adds a Cut for each local run that planning has shortened. The exception is a run with no
// segments left whose files a new piece of the same name overwrites: a cut would delete that piece.
func (m *MergePlan) addCuts(local []runPrefix) {
	for _, prefix := range local {
		if prefix.count >= len(prefix.entries) {
			continue
		}
		hasSameName := func(p Piece) bool { return p.Run.Name == prefix.Run.Name }
		isOverwritten := prefix.count <= 0 && slices.ContainsFunc(m.Pieces, hasSameName)
		if !isOverwritten {
			m.Cuts = append(m.Cuts, Cut{Run: prefix.Run, N: prefix.count})
		}
	}
}

// resolveConflict finds the first segment that differs between two runs. It compares how much media
// each run has from that segment on, and cuts the run with less media at that segment.
func resolveConflict(local, remote *runPrefix) {
	isLanguage := IsLanguage(local.Run.Rendition)
	for number := max(local.Run.First, remote.Run.First); number < min(local.end(), remote.end()); number++ {
		i, j := int(number-local.Run.First), int(number-remote.Run.First)
		a, b := &local.entries[i], &remote.entries[j]
		isSameMix := !isLanguage || a.SHA256 == b.SHA256 // different audio can have the same size
		if a.Size == b.Size && a.Start == b.Start && isSameMix {
			continue
		}
		prefersRemote := remote.bytes(j) > local.bytes(i)
		if isLanguage {
			prefersRemote = compareMixes(remote, local, b, a) > 0
		}
		if prefersRemote {
			local.count = i
		} else {
			remote.count = j
		}
		return
	}
}

// compareMixes ranks two runs of a language that differ at the entries x and y. It leaves no tie, so
// that all nodes choose the same run. The run that starts earlier is usually the ingest node's.
func compareMixes(a, b *runPrefix, x, y *entry) int {
	lastA, lastB := &a.entries[a.count-1], &b.entries[b.count-1]
	return cmp.Or(
		cmp.Compare(lastA.Start+lastA.Duration, lastB.Start+lastB.Duration),
		cmp.Compare(b.Run.First, a.Run.First),
		bytes.Compare(x.SHA256[:], y.SHA256[:]),
	)
}

// addMissing adds pieces for those segments of the remote run that no local run has. planned holds
// the numbers of the segments in earlier pieces. addMissing skips those segments, and adds the new
// pieces' segments to planned.
func (m *MergePlan) addMissing(local []runPrefix, remote *runPrefix, planned map[uint64]bool) {
	covered := func(number uint64) bool {
		hasNumber := func(prefix runPrefix) bool { return number >= prefix.Run.First && number < prefix.end() }
		return planned[number] || slices.ContainsFunc(local, hasNumber)
	}
	for i := 0; i < remote.count; {
		number := remote.Run.First + uint64(i)
		if covered(number) {
			i++
			continue
		}
		from := i
		for ; i < remote.count && !covered(remote.Run.First+uint64(i)); i++ {
			planned[remote.Run.First+uint64(i)] = true
		}
		m.Pieces = append(m.Pieces, remote.piece(from, i, local))
	}
}

// piece returns the segments in [from, to) as a Piece.
func (r *runPrefix) piece(from, to int, local []runPrefix) Piece {
	p := Piece{Run: r.Run, From: r.Run.Name, entries: r.entries[from:to]}
	if from > 0 {
		p.Run.First += uint64(from)
		p.Run.Piece = pieceAt(p.Run.First)
		p.Run.Discontinuity = p.entries[0].Discontinuity
	}
	// Older releases numbered pieces sequentially, so a different local run may already have this
	// piece number. Use the next free number in that case.
	conflicts := func(prefix runPrefix) bool { return prefix.Run.Piece == p.Run.Piece && prefix.Run.First != p.Run.First }
	for slices.ContainsFunc(local, conflicts) && p.Run.Piece < math.MaxUint32 {
		p.Run.Piece++
	}
	p.Run.deriveFields()
	return p
}
