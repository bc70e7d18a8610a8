package legacytalks

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"shoal/internal/catalog"
	"shoal/internal/event/talks"
	"shoal/internal/media"
	"shoal/internal/sys/damage"
)

// PostponedFile, in the data directory, is where Shoal 0.4.0 noted the unrecorded talks that it could
// not commit.
const PostponedFile = "postponed-talks.json"

// An uncommittedPeriod is a period in which the crew started or ended an unrecorded talk, but the
// node could not commit the mark that records such a change in the catalog.
type uncommittedPeriod struct {
	Unrecorded []string // the unrecorded talks that ran during the period
	Latest     string   // the talk that the crew chose last
	Sessions   []string
}

// ConvertPostponed carries out what PostponedFile describes, and then deletes that file. It copies
// out the ordinary talks that were hidden with an unrecorded one (the "rescues"), moves the
// recordings of each uncommittedPeriod to heldDir, where nothing serves them, and starts the talk
// that the crew chose last. It needs no quorum, and must run before any recording is served,
// continued or deleted. After an error, the next start repeats it.
func (s *Service) ConvertPostponed(ctx context.Context) error {
	path := filepath.Join(s.DataDir, PostponedFile)
	text, err := os.ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	var file struct {
		Holds   map[media.LiveID]uncommittedPeriod
		Rescues []talkRescue
	}
	if err == nil {
		err = json.Unmarshal(text, &file)
	}
	if err != nil {
		return &damage.Error{Part: damage.Settings, File: path, Err: fmt.Errorf("read postponed talks: %w", err)}
	}
	// Convert as much as possible, and collect the errors. An unavailable recordings disk counts as
	// one, so that the file is kept for the next start.
	err = s.Store.Err()
	for _, r := range file.Rescues {
		err = errors.Join(err, s.copyRescuedTalks(ctx, r))
	}
	for id, period := range file.Holds {
		for _, session := range period.Sessions {
			err = errors.Join(err, s.holdRecording(ctx, session))
		}
		err = errors.Join(err, s.startPostponedTalk(ctx, id, period))
	}
	pristine, pristineErr := s.Catalog.IsPristine(ctx)
	err = errors.Join(err, pristineErr)
	if err != nil {
		return fmt.Errorf("convert %s: %w", path, err)
	}
	if pristine {
		// The catalog is empty, as after a reset of the node. Keep the file, so that the conversion
		// is repeated when the node has its cluster's catalog again.
		return nil
	}
	return damage.RemoveFile(path)
}

// startPostponedTalk starts the talk that the crew chose last.
func (s *Service) startPostponedTalk(ctx context.Context, id media.LiveID, period uncommittedPeriod) error {
	stream, err := s.Catalog.Video(ctx, string(id))
	if err != nil {
		return catalog.IgnoreNotFound(err)
	}
	p, err := s.Talks.Get(ctx, stream.ID)
	// An unrecorded talk that the period does not list was started on another node, and must
	// continue.
	startedElsewhere := p.InUnrecordedTalk() && !slices.Contains(period.Unrecorded, p.Now.ID)
	if err != nil {
		return err
	}
	if startedElsewhere {
		return nil
	}
	var talk talks.Talk
	for _, t := range p.Talks {
		if t.ID == period.Latest {
			talk = t
		}
	}
	segment, err := s.NextSegment(ctx, id)
	if err != nil {
		return err
	}
	open, err := s.Catalog.OpenSessions(ctx)
	if err != nil {
		return err
	}
	// If the stream has an open session, the talk starts at the stream's next segment.
	var at talks.Position
	for _, session := range open {
		if session.Video == stream.UUID {
			at = talks.Position{Session: session.UUID, Current: segment, Next: segment}
		}
	}
	return s.Talks.Start(ctx, &stream, talk, at)
}
