package uploads

import (
	"context"
	"errors"
	"os"

	"shoal/cluster/state"
	"shoal/internal/catalog"
	"shoal/internal/catalog/tracks"
)

// describeTrack stores a file's tags and, for an audio file, its loudness. A failure does not fail
// the upload. state.ErrNotYet is not logged, because it only means that some nodes run an older
// release.
func (u *Uploads) describeTrack(ctx context.Context, file *os.File, format string, probed *probeResult, details *catalog.NewUpload) {
	isAudio := probed.defaultStream("video") == nil
	if err := u.saveTags(ctx, details, probed.tags(file, format, details.Name), isAudio); err != nil && !errors.Is(err, state.ErrNotYet) {
		u.Log.Warn("failed to save tags of upload", "video", details.UUID, "error", err)
	}
	if !isAudio || u.OnLoudness == nil {
		return
	}
	if err := u.saveLoudness(ctx, file, format, probed, details.UUID); err != nil && !errors.Is(err, state.ErrNotYet) {
		u.Log.Warn("failed to measure loudness of upload", "video", details.UUID, "error", err)
	}
}

// saveTags passes the tags of an audio file to OnTags. It also renames the video after the artist
// and title, if the uploader requested that and has not renamed it since.
func (u *Uploads) saveTags(ctx context.Context, details *catalog.NewUpload, tags tracks.Tags, isAudio bool) error {
	if tags == (tracks.Tags{}) {
		return nil
	}
	v, err := u.Catalog.Video(ctx, details.UUID)
	if err != nil {
		return err
	}
	switch name := tags.Name(); {
	case name == v.Name: // the video already has that name
	case !details.NameFromTags || v.Name != details.Name:
		tags.Title = "" // the name that the owner has chosen takes precedence
	case name != "":
		_, err = u.Catalog.UpdateVideo(ctx, details.UUID, catalog.VideoChange{Name: &name})
	}
	if err != nil {
		return err
	}
	if !isAudio || u.OnTags == nil {
		return nil
	}
	return u.OnTags(ctx, details.UUID, tags)
}
