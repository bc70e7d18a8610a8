package withdrawals

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"slices"

	"shoal/cluster/state"
	"shoal/internal/catalog"
	"shoal/internal/sys/narrow"
)

// Each Kind in this file carries one sort of change from a newer state of the site to an older one,
// such as a restored backup. A List query selects three columns: an item's key, the UUID of the
// video that owns it (or an empty string), and its value as JSON. Apply receives the key, the older
// value and the newer value. The newer value is nil if the item has been removed.

// OfCatalog returns the kinds for the tables of package catalog, which cannot import this package.
func OfCatalog(p state.Proposer, r state.Reader) []Kind {
	c := catalogKinds{proposer: p, reader: r, catalog: catalog.New(p, r)}
	return []Kind{
		c.videoAudiences(), c.deletedRecordings(), c.heldStreams(),
		c.videoDetails(), c.licences(), c.thumbnails(), c.captions(),
		c.channelDetails(), c.accountDetails(), c.siteDetails(), c.siteSettings(),
	}
}

var videoRules = narrow.RulesOf[catalog.VideoChange]()

type catalogKinds struct {
	proposer state.Proposer
	reader   state.Reader
	catalog  *catalog.Catalog
}

// heldStreams keeps a stream off the air after a restore if it was on a break or waiting for Go
// live ("held"). A break belongs to a broadcast, and a restore ends that broadcast. Either kind of
// stream is therefore put into rehearsal.
func (c catalogKinds) heldStreams() Kind {
	return Content[struct{}]{
		Info:     Info{Name: "held stream", Table: "live_event", Commands: []string{"catalog.event.update"}},
		Additive: true,
		List: Query(`SELECT uuid, uuid, '{}' FROM video WHERE id IN (
			SELECT video_id FROM live_event WHERE rehearsal AND NOT released UNION
			SELECT s.video_id FROM stream_config b CROSS JOIN session s ON s.uuid = b.value ->> 'session'
				WHERE b.name = 'break' AND s.end_at = 0) ORDER BY id`),
		Apply: func(ctx context.Context, stream string, _, newer *struct{}) error {
			open, err := c.catalog.OpenSessions(ctx)
			isOnAir := slices.ContainsFunc(open, func(s catalog.Session) bool { return s.Video == stream })
			if err != nil {
				return err
			}
			// A stream that is on the air stays there: someone has gone live since the list was
			// written.
			if newer == nil || isOnAir {
				return nil
			}
			return c.catalog.UpdateEvent(ctx, stream, catalog.EventChange{Rehearsal: new(true), Released: new(false)})
		},
	}
}

// texts holds the texts of a video, a channel, an account or the site.
type texts struct {
	Name        string `json:"name"`
	Description string `json:"description"`
	Support     string `json:"support"`
}

type videoDetails struct {
	texts
	Tags     []string `json:"tags"`
	NSFW     bool     `json:"nsfw"`
	Comments int      `json:"comments"`
	Channel  string   `json:"channel"`
}

// videoDetails gives a restored video its newer texts, tags and channel. In this file's SQL,
// privacy 9 is a remote video, and a name without "@" is local.
func (c catalogKinds) videoDetails() Kind {
	return Content[videoDetails]{
		Info: Info{Name: "video details", Table: "video", Commands: []string{"catalog.video.update"}},
		List: Query(`SELECT v.uuid, v.uuid, json_object('name', v.name, 'description', v.description, 'support', v.support,
				'tags', json(v.tags), 'nsfw', json(iif(v.nsfw, 'true', 'false')), 'comments', v.comments, 'channel', c.name)
			FROM video v CROSS JOIN channel c ON c.id = v.channel_id WHERE v.privacy <> 9 ORDER BY v.id`),
		Apply: c.replaceVideoDetails,
	}
}

func (c catalogKinds) replaceVideoDetails(ctx context.Context, uuid string, old, newer *videoDetails) error {
	if newer == nil {
		return nil // the video is not in the newer state
	}
	change, err := narrowerSwitches(old, newer)
	if err != nil {
		return err
	}
	change.Name, change.Description, change.Support = &newer.Name, &newer.Description, &newer.Support
	change.Tags = &newer.Tags
	// If the newer channel is not in the backup, the video stays in its old one.
	channel, err := c.catalog.Channel(ctx, newer.Channel)
	if err == nil {
		change.ChannelID = &channel.ID
	} else if !errors.Is(err, catalog.ErrNotFound) {
		return err
	}
	_, err = c.catalog.UpdateVideo(ctx, uuid, change)
	if errors.Is(err, catalog.ErrDeclared) { // the configuration file sets the name
		change.Name = nil
		_, err = c.catalog.UpdateVideo(ctx, uuid, change)
	}
	return err
}

// narrowerSwitches returns the change that gives a video the stricter of its old and newer comment
// policy, and likewise for its content warning. Package narrow works on JSON: Withdrawn lists what
// the newer values have taken away, and Apply takes that from the old values.
func narrowerSwitches(old, newer *videoDetails) (change catalog.VideoChange, err error) {
	before, err := json.Marshal(catalog.VideoChange{NSFW: &old.NSFW, Comments: &old.Comments})
	if err != nil {
		return change, err
	}
	after, err := json.Marshal(catalog.VideoChange{NSFW: &newer.NSFW, Comments: &newer.Comments})
	if err != nil {
		return change, err
	}
	narrowed, err := narrow.Apply(string(before), videoRules.Withdrawn(string(before), string(after), nil))
	if err != nil {
		return change, err
	}
	err = json.Unmarshal([]byte(narrowed), &change)
	return change, err
}

