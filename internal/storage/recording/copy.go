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
		if err := r.copyRun(dir, &Piece{Run: l.Run, entries: l.entries}, check); err != nil {
			return fmt.Errorf("copy run %s: %w", l.Run.Name, err)
		}
	}
	return nil
}

// copyRun copies one whole run, described by p, into the recording in dir.
func (r *Recording) copyRun(dir string, p *Piece, check func() error) error {
	source, err := r.Media(p.Run)
	if err != nil {
		return err
	}
	defer source.Close()
	pw, err := OpenPieceWriter(dir, p)
	if err != nil {
		return err
	}
	for pw.Received() < p.Bytes() {
		_, err := io.CopyN(pw, io.NewSectionReader(source, pw.Received(), copyStep), min(p.Bytes()-pw.Received(), copyStep))
		if err = errors.Join(eofAsDamaged(err), check()); err != nil {
			return errors.Join(err, pw.Close())
		}
	}
	return pw.Finish(dir)
}
