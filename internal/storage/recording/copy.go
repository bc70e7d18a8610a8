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
		if err := r.copyRun(dir, l.Run, &Piece{Run: l.Run, entries: l.entries}, check); err != nil {
			return fmt.Errorf("copy run %s: %w", l.Run.Name, err)
		}
	}
	return nil
}

// CopyRange is like CopyTo, but adds only the segments numbered in [from, to) that the recording in dir
// lacks. r must not be a section. A corrupt index is an error, because the copy is to replace r.
func (r *Recording) CopyRange(dir string, from, to uint64, check func() error) error {
	runs, damaged, err := r.Listings()
	if err != nil {
		return err
	} else if damaged > 0 {
		return ErrDamaged
	}
	existing, err := readListings(dir)
	if err != nil {
		return err
	}
	plan := PlanMerge(existing, Slice(runs, from, to))
	for i := range plan.Pieces {
		source, _ := r.Run(plan.Pieces[i].From)
		if err := r.copyRun(dir, source, &plan.Pieces[i], check); err != nil {
			return fmt.Errorf("copy run %s: %w", plan.Pieces[i].From, err)
		}
	}
	return plan.ApplyCuts(dir)
}

// copyRun copies a piece of a run into the recording in dir.
func (r *Recording) copyRun(dir string, run Run, p *Piece, check func() error) error {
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
		_, err := io.CopyN(pw, io.NewSectionReader(source, offset, n), min(n, copyStep))
		// Sync about once per copyBatch bytes, so that no large backlog stalls the recorders.
		if err == nil && pw.Received()%copyBatch < copyStep {
			err = syncData(pw.file)
		}
		if err = errors.Join(eofAsDamaged(err), check()); err != nil {
			return errors.Join(err, pw.Close())
		}
	}
	return pw.Finish(dir)
}