// licences keeps a restore from granting a licence again: it clears a licence that has since been
// changed or removed. The field is not among the video details, because that would change the
// checksums in the lists that earlier releases have written.
func (c catalogKinds) licences() Kind {
	return Content[int64]{
		Info: Info{Name: "video licence", Table: "video", Commands: []string{"catalog.video.update"}},
		List: Query(`SELECT uuid, uuid, CAST(licence AS TEXT) FROM video WHERE licence <> 0 AND privacy <> 9 ORDER BY id`),
		Apply: func(ctx context.Context, uuid string, _, _ *int64) error {
			_, err := c.catalog.UpdateVideo(ctx, uuid, catalog.VideoChange{Licence: new(int64(0))})
			return err
		},
	}
}

// thumbnails removes a replaced thumbnail. The newer image is not in the backup.
func (c catalogKinds) thumbnails() Kind {
	return Content[int64]{
		Info: Info{Name: "thumbnail", Table: "video", Commands: []string{"catalog.video.update", "trim.set"}},
		List: Query(`SELECT uuid, uuid, CAST(poster AS TEXT) FROM video WHERE poster <> 0 AND privacy <> 9 ORDER BY id`),
		Apply: func(ctx context.Context, uuid string, _, _ *int64) error {
			_, err := c.catalog.UpdateVideo(ctx, uuid, catalog.VideoChange{Poster: new(int64(0))})
			return err
		},
	}
}

// channelDetails gives a restored channel its newer texts. If the channel was since deleted, only
// its handle remains.
func (c catalogKinds) channelDetails() Kind {
	return Content[texts]{
		Info: Info{Name: "channel details", Table: "channel", Commands: []string{"catalog.channel.update", "catalog.channel.delete"}},
		List: Query(`SELECT name, '', json_object('name', display, 'description', description, 'support', support)
			FROM channel WHERE instr(name, '@') = 0 ORDER BY id`),
		Apply: func(ctx context.Context, handle string, _, newer *texts) error {
			newer = cmp.Or(newer, &texts{Name: handle})
			_, err := c.catalog.UpdateChannel(ctx, handle, catalog.ChannelChange{
				DisplayName: &newer.Name,
				Description: &newer.Description,
				Support:     &newer.Support,
			})
			return err
		},
	}
}

// accountDetails gives a restored account its newer texts. If the account was since deleted, only
// its username remains.
func (c catalogKinds) accountDetails() Kind {
	return Content[texts]{
		Info: Info{
			Name:     "account details",
			Table:    "account",
			Commands: []string{"catalog.user.update", "catalog.user.delete", "catalog.account.update"},
		},
		List: Query(`SELECT name, '', json_object('name', display, 'description', description)
			FROM account WHERE user_id IS NOT NULL ORDER BY id`),
		Apply: func(ctx context.Context, name string, _, newer *texts) error {
			user, _, err := c.catalog.UserByName(ctx, name)
			if err != nil {
				return err
			}
			newer = cmp.Or(newer, &texts{Name: name})
			_, err = c.catalog.UpdateUser(ctx, user.ID, catalog.UserChange{Display: &newer.Name, Description: &newer.Description})
			return err
		},
	}
}

func (c catalogKinds) siteDetails() Kind {
	type details struct {
		texts
		Short string `json:"short"`
		Terms string `json:"terms"`
	}
	return Content[details]{
		Info: Info{Name: "site details", Table: "settings", Commands: []string{"catalog.settings.update"}},
		List: Query(`SELECT 'site', '', json_object('name', body ->> 'Name', 'description', body ->> 'Description',
			'short', body ->> 'Short', 'terms', body ->> 'Terms') FROM settings`),
		Apply: func(ctx context.Context, _ string, _, newer *details) error {
			s, err := c.catalog.Settings(ctx)
			if err != nil {
				return err
			}
			if newer == nil {
				return nil
			}
			s.Name, s.Description, s.Short, s.Terms = newer.Name, newer.Description, newer.Short, newer.Terms
			return c.catalog.UpdateSettings(ctx, s)
		},
	}
}

// siteSettings keeps the narrower of the site's other settings, such as viewer sharing.
func (c catalogKinds) siteSettings() Kind {
	defaults, _ := json.Marshal(catalog.DefaultSettings()) // it has only plain fields
	return Fields{
		Info:  Info{Name: "site settings", Table: "settings", Commands: []string{"catalog.settings.update"}},
		Rules: narrow.RulesOf[catalog.Settings](),
		// A site has the defaults until its settings are saved, and for the fields that an older release lacked.
		List: Query(`SELECT 'site', '', json_patch(?, coalesce((SELECT body FROM settings), '{}'))`, string(defaults)),
		Update: func(ctx context.Context, _ string, newer Newer) error {
			older, err := c.catalog.Settings(ctx)
			if err != nil {
				return err
			}
			narrowed, err := Narrow(newer, older)
			if err != nil {
				return err
			}
			if narrowed == older {
				return nil
			}
			return c.catalog.UpdateSettings(ctx, narrowed)
		},
	}
}
