package publishing

import (
	"context"
	"slices"

	"shoal/cluster/state"
	"shoal/internal/media"
)

// RegisterOrphans adds the trigger that marks a deleted user's remote copies for removal. Register
// must be called first.
func RegisterOrphans(reg *state.Registry) {
	reg.AddSchema(state.Schema{Package: "publishing_orphans", Steps: []string{orphanTrigger}})
}

// orphanTrigger passes a deleted user's destinations to an administrator, because removing the
// copies needs their logins and may take days. Role 0 is catalog.Admin, and the last administrator
// cannot be deleted. The first statement marks the copies for removal, except those of videos (v)
// that now belong to another user's account (a).
const orphanTrigger = `
CREATE TRIGGER publishing_orphaned BEFORE DELETE ON user BEGIN
	UPDATE publishing_copy SET value = json_patch(value, '{"discard":true,"excluded":true}')
	WHERE destination IN (SELECT id FROM publishing_destination WHERE user_id = OLD.id)
		AND NOT EXISTS (SELECT 1 FROM video v CROSS JOIN account a ON a.id = v.account_id
			WHERE v.uuid = publishing_copy.video AND a.user_id <> OLD.id);
	UPDATE publishing_destination
	SET user_id = heir.id, value = json_patch(value, json_object('user', heir.id, 'orphaned', json('true'), 'automatic', NULL))
	FROM (SELECT id FROM user WHERE role = 0 AND id <> OLD.id ORDER BY blocked, id LIMIT 1) heir
	WHERE user_id = OLD.id AND value ->> 'disconnected' IS NULL;
END;`

// isAbandoned reports whether a destination is ready to be disconnected. Its user must have been
// deleted or have asked to leave, and it must have no live stream in use and no copy left to remove.
func (d *destination) isAbandoned(items []*item) bool {
	hasLive := slices.ContainsFunc(d.Lives, func(l remoteLive) bool { return l.InUse })
	return (d.Orphaned || d.Leaving) && !hasLive && !slices.ContainsFunc(items, (*item).hasBegun)
}

// endRestreams stops sending streams to a destination.
func (d *destination) endRestreams(ctx context.Context, restreams Restreams) error {
	for _, l := range d.Lives {
		if err := restreams.Remove(ctx, media.LiveID(l.UsedBy), l.ID); err != nil {
			return err
		}
	}
	return nil
}

// leave ends a destination's restreams and its login.
func (q *Queue) leave(ctx context.Context, d *destination) error {
	if err := d.endRestreams(ctx, q.Restreams); err != nil {
		return err
	}
	if err := q.Store.Disconnect(ctx, d.ID); err != nil {
		return err
	}
	q.logOut(ctx, d)
	return nil
}
