package selections

import (
	"context"
	"errors"
	"fmt"
	"time"

	"shoal/federation/activitypub"
	"shoal/internal/catalog"
)

const (
	// findTimeout limits the duration of Find, because a user is waiting for the result.
	findTimeout = 12 * time.Second
	// firstVideos is how many videos Find imports before it returns.
	firstVideos = 5
)

// Importer imports remote videos and channels on request, even if they are not followed.
// *intake.Intake implements it.
type Importer interface {
	FindVideo(ctx context.Context, url string) (uuid string, err error)
	FindChannel(ctx context.Context, url string) (*activitypub.Actor, error)
}

// Find imports or refreshes the public playlist with the given ID, even if nobody follows its
// owner. It returns once a new playlist is stored with its first videos. Run imports the remaining
// videos later.
func (s *Syncer) Find(ctx context.Context, id string) error {
	ctx, cancel := context.WithTimeout(ctx, findTimeout)
	defer cancel()
	if ok, err := s.o.Admits(ctx, activitypub.HostOf(id)); err != nil {
		return err
	} else if !ok {
		return fmt.Errorf("%w: the playlist's instance is not allowed", activitypub.ErrRefused)
	}
	p, err := s.fetchPlaylist(ctx, id)
	if err != nil {
		return err
	}
	if s.upToDate(ctx, p) {
		return nil
	}
	owner, err := s.importOwner(ctx, p)
	if err != nil {
		return err
	}
	if _, err = s.o.Stored(ctx, p.UUID); err != nil { // the playlist is not stored yet
		err = s.importPlaylist(ctx, &fetchTask{account: owner, playlist: p, limit: firstVideos, importVideos: true})
	}
	// Queue a full import without delay, even if the first import failed, unless the playlist was
	// deleted meanwhile.
	if !errors.Is(err, errDeleted) && !s.upToDate(ctx, p) {
		s.enqueue(&fetchTask{account: owner, playlist: p, limit: maxVideos, importVideos: true}, 0)
	}
	return err
}

// importOwner returns the ID of the account that owns a playlist's channel. The catalog stores a
// remote account only together with a video, so the channel's newest videos may have to be
// imported.
func (s *Syncer) importOwner(ctx context.Context, p *activitypub.Playlist) (string, error) {
	if len(p.AttributedTo) == 0 || !activitypub.SameHost(p.AttributedTo[0].ID, p.ID) {
		return "", fmt.Errorf("%w: the playlist has no channel on its host", activitypub.ErrRefused)
	}
	id := p.AttributedTo[0].ID
	// If a video of the channel is already stored, its account is the owner.
	v, err := s.o.Videos.VideoOfElsewhere(ctx, id)
	if err == nil {
		return v.Channel.Account.URL, nil
	}
	if !errors.Is(err, catalog.ErrNotFound) {
		return v.Channel.Account.URL, err
	}
	channel, err := s.o.Importer.FindChannel(ctx, id)
	if err != nil {
		return "", err
	}
	if len(channel.AttributedTo) == 0 || !activitypub.SameHost(channel.AttributedTo[0].ID, p.ID) {
		return "", fmt.Errorf("%w: the playlist's channel has no account on its host", activitypub.ErrRefused)
	}
	return channel.AttributedTo[0].ID, nil
}

// importVideo imports a video, and reports whether that succeeded. A failure is only logged,
// because playlists often list deleted or private videos.
func (s *Syncer) importVideo(ctx context.Context, id string) bool {
	_, err := s.o.Importer.FindVideo(ctx, id)
	if err != nil {
		s.o.Log.Debug("skipped video of remote playlist", "video", id, "error", err)
	}
	return err == nil
}
