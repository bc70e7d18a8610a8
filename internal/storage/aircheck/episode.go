package aircheck

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"time"

	"github.com/google/uuid"

	"shoal/internal/api"
	"shoal/internal/catalog"
	"shoal/internal/storage/lifecycle"
	"shoal/internal/storage/recording"
)

// An episode is a video made by copying a time range of a station's archive, so it remains when the
// archive deletes that range. It counts as an upload: the catalog shows it as processing during the
// copy, a crash marks it as failed, and no limit deletes it.

const (
	maxWaitingEpisodes = 4
	maxEpisodeLength   = 24 * time.Hour
)

var (
	errNoSpace = api.CodeErrorf(http.StatusInsufficientStorage, "archive_no_space",
		"The disk has no room for a copy of this range. Choose a shorter range, or delete videos.")
	errMixed = api.CodeErrorf(http.StatusConflict, "archive_mixed",
		"This range has recordings that cannot be joined, such as two audio formats. Choose a shorter range.")
	errTooLong = api.CodeErrorf(http.StatusBadRequest, "archive_too_long", "An episode can last at most 24 hours. Choose a shorter range.")
	errBusy    = api.CodeErrorf(http.StatusServiceUnavailable, api.CodeServerBusy,
		"Other episodes are being copied. Try again when they are done.")
)

// episode is a video whose media has yet to be copied into dir.
type episode struct {
	video, session, dir string
	passages            []recording.Passage
}

type episodeForm struct {
	Title string `json:"title" rule:"required,line,min=3,max=120"`
}

type episodeReply struct {
	Video string `json:"video" doc:"UUID. The video is private, and is being processed."`
}

// withoutTrimmed returns the parts of the clips that their replays show.
func (a *Archive) withoutTrimmed(clips []clip) ([]clip, error) {
	var kept []clip
	for _, c := range clips {
		section, err := a.opts.Trims.Section(c.source.recording)
		if err != nil {
			return nil, err
		}
		shown, ok, err := c.Within(section)
		if err != nil {
			return nil, err
		}
		if ok {
			kept = append(kept, c.with(shown))
		}
	}
	return kept, nil
}

// episodeFile returns the media for an episode of a range.
func (a *Archive) episodeFile(c *api.Call, q rangeQuery) (file, error) {
	selected, err := a.selectComplete(c, q)
	if err != nil {
		return file{}, err
	}
	clips, err := a.withoutTrimmed(selected.clips)
	if err != nil {
		return file{}, err
	}
	files := filesOf(clips)
	length, bytes := totals(clips)
	switch {
	case len(files) == 0:
		return file{}, errEmpty
	case len(files) > 1, !recording.InOrder(files[0].passages()):
		return file{}, errMixed
	case length > maxEpisodeLength+clockTolerance:
		return file{}, errTooLong
	}
	return files[0], a.checkSpace(bytes)
}

func (a *Archive) createEpisode(c *api.Call, q *rangeQuery, form *episodeForm) (episodeReply, error) {
	f, err := a.episodeFile(c, *q)
	if err != nil {
		return episodeReply{}, err
	}
	if len(a.episodes) == cap(a.episodes) {
		return episodeReply{}, errBusy
	}
	e := episode{video: uuid.NewString(), session: uuid.NewString(), passages: f.passages()}
	// Begin comes first, or package uploads would report the video's file as lost.
	if e.dir, err = a.opts.Files.Begin(e.session); err != nil {
		return episodeReply{}, err
	}
	err = a.createVideo(c, e, f, form.Title)
	if err == nil {
		select {
		case a.episodes <- e:
			return episodeReply{Video: e.video}, nil
		default:
			err = errBusy // another request has filled the queue since the check above
		}
	}
	a.abandon(c.Context(), e, err)
	return episodeReply{}, err
}

// createVideo creates the episode's private video, and records which replays it has media of.
func (a *Archive) createVideo(c *api.Call, e episode, f file, title string) error {
	ctx, station := c.Context(), &c.Video
	_, bytes := totals(f.clips)
	_, err := a.opts.Catalog.CreateUpload(ctx, catalog.NewUpload{
		UUID:       e.video,
		Session:    e.session,
		Node:       a.opts.Self,
		Bytes:      bytes,
		ChannelID:  station.Channel.ID,
		Name:       title,
		Category:   station.Category,
		Licence:    station.Licence,
		Language:   station.Language,
		NSFW:       station.NSFW,
		Privacy:    catalog.Private,
		Comments:   station.Comments,
		NoDownload: !station.Download,
		Original:   f.period().Start,
	})
	if err != nil {
		return err
	}
	return a.linkSources(ctx, station.LiveID(), e.video, f.clips)
}

// Run copies the episodes, one at a time, until ctx ends.
func (a *Archive) Run(ctx context.Context) error {
	for {
		select {
		case <-ctx.Done():
			return nil
		case e := <-a.episodes:
			if err := a.copyEpisode(ctx, e); err != nil {
				a.opts.Log.Warn("failed to copy an episode from the archive", "video", e.video, "error", err)
				a.abandon(ctx, e, err)
			}
		}
	}
}

func (a *Archive) copyEpisode(ctx context.Context, e episode) error {
	// Stop copying if ctx ends, or if no spare disk space is left.
	check := func() error { return errors.Join(ctx.Err(), a.checkSpace(0)) }
	if err := recording.CopyPassages(e.dir, e.passages, check); err != nil {
		return err
	}
	a.opts.Files.FillSampleCaches(ctx, e.session)
	rec, err := recording.Open(e.dir)
	if err != nil {
		return err
	}
	if _, err := a.opts.Catalog.FinishUpload(ctx, e.video, lifecycle.CatalogEntry(e.session, rec.Summary())); err != nil {
		return fmt.Errorf("finish episode: %w", err)
	}
	if err := a.opts.Files.MarkFinished(e.session); err != nil {
		a.opts.Log.Error("failed to measure recording size", "session", e.session, "error", err)
	}
	a.opts.Replicas.Wake()
	a.opts.Gallery.Want(e.video)
	return nil
}

// abandon marks an episode's video as failed, if it has one, and deletes what was copied.
func (a *Archive) abandon(ctx context.Context, e episode, cause error) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), 5*time.Second)
	defer cancel()
	reason := "The range could not be copied from the archive. Delete this video, and create the episode again."
	if errors.Is(cause, errNoSpace) {
		reason = "The disk became too full to copy the range from the archive. Delete videos, and create the episode again."
	}
	// If FailUpload fails, as it does without quorum, package uploads marks the video later. The files
	// must then stay, because copyEpisode's call of FinishUpload may yet take effect.
	err := a.opts.Catalog.FailUpload(ctx, e.video, e.session, reason)
	if err == nil {
		err = a.opts.Replicas.Lifecycle.DiscardAttempt(ctx, e.session)
	}
	if err := errors.Join(err, a.opts.Files.MarkFinished(e.session)); err != nil {
		a.opts.Log.Warn("failed to clean up after an episode", "video", e.video, "error", err)
	}
}

// checkSpace fails if writing that many bytes would take the space that running broadcasts need.
func (a *Archive) checkSpace(bytes int64) error {
	if disk := a.opts.Files.Disk(); disk.Err == nil && disk.Spare() < bytes {
		return errNoSpace
	}
	return a.opts.Files.Err()
}
