package publish

import (
	"context"
	"time"

	"shoal/internal/catalog"
)

// DropCopies returns the messages that make PeerTube discard its mirrored copy of an MP3 replay.
// Such copies are outdated, because an earlier release listed MP3 replays as MP4. It returns no
// messages for other videos.
//
// PeerTube never downloads a mirrored copy again, but it deletes the copy when the video loses its
// playlist. The first Update therefore omits the playlist, and the second Update restores it.
// PeerTube's scheduler can then make a new copy.
func (p *Publisher) DropCopies(ctx context.Context, uuid string) ([]Message, error) {
	v, err := p.store.Video(ctx, uuid)
	if err != nil {
		return nil, catalog.IgnoreNotFound(err)
	}
	if !v.Privacy.IsFederated() || p.IsMP3 == nil || !p.IsMP3(&v) {
		return nil, nil
	}
	// Backdate the first Update. Shoal instances need no reset, and they ignore an Update that is
	// older than their stored version.
	withoutPlaylist := v
	withoutPlaylist.Recordings, withoutPlaylist.Updated = nil, v.Created.Add(-time.Second)
	batch := messageBatch{publisher: p, ctx: ctx}
	for _, version := range []*catalog.Video{&withoutPlaylist, &v} {
		batch.video = version
		batch.addUpdate(catalog.News{}) // an empty entry adds no former owners as recipients
	}
	return batch.messages, batch.err
}
