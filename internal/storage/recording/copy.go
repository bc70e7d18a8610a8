package recording

import (
	"errors"
	"fmt"
	"io"
)

// copyStep is how many bytes CopyTo copies between calls of check.
const copyStep = 1 << 20

// CopyTo writes the runs of r into a new recording in dir. If r is a section, it must consist of
// whole runs. CopyTo verifies the media, and skips runs with a corrupt index. It calls the check
// function after each megabyte, and stops if the function returns an error.
func (r *Recording) CopyTo(dir string, check func() error) error {
	runs, _, err := r.Listings()
	if err != nil {
		return err
	}
	for _, l := range runs {
		if err := r.copyRun(dir, l.Run, &Piece{Run: l.Run, entries: l.entries}, func(int64) error { return check() }); err != nil {
			return fmt.Errorf("copy run %s: %w", l.Run.Name, err)
		}
	}
	return nil
}

// CopyRange is like CopyTo, but adds only the segments numbered in [from, to) that the recording in dir
// lacks. r must not be a section. A corrupt index is an error, because the copy is to replace r.
func (r *Recording) CopyRange(dir string, from, to uint64, check func() error) error {
	return r.Copy(dir, CopyOptions{From: from, To: to, Step: func(int64) error { return check() }})
}

// CopyOptions describes a copy of the segments numbered in [From, To).
type CopyOptions struct {
	From, To uint64
	// Step is called after each megabyte or segment that was written or verified, with its size, so the
	// sizes add up to twice the copy's. An error stops the copy.
	Step func(bytes int64) error
}

// Copy is like CopyRange. It copies every rendition, and reads only the range's part of each index.
func (r *Recording) Copy(dir string, o CopyOptions) error {
	runs, err := r.listRange(o.From, o.To)
	if err != nil {
		return err
	}
	existing, err := readListings(dir)
	if err != nil {
		return err
	}
	plan := PlanMerge(existing, runs)
	for i := range plan.Pieces {
		source, _ := r.Run(plan.Pieces[i].From)
		if err := r.copyRun(dir, source, &plan.Pieces[i], o.Step); err != nil {
			return fmt.Errorf("copy run %s: %w", plan.Pieces[i].From, err)
		}
	}
	return plan.ApplyCuts(dir)
}

// listRange is like Listings followed by Slice.
func (r *Recording) listRange(from, to uint64) (all []Listing, err error) {
	if err := r.refresh(); err != nil {
		return nil, err
	}
	for _, id := range r.Renditions() {
		for _, run := range r.Runs(id) {
			l, err := r.listRunRange(run, from, to)
			if err != nil {
				return nil, err
			}
			if l.Len() > 0 {
				all = append(all, l)
			}
		}
	}
	return all, nil
}

func (r *Recording) listRunRange(run Run, from, to uint64) (Listing, error) {
	x, err := openIndex(r.dir, &run)
	if err != nil {
		return Listing{}, err
	}
	defer x.close()
	// position converts a segment number to an index in the run, clamped to its entries.
	position := func(number uint64) int { return int(min(number-min(number, run.First), uint64(x.entryCount))) }
	i, j := position(from), position(to)
	if i >= j {
		return Listing{}, nil
	}
	entries, err := x.readEntries(i, j)
	if err != nil {
		return Listing{}, err
	}
	if i > 0 {
		run.First += uint64(i)
		run.Piece, run.Discontinuity = pieceAt(run.First), entries[0].Discontinuity
	}
	return Listing{Run: run, entries: entries}, nil
}

// copyRun copies a piece of a run into the recording in dir.
func (r *Recording) copyRun(dir string, run Run, p *Piece, step func(int64) error) error {
	source, err := r.Media(run)
	if err != nil {
		return err
	}
	defer source.Close()
	pw, err := OpenPieceWriter(dir, p)
	if err != nil {
		return err
	}
	for pw.Received() < p.Bytes() {
		offset, n := p.SourceOffset(pw.Received())
		copied, err := io.CopyN(pw, io.NewSectionReader(source, offset, n), min(n, copyStep))
		// Sync about once per copyBatch bytes, so that no large backlog stalls the recorders.
		if err == nil && pw.Received()%copyBatch < copyStep {
			err = syncData(pw.file)
		}
		if err = errors.Join(eofAsDamaged(err), step(copied)); err != nil {
			return errors.Join(err, pw.Close())
		}
	}
	return pw.finish(dir, step)
}
