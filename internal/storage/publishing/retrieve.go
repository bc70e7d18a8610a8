package publishing

import (
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"shoal/internal/catalog"
)

// durationTolerance is how much shorter than its original a retrieved video may be.
const durationTolerance = 2 * time.Second

// Uploads turns files into local videos; uploads.Uploads implements it.
type Uploads interface {
	Begin(ctx context.Context, user, size int64, details catalog.NewUpload) (id string, err error)
	Write(ctx context.Context, user int64, id string, offset int64, r io.Reader) (received int64, err error)
	// Complete fails unless the whole file has arrived.
	Complete(ctx context.Context, user int64, id string, details *catalog.NewUpload) (catalog.Video, error)
	// Cancel has no effect on a complete upload.
	Cancel(user int64, id string) error
}

// retrieve downloads a copy from WebDAV into a new, private local video. isSafe reports that this
// video is complete, so that the remote copy may be deleted. The video is processed in the
// background, so the caller must call retrieve until then.
func (q *Queue) retrieve(ctx context.Context, it *item) (isSafe bool, err error) {
	original, err := q.originalOf(ctx, it)
	if err != nil {
		return false, err
	}
	if it.Retrieved == "" {
		return false, q.fetchCopy(ctx, it, &original)
	}
	minDuration := original.Duration - durationTolerance
	if it.isOutdated() { // the original may have grown since the upload
		minDuration = 0
	}
	// The copy has been downloaded before. Download it again if the resulting video was deleted,
	// and otherwise check that this video is processed, long enough and readable.
	v, err := q.Catalog.Video(ctx, it.Retrieved)
	switch {
	case errors.Is(err, catalog.ErrNotFound):
		return false, q.fetchCopy(ctx, it, &original)
	case err != nil:
		return false, err
	case v.State == catalog.Processing:
		return false, nil
	case v.State != catalog.Published, v.Duration < minDuration, !q.isReadable(ctx, &v):
		return false, fmt.Errorf("the video %q is incomplete or unreadable; delete it to try again", v.Name)
	}
	return true, nil
}

// originalOf returns an item's video. If a storage limit has deleted it, the result has only its name
// and the user's first channel.
func (q *Queue) originalOf(ctx context.Context, it *item) (catalog.Video, error) {
	v, err := q.Catalog.Video(ctx, it.uuid)
	if !errors.Is(err, catalog.ErrNotFound) {
		return v, err
	}
	user, err := q.Catalog.User(ctx, it.to.User)
	if err != nil {
		return v, err
	}
	channels, _, err := q.Catalog.Channels(ctx, catalog.ChannelFilter{Locality: catalog.LocalOnly, Account: user.Name, Sort: "id"})
	if err != nil {
		return v, err
	}
	if len(channels) == 0 {
		return v, errors.New("you have no channel")
	}
	return catalog.Video{Name: it.Name, Channel: channels[0]}, nil
}

// fetchCopy downloads a copy, and uploads it to its original's channel.
func (q *Queue) fetchCopy(ctx context.Context, it *item, original *catalog.Video) error {
	// Pacing zero bytes only checks whether a transfer may begin on the current Internet line.
	if _, err := q.pace(ctx, 0); err != nil {
		return err
	}
	folder, place := q.folder(it.to), it.place()
	size, err := folder.Size(ctx, place)
	if err != nil {
		return err
	}
	owner := original.Channel.Account.UserID
	id, err := q.Uploads.Begin(ctx, owner, size, catalog.NewUpload{
		ChannelID: original.Channel.ID,
		Name:      fmt.Sprintf("%.55s (WebDAV)", original.Name), // at most 120 UTF-16 code units
		Original:  original.Original,
		Privacy:   catalog.Private,
	})
	if err != nil {
		return err
	}
	defer func() { _ = q.Uploads.Cancel(owner, id) }()
	err = folder.Download(ctx, place, func(content io.Reader) error {
		_, err := q.Uploads.Write(ctx, owner, id, 0, content)
		return err
	})
	if err != nil {
		return err
	}
	// The ID is saved first, so that a crash cannot lead to two videos.
	if err := q.save(ctx, it, func(c *videoCopy) { c.Retrieved = id }); err != nil {
		return err
	}
	_, err = q.Uploads.Complete(ctx, owner, id, nil)
	return err
}
