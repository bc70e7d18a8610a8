package stations

import (
	"context"
	"errors"
	"maps"
	"math"
	"slices"

	"shoal/cluster/state"
	"shoal/internal/media"
)

// maxLateEntries is how many extra entries of the play log are searched for the one that a detail
// belongs to. A track's length is known only when it ends, and by then another node may have logged
// more entries.
const maxLateEntries = 10

const playoutTables = `
CREATE TABLE play_detail (
	video_id INTEGER NOT NULL,
	seq INTEGER NOT NULL,
	artist TEXT NOT NULL,
	track TEXT NOT NULL,
	album TEXT NOT NULL,
	isrc TEXT NOT NULL,
	played INTEGER NOT NULL, -- milliseconds; 0 if unknown
	PRIMARY KEY (video_id, seq),
	FOREIGN KEY (video_id, seq) REFERENCES play ON DELETE CASCADE
) STRICT, WITHOUT ROWID;

CREATE TABLE playout_position (
	video_id INTEGER PRIMARY KEY REFERENCES video ON DELETE CASCADE,
	version INTEGER NOT NULL,
	state TEXT NOT NULL
) STRICT;

CREATE TABLE playout_turn (
	video_id INTEGER NOT NULL REFERENCES video ON DELETE CASCADE,
	track INTEGER NOT NULL REFERENCES video ON DELETE CASCADE,
	turn INTEGER NOT NULL,
	PRIMARY KEY (video_id, track)
) STRICT, WITHOUT ROWID;
CREATE INDEX playout_turn_track ON playout_turn (track);`

// Position is a station's place in its playlists. Package ingest/internal/rotation interprets it.
type Position struct {
	Version int64 // only a higher version replaces a stored one
	State   string
	// Turns holds, by video ID, the number of the turn in which each video was last played. Saving
	// replaces the turns of these videos, and keeps the stored turns of all others.
	Turns map[int64]uint32
}

// SavePlayout does three things in one write. It appends plays to the play log, like AddPlays. It
// stores how long the tracks in ended, which are already in the log, were on the air. It stores
// position, unless that is nil. Until all nodes are upgraded, it only appends the plays, and
// complete is false.
func (s *Store) SavePlayout(ctx context.Context, id media.LiveID, plays, ended []Play, position *Position) (complete bool, err error) {
	c := savePlayout{Log: newAddPlays(id, plays)}
	for _, p := range slices.Concat(ended, plays) {
		c.Details = append(c.Details, playDetail{
			At:     p.At.UnixMilli(),
			Title:  p.Title,
			Artist: p.Artist,
			Track:  p.Track,
			Album:  p.Album,
			ISRC:   p.ISRC,
			Played: int64(math.Round(p.Played * 1000)),
		})
	}
	if position != nil {
		c.Version, c.State = position.Version, position.State
		for _, video := range slices.Sorted(maps.Keys(position.Turns)) {
			c.Turns = append(c.Turns, trackTurn{Track: video, Turn: int64(position.Turns[video])})
		}
	}
	_, err = s.proposer.Propose(ctx, c)
	if err == nil {
		return true, nil
	}
	if !errors.Is(err, state.ErrNotYet) {
		return false, err
	}
	// Some nodes do not know the command yet, so save only the plays.
	if len(plays) == 0 {
		return false, nil
	}
	return false, s.AddPlays(ctx, id, plays)
}

// Position returns a station's position, or nil unless its version exceeds the given one.
func (s *Store) Position(ctx context.Context, id media.LiveID, version int64) (*Position, error) {
	const ofStream = ` WHERE video_id = (SELECT id FROM video WHERE uuid = ?)`
	return state.Get(ctx, state.TableReader(s.reader, "playout_position"), func(q state.Querier) (*Position, error) {
		found, err := state.List(ctx, q, "playout position", func(r state.Row) (p Position, err error) {
			err = r.Scan(&p.Version, &p.State)
			return p, err
		}, `SELECT version, state FROM playout_position`+ofStream+` AND version > ?`, string(id), version)
		if err != nil {
			return nil, err
		}
		if len(found) == 0 {
			return nil, nil
		}
		turns, err := state.List(ctx, q, "playout turns", func(r state.Row) (t trackTurn, err error) {
			err = r.Scan(&t.Track, &t.Turn)
			return t, err
		}, `SELECT track, turn FROM playout_turn`+ofStream, string(id))
		p := &found[0]
		p.Turns = make(map[int64]uint32, len(turns))
		for _, t := range turns {
			p.Turns[t.Track] = uint32(t.Turn)
		}
		return p, err
	})
}

// savePlayout is the Raft command behind Store.SavePlayout.
type savePlayout struct {
	Log     addPlays     `json:"log"`
	Details []playDetail `json:"details,omitempty"`
	Version int64        `json:"version,omitempty"` // 0 keeps the position
	State   string       `json:"state,omitempty"`
	Turns   []trackTurn  `json:"turns,omitempty"`
}

// playDetail belongs to the recent entry with the same time and title. Times are in milliseconds.
type playDetail struct {
	At     int64  `json:"at"`
	Title  string `json:"title"`
	Artist string `json:"artist,omitempty"`
	Track  string `json:"track,omitempty"`
	Album  string `json:"album,omitempty"`
	ISRC   string `json:"isrc,omitempty"`
	Played int64  `json:"played,omitempty"`
}

type trackTurn struct {
	Track int64 `json:"track"`
	Turn  int64 `json:"turn"`
}

func (savePlayout) Kind() string { return "stations.playout.save/1" }

func (c savePlayout) Apply(tx *state.Tx) (any, error) {
	if err := tx.RequireTable("play_detail"); err != nil {
		return nil, err
	}
	if _, err := c.Log.Apply(tx); err != nil {
		return nil, err
	}
	var videoID int64
	if err := tx.QueryRow(`SELECT coalesce(max(id), 0) FROM video WHERE uuid = ?`, c.Log.Stream).Scan(&videoID); err != nil {
		return nil, err
	}
	if videoID == 0 {
		return nil, nil // the stream has been deleted
	}
	// Attach each detail to the log entry with the same time and title. Only the latest entries
	// are searched.
	for _, d := range c.Details {
		_, err := tx.Exec(`INSERT OR REPLACE INTO play_detail SELECT video_id, seq, ?5, ?6, ?7, ?8, ?9 FROM play
			WHERE video_id = ?1 AND seq > (SELECT max(seq) FROM play WHERE video_id = ?1) - ?2 AND at = ?3 AND title = ?4`,
			videoID, len(c.Details)+maxLateEntries, d.At, d.Title, d.Artist, d.Track, d.Album, d.ISRC, d.Played)
		if err != nil {
			return nil, err
		}
	}
	if c.Version == 0 {
		return nil, nil
	}
	changed, err := tx.Exec(`INSERT INTO playout_position VALUES (?1, ?2, ?3)
		ON CONFLICT DO UPDATE SET version = ?2, state = ?3 WHERE version < ?2`, videoID, c.Version, c.State)
	if err != nil {
		return nil, err
	}
	if changed == 0 {
		return nil, nil // the stored position is at least as new, so keep its turns too
	}
	for _, t := range c.Turns {
		if _, err := tx.Exec(`INSERT OR REPLACE INTO playout_turn SELECT ?, id, ? FROM video WHERE id = ?`,
			videoID, t.Turn, t.Track); err != nil {
			return nil, err
		}
	}
	return nil, nil
}
