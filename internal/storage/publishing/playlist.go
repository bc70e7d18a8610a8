package publishing

import (
	"cmp"
	"context"

	"shoal/internal/catalog"
	"shoal/internal/storage/publishing/remote"
)

// event is a talk's place in a remote playlist. The talks of one local channel share a playlist, in
// which they are ordered by date.
type event struct {
	Channel int64  `json:"channel"` // 0 if the video is not a talk
	Name    string `json:"name"`
	Date    int64  `json:"date"` // Unix milliseconds
}

// listedIn returns the event whose playlist may contain t, or the zero value if there is none. t is
// the item's current copy, or the old copy that it replaces.
func (it *item) listedIn(t *transfer) event {
	// Shoal 0.5.0 set Listed without recording the event, so assume the video's current one.
	if t.Event.Channel == 0 && t.Listed {
		return it.source.event
	}
	return t.Event
}

// mustUnlist reports whether the copy may be in a playlist in which it does not belong. A public
// playlist would show an unlisted video's link.
func (it *item) mustUnlist() bool {
	channel := it.listedIn(&it.transfer).Channel
	hasMoved := it.source.exists() && channel != it.source.event.Channel
	return channel != 0 && (it.Privacy != catalog.Public || hasMoved)
}

// belongsInPlaylist reports whether the copy is that of a talk, and anyone can watch it.
func (it *item) belongsInPlaylist() bool {
	isPublic := it.Confirmed && it.Privacy == catalog.Public && it.copyPrivacy() == catalog.Public
	return it.source.event.Channel != 0 && isPublic && it.Playable && !it.Discard
}

func (it *item) mustList() bool {
	return it.belongsInPlaylist() && (!it.Listed || it.Event != it.source.event)
}

// list adds an item's copy to its event's playlist, together with the event's other talks. It sorts
// them by date, which is the order of Store.items.
func (q *Queue) list(ctx context.Context, it *item) error {
	all, err := q.Store.items(ctx, it.to, "")
	if err != nil {
		return err
	}
	wanted, playlist := it.source.event, it.Playlist
	var talks []remote.Ref
	for _, other := range all {
		if other.Event.Channel == wanted.Channel {
			playlist = cmp.Or(playlist, other.Playlist)
		}
		if other.source.event.Channel == wanted.Channel && other.belongsInPlaylist() {
			talks = append(talks, other.Ref)
		}
	}
	// playlist is now the last known ID, from this copy or from another talk of the same channel.
	playlist, err = q.preparePlaylist(ctx, it, playlist)
	if err != nil {
		return err
	}
	// Record the playlist before changing it, so that the copy can be taken out again even if this
	// step is interrupted.
	if err := q.save(ctx, it, func(c *videoCopy) { c.Event, c.Playlist, c.Listed = wanted, playlist, false }); err != nil {
		return err
	}
	var noRemoval remote.Ref
	if err := q.account(it.to).Arrange(ctx, playlist, talks, noRemoval); err != nil {
		return err
	}
	return q.save(ctx, it, func(c *videoCopy) { c.Listed = true })
}

// preparePlaylist returns the ID of the playlist for an item's event. It creates the playlist if
// there is none, and renames it if the event's name has changed since this item was added. known is
// the playlist's last known ID, or "".
func (q *Queue) preparePlaylist(ctx context.Context, it *item, known string) (string, error) {
	account, name := q.account(it.to), it.source.event.Name
	playlist, err := account.FindPlaylist(ctx, known, name)
	switch {
	case err != nil: // returned below
	case playlist == "":
		if err := q.checkChannel(ctx, it.to); err != nil {
			return "", err
		}
		return account.CreatePlaylist(ctx, name)
	case playlist == it.Playlist && it.Event.Name != name:
		err = account.RenamePlaylist(ctx, playlist, name)
	}
	return playlist, err
}

// removeEntry takes a transfer of an item out of its playlist.
func (q *Queue) removeEntry(ctx context.Context, it *item, t *transfer) error {
	listed := it.listedIn(t)
	if listed.Channel == 0 {
		return nil
	}
	account := q.account(it.to)
	playlist, err := account.FindPlaylist(ctx, t.Playlist, listed.Name)
	if err != nil {
		return err
	}
	if playlist == "" {
		return nil
	}
	return account.Arrange(ctx, playlist, nil, t.Ref) // adds no talks, and removes t.Ref
}

func (q *Queue) unlist(ctx context.Context, it *item) error {
	if err := q.removeEntry(ctx, it, &it.transfer); err != nil {
		return err
	}
	return q.save(ctx, it, func(c *videoCopy) { c.forgetEntry() })
}

func (t *transfer) forgetEntry() { t.Event, t.Playlist, t.Listed = event{}, "", false }
