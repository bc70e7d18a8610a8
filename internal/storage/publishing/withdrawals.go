package publishing

import (
	"cmp"
	"context"
	"encoding/json"
	"strings"

	"shoal/cluster/state"
	"shoal/internal/catalog"
	"shoal/internal/catalog/withdrawals"
)

// listedCopy is the record of a copy, a video's upload on another server, in a list of withdrawals.
// It names the user of the copy's destination, but has none of that destination's credentials.
type listedCopy struct {
	User int64     `json:"user"`
	Copy videoCopy `json:"copy"`
}

// Withdrawals adds the records of copies to the list of withdrawals, which is applied again after a
// backup is restored. Otherwise the restore would forget newer copies, and deleting or restricting
// their videos would leave them online. This kind must be applied after the videos' audiences.
func (s *Store) Withdrawals() withdrawals.Kind {
	return withdrawals.Content[listedCopy]{
		Info:     withdrawals.Info{Name: "copy", Table: copyTable, Commands: []string{"publishing.set"}},
		Additive: true,
		List:     listCopies,
		Apply:    s.restoreCopy,
	}
}

func listCopies(ctx context.Context, q state.Querier, visit func(withdrawals.Item) error) error {
	all, err := readAllItems(ctx, q, "")
	if err != nil {
		return err
	}
	for _, it := range all {
		if !it.hasBegun() && !it.Excluded {
			continue
		}
		value, err := json.Marshal(listedCopy{User: it.to.User, Copy: it.listed()})
		if err != nil {
			return err
		}
		if err := visit(withdrawals.Item{Key: it.to.ID + "/" + it.uuid, Value: value}); err != nil {
			return err
		}
	}
	return nil
}

// listed returns the item's record as it is stored in a list of withdrawals. It adds what a catalog
// from an older backup would not know: that a person has deleted the video, or else which recording
// the copy shows and whether the video was restricted.
func (it *item) listed() videoCopy {
	c := it.videoCopy
	switch {
	case it.isDeleted() && it.source.deleted: // the video is missing, and the catalog records its deletion
		c.Discard, c.Excluded = c.hasBegun(), true
	case c.Restored == nil:
		c.Restored = &restoredCopy{Session: cmp.Or(it.source.excerpt.Session, c.Excerpt.Session), Restricted: it.isRestricted()}
	}
	// If the video exists and its texts have changed since they were sent, clear Details, so that they
	// are sent again after the restore.
	if it.source.exists() && !it.isDescribed() {
		c.Details = ""
	}
	// The record may lack the excerpt, the part of the recording that the copy shows. If the media is
	// unchanged since the upload, it is the video's own.
	if !it.isOutdated() {
		c.Excerpt = it.source.excerpt
	}
	return c
}

// restoreCopy replaces a copy's record with newer, or deletes it if newer is nil. If the account
// was connected after the backup, the catalog lacks its destination. restoreCopy then creates a
// disconnected one without a login, so that the records apply once the user connects the account
// again.
func (s *Store) restoreCopy(ctx context.Context, key string, _, newer *listedCopy) error {
	id, video, _ := strings.Cut(key, "/")
	if newer == nil {
		return s.updateCopy(ctx, id, video, func(c *videoCopy) { *c = videoCopy{} })
	}
	to := &destination{ID: id, User: newer.User, Disconnected: true}
	err := update(ctx, s, set{Destination: id}, func(d *destination) error {
		if d.ID == "" {
			*d = *to
		}
		return nil
	})
	if err != nil {
		return err
	}
	newer.Copy.Playable = false // the list may be old, so check that the copy still exists
	if err := s.updateCopy(ctx, id, video, func(c *videoCopy) { *c = newer.Copy }); err != nil {
		return err
	}
	// Adopt the record now instead of leaving that to the queue. Later, a person's restriction of
	// the video could not be told from one that the restore has made.
	items, err := s.items(ctx, to, video)
	if err != nil {
		return err
	}
	if len(items) == 0 || items[0].nextStep() != stepAdopt {
		return nil
	}
	return s.adopt(ctx, items[0])
}

// adopt moves a copy's record to the video that now has the copy's recording, after a restore or
// catalog.Reopen. That may be the same video. If the video already has a different copy, that one
// is kept, and this item's copy is marked for removal.
func (s *Store) adopt(ctx context.Context, it *item) error {
	uuid := cmp.Or(it.source.movedTo, it.uuid)
	c := it.videoCopy
	c.Restored = nil
	isDuplicate := false
	adopter, err := s.ensureItem(ctx, it.to, uuid, c.Name)
	if err != nil {
		return err
	}
	// Media is a digest that includes the video's UUID. If only the UUID has changed, the copy is
	// still current, so give it the new digest.
	if c.Media == digest(it.uuid, adopter.source.mediaText) {
		c.Media = adopter.source.media
	}
	if it.Restored != nil {
		c.acceptRestored(adopter.source, it.Restored.Restricted)
	}
	err = s.updateCopy(ctx, it.to.ID, uuid, func(saved *videoCopy) {
		isSameCopy := saved.Ref == c.Ref && saved.Upload == c.Upload && saved.Replaced.Ref == c.Replaced.Ref
		isDuplicate = saved.hasBegun() && !isSameCopy
		if !isDuplicate && !saved.Discard { // the user may just have removed the copy
			*saved = c
		}
	})
	if err != nil {
		return err
	}
	if uuid == it.uuid {
		return nil
	}
	return s.updateCopy(ctx, it.to.ID, it.uuid, func(old *videoCopy) {
		*old = videoCopy{}
		// The other video has its own copy. Keep just enough of this record for the queue to delete this
		// copy. Discard removes the current transfer, and Excluded also the one that it replaces.
		if isDuplicate && c.hasBegun() {
			*old = videoCopy{Name: c.Name, Discard: true, Excluded: c.isReplacing(), Replaced: c.Replaced, transfer: c.transfer}
		}
	})
}

// ensureItem returns a video's item at a destination. Store.items lists only videos that have a
// record, so it first makes sure that the video has one.
func (s *Store) ensureItem(ctx context.Context, to *destination, uuid, name string) (*item, error) {
	// Setting the name keeps the record from being empty, which would mean no record.
	err := s.updateCopy(ctx, to.ID, uuid, func(saved *videoCopy) { saved.Name = cmp.Or(saved.Name, name, uuid) })
	if err != nil {
		return nil, err
	}
	items, err := s.items(ctx, to, uuid)
	if err != nil {
		return nil, err
	}
	if len(items) == 0 {
		return nil, catalog.ErrNotFound
	}
	return items[0], nil
}

// acceptRestored keeps the side effects of a restore from changing the copy. A recovered recording
// is private and has no title, although nobody has withdrawn it. Unless the video was restricted
// before, Chosen is therefore lowered to the video's privacy, so that it does not count as
// restricted now.
func (c *videoCopy) acceptRestored(local source, wasRestricted bool) {
	if !wasRestricted && cmp.Or(c.Chosen, catalog.Public).MorePublicThan(local.privacy) {
		c.Chosen = local.privacy
	}
	// Mark the texts as already sent, so that the recovered video's do not overwrite the copy's.
	if c.Details != "" {
		c.Details = local.details
	}
}
