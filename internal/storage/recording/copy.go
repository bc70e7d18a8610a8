package recording

import (
	"context"
	"errors"
	"fmt"
	"io"
)

// copyStep is how many bytes CopyTo copies between checks of its context.
const copyStep = 1 << 20

// CopyTo writes the runs of r, none of which may be cut by a section, into a new recording in dir.
// It verifies the media, and skips runs with a corrupt index.
func (r *Recording) CopyTo(ctx context.Context, dir string) error {
	runs, _, err := r.Listings()
	if err != nil {
		return err
	}
	for _, l := range runs {
		if err := r.copyRun(ctx, dir, &Piece{Run: l.Run, entries: l.entries}); err != nil {
			return fmt.Errorf("copy run %s: %w", l.Run.Name, err)
		}
	}
	return nil
}

func (r *Recording) copyRun(ctx context.Context, dir string, p *Piece) error {
	from, err := r.Media(p.Run)
	if err != nil {
		return err
	}
	defer from.Close()
	g, err := OpenGraft(dir, p)
	if err != nil {
		return err
	}
	for g.At() < p.Bytes() {
		_, err := io.CopyN(g, io.NewSectionReader(from, g.At(), copyStep), min(p.Bytes()-g.At(), copyStep))
		if err = errors.Join(damage(err), ctx.Err()); err != nil {
			return errors.Join(err, g.Close())
		}
	}
	return g.Finish(dir)
}
