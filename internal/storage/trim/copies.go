package trim

import (
	"context"
	"errors"

	"shoal/cluster/state"
)

var errNoSpace = errors.New("not enough free disk space")

// newRecording is a recording that the Splitter copies from others.
type newRecording struct {
	session string
	write   func(dir string) error
}

// createRecordings writes the recordings and then calls commit. They keep temporary names until
// commit has succeeded, so that a failure or a crash leaves nothing to delete or to recover. They are
// therefore lost if the command is applied but commit does not return success. The command must
// record how to copy them again.
func (s *Splitter) createRecordings(all []newRecording, commit func() error) error {
	if len(all) == 0 {
		return commit()
	}
	return s.Files.Create(all[0].session, func(dir string) error {
		if err := all[0].write(dir); err != nil {
			return err
		}
		return s.createRecordings(all[1:], commit)
	})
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
		return errNoSpace
	}
	return ctx.Err()
}
