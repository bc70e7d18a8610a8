package publish

import (
	"context"
	"errors"
	"strconv"

	"shoal/federation/activitypub"
	"shoal/federation/links"
	"shoal/internal/catalog"
	"shoal/internal/catalog/playlists"
)

// playlistMessages builds the Create, Update or Delete of a public playlist. It waits until the
// playlist has stopped changing. The boolean argument is true if the receiving inbox already knows
// the playlist.
func (p *Publisher) playlistMessages(ctx context.Context, change *catalog.News, uuid string, inboxKnowsSubject bool) ([]Message, error) {
	account := p.At().Account(change.Account)
	batch := messageBatch{publisher: p}
	if change.Gone {
		if inboxKnowsSubject {
			batch.addDeletes(change, p.At().Playlist(uuid))
		}
		return batch.messages, batch.err
	}
	list, err := p.playlists.Get(ctx, uuid)
	if err != nil {
		return nil, catalog.IgnoreNotFound(mapNotFound(err))
	}
	isLatestEntry, err := p.debounce(ctx, change, list.Updated)
	if err != nil {
		return nil, err
	}
	if !isLatestEntry {
		return nil, nil // the playlist has changed again, and a later entry announces that
	}
	o, err := p.Playlist(ctx, uuid)
	if err != nil {
		return nil, catalog.IgnoreNotFound(err)
	}
	if inboxKnowsSubject {
		a, err := p.build.Update(account, o, list.Updated)
		batch.add(a, err, recipients(change)...)
	} else {
		a, err := p.build.Create(account, o)
		batch.add(a, err, activitypub.InstanceName, change.Channel, change.Account)
	}
	return batch.messages, batch.err
}

// mapNotFound maps playlists.ErrNotFound to catalog.ErrNotFound.
func mapNotFound(err error) error {
	if errors.Is(err, playlists.ErrNotFound) {
		return catalog.ErrNotFound
	}
	return err
}

// sharedPlaylist returns a public or unlisted playlist.
func (p *Publisher) sharedPlaylist(ctx context.Context, uuid string) (playlists.Playlist, error) {
	list, err := p.playlists.Get(ctx, uuid)
	// Get also accepts other references, such as a numeric ID. Only the UUID is accepted here,
	// because the others can be guessed.
	if err == nil && (list.UUID != uuid || !list.Privacy.IsOpen()) {
		err = catalog.ErrNotFound
	}
	return list, mapNotFound(err)
}

// Playlist builds a playlist's object. It returns catalog.ErrNotFound unless the playlist is public
// or unlisted.
func (p *Publisher) Playlist(ctx context.Context, uuid string) (*activitypub.Playlist, error) {
	list, err := p.sharedPlaylist(ctx, uuid)
	if err != nil {
		return nil, err
	}
	account, err := p.store.AccountByID(ctx, list.Account)
	if err != nil {
		return nil, err
	}
	input := activitypub.PlaylistFacts{
		UUID: list.UUID, Name: list.Name, Description: list.Description, Account: account.Name, Unlisted: list.Privacy == catalog.Unlisted,
		Total: int64(list.Videos), Published: list.Created, Updated: list.Updated,
	}
	if list.Channel != 0 {
		channel, err := p.store.ChannelByID(ctx, list.Channel)
		if err != nil {
			return nil, err
		}
		input.Channel = channel.Name
	}
	// The playlist's image is the small thumbnail of its first video, if that video is local and
	// visible.
	if v, err := p.playlistVideo(ctx, list.First); err == nil && v.Remote == nil {
		const smallSize = false
		thumbnail := p.absoluteURL(links.Thumbnail(&v, smallSize))
		input.Picture = &activitypub.Image{URL: thumbnail, MediaType: "image/jpeg", Width: 280, Height: 157}
	}
	return p.build.Playlist(input), nil
}

// playlistVideo returns a video by numeric ID if it may appear in a federated playlist.
func (p *Publisher) playlistVideo(ctx context.Context, id int64) (catalog.Video, error) {
	v, err := p.store.Video(ctx, strconv.FormatInt(id, 10))
	if err != nil {
		return v, err
	}
	isVisible := v.Privacy.AllowsGuests()
	if !isVisible || v.State == catalog.Processing || v.State == catalog.ProcessingFailed {
		return v, catalog.ErrNotFound
	}
	return v, nil
}

// PlaylistVideos returns the element IDs in a page of a playlist, and the total number of elements.
// Elements whose video is not visible are omitted from the page.
func (p *Publisher) PlaylistVideos(ctx context.Context, uuid string, start, count int) (ids []string, total int, err error) {
	list, err := p.sharedPlaylist(ctx, uuid)
	if err != nil {
		return nil, 0, err
	}
	// If this query fails, its error is returned at the end.
	elements, err := p.playlists.Videos(ctx, list.ID, start, count)
	for _, e := range elements {
		if _, err := p.playlistVideo(ctx, e.Video); err == nil {
			ids = append(ids, p.At().PlaylistElement(uuid, strconv.FormatInt(e.ID, 10)))
		} else if !isNotFound(err) {
			return nil, 0, err
		}
	}
	return ids, list.Videos, err // Videos is the number of elements
}

// PlaylistElement builds the object for a playlist entry, or returns catalog.ErrNotFound.
func (p *Publisher) PlaylistElement(ctx context.Context, uuid, id string) (*activitypub.Element, error) {
	list, err := p.sharedPlaylist(ctx, uuid)
	if err != nil {
		return nil, err
	}
	all, err := p.elementsWith(ctx, &list, id)
	if err != nil {
		return nil, err
	}
	for _, e := range all {
		if strconv.FormatInt(e.ID, 10) != id {
			continue
		}
		v, err := p.playlistVideo(ctx, e.Video)
		if err != nil {
			return nil, err
		}
		url := p.At().Video(v.UUID)
		if v.Remote != nil {
			url = v.Remote.URL
		}
		o := p.build.Element(uuid, id, url, int64(e.Position))
		o.Start, o.Stop = optionalFloat(e.Start), optionalFloat(e.Stop)
		return o, nil
	}
	return nil, catalog.ErrNotFound
}

// elementsWith returns elements of a playlist, among them the one with the given ID if it exists. A
// remote instance requests every element in turn, so reading the whole playlist each time would be
// slow. The real store can read a single element. Any other implementation returns them all.
func (p *Publisher) elementsWith(ctx context.Context, list *playlists.Playlist, id string) ([]playlists.Element, error) {
	store, ok := p.playlists.(*playlists.Playlists)
	if !ok {
		return p.playlists.Videos(ctx, list.ID, 0, list.Videos)
	}
	n, _ := strconv.ParseInt(id, 10, 64) // an invalid ID becomes 0, which no element has
	e, err := store.Element(ctx, list.ID, n)
	return []playlists.Element{e}, mapNotFound(err)
}

func optionalFloat(n *int64) *float64 {
	if n == nil {
		return nil
	}
	f := float64(*n)
	return &f
}

// PlaylistsOf returns a page of the IDs of an account's public playlists, and their total number.
func (p *Publisher) PlaylistsOf(ctx context.Context, account string, start, count int) (ids []string, total int, err error) {
	a, err := p.store.Account(ctx, account)
	if err != nil {
		return nil, 0, catalog.IgnoreNotFound(err) // the instance actor has no playlists
	}
	all, total, err := p.playlists.List(ctx, playlists.Filter{Account: a.ID, Start: start, Count: count})
	for _, list := range all {
		ids = append(ids, p.At().Playlist(list.UUID))
	}
	return ids, total, err
}
