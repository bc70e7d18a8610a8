package app

import (
	"context"
	"time"

	"shoal/federation/rest"
	"shoal/internal/catalog"
	"shoal/internal/catalog/streamconfig"
	"shoal/internal/live/broadcast"
	"shoal/internal/live/broadcast/register"
	"shoal/internal/media"
	"shoal/internal/storage/retention"
)

const rolloverName = "rollover"

type rolloverSetting struct {
	Minutes int64 `json:"minutes" rule:"min=0,max=1440" doc:"Length of each replay. 0 selects the default: 6 hours, or 24 for a one-time stream."`
	KeepAll bool  `json:"keepAll" doc:"Pause recording when the disk is full, instead of deleting the oldest replays of a continuous broadcast."`
}

// setUpRollover makes long recordings roll over into replays, and subjects them to retention.
func (n *Node) setUpRollover(o *broadcast.Options, r *register.Register) {
	setting := func(ctx context.Context, id media.LiveID) (rolloverSetting, error) {
		s, err := streamconfig.Get[rolloverSetting](ctx, n.settings, id, rolloverName)
		if s == nil {
			return rolloverSetting{}, err
		}
		return *s, nil
	}
	o.Rollovers = &register.Rollovers{
		Register: r, Catalog: n.catalog,
		Length: func(ctx context.Context, id media.LiveID) (time.Duration, error) {
			s, err := setting(ctx, id)
			return time.Duration(s.Minutes) * time.Minute, err
		},
		OnReplay: func(video string) {
			n.gallery.Want(video)
			n.keeper.Wake()
			n.copies.Wake()
		},
	}
	n.keeper.Watch(retention.Running{Catalog: n.catalog, Store: n.store, KeepsAll: func(ctx context.Context, id string) (bool, error) {
		s, err := setting(ctx, media.LiveID(id))
		// Replays are deleted on every node, so a backup node's full disk must not decide it.
		return s.KeepAll || !n.lives.Local(media.LiveID(id)), err
	}})
	n.mountSetting(rest.Setting[rolloverSetting, rolloverSetting, rolloverSetting]{
		Name: rolloverName, Summary: "replay length",
		Save: func(_ context.Context, _ rest.SettingRequest, in rolloverSetting, _ *rolloverSetting) (rolloverSetting, error) {
			return in, nil
		},
		Show: func(s rolloverSetting) rolloverSetting { return s },
	})
}

type back struct{ catalog *catalog.Catalog }

// previous returns the session that rolled over into the given one, or "".
func (b back) previous(session string) string {
	ctx, cancel := context.WithTimeout(context.Background(), time.Second)
	defer cancel()
	c, _ := b.catalog.Continuation(ctx, session) // without it, rewinding stops at the rollover
	return c.Previous
}
