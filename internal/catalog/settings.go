package catalog

import (
	"context"
	"encoding/json"
	"fmt"
	"time"

	"shoal/cluster/state"
)

// updateSettings replaces the settings. The node that proposes the command encodes them as JSON, so
// that all nodes store the same bytes even if their releases know different fields.
type updateSettings struct {
	Body string `json:"body"`
}

func (updateSettings) Kind() string { return "catalog.settings.update/1" }

// DefaultSettings returns the settings of a new instance. Where PeerTube has the same limit, the
// default is PeerTube's.
func DefaultSettings() Settings {
	return Settings{
		Name:     "Shoal",
		Short:    "Live streaming at the edge.",
		Live:     LiveLimits{Enabled: true, MaxLives: 20, MaxUser: 3},
		Replays:  ReplayLimits{Allowed: true, MaxBytes: Unlimited, DVR: 30 * time.Minute},
		Users:    UserDefaults{Quota: Unlimited, DailyQuota: Unlimited},
		Sharing:  SharingOff,
		Language: "en",
	}
}

// Settings returns the instance settings.
func (c *Catalog) Settings(ctx context.Context) (Settings, error) {
	return readCached(ctx, c, c.settings, struct{}{}, func(q state.Querier) (Settings, error) {
		s := DefaultSettings()
		body, err := queryOne(ctx, q, "the settings", state.ScanColumn[string], `SELECT body FROM settings WHERE id = 1`)
		if isNotFound(err) {
			return s, nil
		}
		if err != nil {
			return Settings{}, err
		}
		if err := json.Unmarshal([]byte(body), &s); err != nil {
			return Settings{}, fmt.Errorf("read the settings: %w", err)
		}
		return s, nil
	})
}

// UpdateSettings replaces the instance settings. It returns ErrInvalid for an invalid value.
func (c *Catalog) UpdateSettings(ctx context.Context, s Settings) error {
	var check checker
	check.line("instance name", &s.Name, 1, maxInstanceName)
	check.line("short description", &s.Short, 0, maxShortDescription)
	check.text("description", &s.Description, 0, maxLongText)
	check.text("terms", &s.Terms, 0, maxLongText)
	check.language(&s.Language)
	check.quota("default user quota", &s.Users.Quota)
	check.quota("default daily user quota", &s.Users.DailyQuota)
	check.quota("replay storage limit", &s.Replays.MaxBytes)
	check.limits(s)
	if s.Sharing != SharingOff && s.Sharing != SharingLocal && s.Sharing != SharingOn {
		check.fail("Invalid P2P sharing mode %q: use off, local or on.", string(s.Sharing))
	}
	if err := check.err(); err != nil {
		return err
	}
	body, err := json.Marshal(s)
	if err != nil {
		return fmt.Errorf("encode the settings: %w", err)
	}
	_, err = c.proposer.Propose(ctx, updateSettings{string(body)})
	return err
}

// limits checks the numeric settings.
func (c *checker) limits(s Settings) {
	if s.Live.MaxLives < Unlimited || s.Live.MaxUser < Unlimited {
		c.fail("Invalid limit of simultaneous live streams: enter a number, or -1 for no limit.")
	}
	if s.Live.MaxBitRate < 0 {
		c.fail("Invalid bit rate limit: enter bits per second, or 0 to use the value in the configuration file.")
	}
	for label, d := range map[string]time.Duration{
		"maximum stream duration": s.Live.MaxDuration, "maximum replay age": s.Replays.MaxAge, "rewind (DVR) window": s.Replays.DVR,
	} {
		if d < 0 {
			c.fail("The %s cannot be negative: enter a duration, or 0 for none.", label)
		}
	}
}

func (u updateSettings) Apply(tx *state.Tx) (any, error) {
	_, err := tx.Exec(`INSERT INTO settings (id, body) VALUES (1, ?) ON CONFLICT (id) DO UPDATE SET body = excluded.body`, u.Body)
	return nil, err
}

// Stats holds instance statistics. Only public, playable videos are counted.
type Stats struct {
	Users        int
	Admins       int
	Moderators   int
	Videos       int // includes streams that are live now
	Channels     int
	Views        int64 // of all public videos
	Bytes        int64 // of recordings
	RemoteVideos int
}

// Stats returns the instance statistics.
func (c *Catalog) Stats(ctx context.Context) (Stats, error) {
	scan := func(r scanner) (s Stats, err error) {
		err = r.Scan(&s.Users, &s.Admins, &s.Moderators, &s.Videos, &s.Channels, &s.Views, &s.Bytes, &s.RemoteVideos)
		return s, err
	}
	return readCached(ctx, c, c.stats, struct{}{}, func(q state.Querier) (Stats, error) {
		// The rows of tally with kind 0 count all videos by class. class >> 8 is a video's privacy,
		// and (class >> 2) & 63 is its state (see tables). The columns are in the order of the
		// fields of Stats. The range of classes for Views covers every video whose privacy is ?5
		// (Public).
		return queryOne(ctx, q, "instance statistics", scan, `SELECT
			(SELECT count(*) FROM user), (SELECT count(*) FROM user WHERE role = ?), (SELECT count(*) FROM user WHERE role = ?),
			(SELECT COALESCE(SUM(n), 0) FROM tally WHERE kind = 0 AND class >> 8 = ? AND (class >> 2) & 63 = ?),
			(SELECT count(*) FROM channel WHERE `+localCondition("name")+`),
			(SELECT COALESCE(SUM(views), 0) FROM video WHERE class BETWEEN 256 * ?5 AND 256 * ?5 + 255),
			(SELECT COALESCE(SUM(r.bytes), 0) FROM recording r JOIN video v ON v.id = r.video_id WHERE v.privacy = ? AND v.state = ?),
			(SELECT COALESCE(SUM(n), 0) FROM tally WHERE kind = 0 AND class >> 8 = ?)`,
			Admin, Moderator, Public, Published, Public, Public, Published, RemotePublic)
	})
}
