package trim

import (
	"context"
	"errors"
	"slices"

	"shoal/cluster/state"
	"shoal/internal/storage/blob"
)

var errNoSpace = errors.New("not enough free disk space")

// spaceError is an errNoSpace with the size that did not fit, or 0 if the space ran out during a copy.
type spaceError struct{ bytes int64 }

func (spaceError) Error() string { return errNoSpace.Error() }
func (spaceError) Unwrap() error { return errNoSpace }

// newRecording is a recording that the Splitter copies from others.
type newRecording struct {
	session string
	write   func(dir string) error
}

// createRecordings writes the recordings and then calls commit, which proposes the command that
// gives them videos. The recordings keep temporary names until commit has succeeded, so that a
// failure or a crash leaves nothing to delete or to recover. The command may be applied although
// commit returns an error. The new recordings are then deleted all the same, so the command must
// record how to copy them again (see restorePart and catalog.Replacement).
func (s *Splitter) createRecordings(ctx context.Context, all []newRecording, commit func() error) (err error) {
	var drafts []*blob.Draft
	defer func() {
		for _, draft := range drafts {
			err = errors.Join(err, draft.Close())
		}
	}()
	for _, r := range all {
		draft, err := s.Files.NewDraft(r.session)
		if err != nil {
			return err
		}
		drafts = append(drafts, draft)
		if err := r.write(draft.Dir); err != nil {
			return err
		}
		// Do the slow part of Keep now, because the videos lack their media between commit and Keep.
		draft.Prepare(ctx)
	}
	if err := commit(); err != nil {
		return err
	}
	for _, draft := range slices.Backward(drafts) {
		if err := draft.Keep(); err != nil {
			return err
		}
	}
	return nil
}

// propose proposes a command that gives a video to the given new recording.
func (s *Splitter) propose(ctx context.Context, cmd state.Command, session string) error {
	_, err := s.proposer.Propose(ctx, cmd)
	if err == nil {
		return nil
	}
	_, lookupErr := s.Catalog.Recording(context.WithoutCancel(ctx), session)
	if lookupErr == nil {
		return nil // only the reply was lost
	}
	return err
}

// checkSpace fails if writing that many bytes would take the space that running broadcasts need.
func (s *Splitter) checkSpace(ctx context.Context, bytes int64) error {
	disk := s.Files.Disk()
	if disk.Err == nil && disk.Spare() < bytes {
		return spaceError{bytes}
	}
	return ctx.Err()
}
