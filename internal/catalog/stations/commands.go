package stations

import (
	"shoal/cluster/state"
)

// maxPlays is the maximum number of entries in a stream's play log, which is about a year of songs.
// The limit is a count instead of an age, because a wrong clock must not cause deletions.
const maxPlays = 150_000

// Register adds the tables and commands. The catalog must be registered first.
func Register(reg *state.Registry) {
	reg.AddSchema(state.Schema{Package: "stations", Steps: []string{tables}})
	reg.AddSince(state.CommandSet030, addPlays{}, setGain{}, setEpisode{})
	reg.AddSchema(state.Schema{Package: "playout", Steps: []string{playoutTables}})
	reg.AddSince(state.CommandSet040, savePlayout{})
}

const tables = `
CREATE TABLE play (
	video_id INTEGER NOT NULL REFERENCES video ON DELETE CASCADE,
	seq INTEGER NOT NULL,
	at INTEGER NOT NULL,
	title TEXT NOT NULL,
	source TEXT NOT NULL,
	name TEXT NOT NULL,
	listeners INTEGER NOT NULL,
	session_id INTEGER NOT NULL, -- 0 if unknown
	position INTEGER NOT NULL, -- seconds into the session's recording
	PRIMARY KEY (video_id, seq)
) STRICT, WITHOUT ROWID;

CREATE TABLE gain (
	video_id INTEGER PRIMARY KEY REFERENCES video ON DELETE CASCADE,
	millibels INTEGER NOT NULL
) STRICT;

CREATE TABLE episode (
	session_id INTEGER PRIMARY KEY REFERENCES session ON DELETE CASCADE,
	name TEXT NOT NULL -- of the show's replay; empty between shows
) STRICT;`

// addPlays appends to a stream's log. It skips the entries that an earlier attempt has added.
type addPlays struct {
	Stream string     `json:"stream"`
	Plays  []playData `json:"plays"`
}

// playData is a Play as encoded in the Raft log. At is in Unix milliseconds, and Position is in
// seconds.
type playData struct {
	At        int64  `json:"at"`
	Title     string `json:"title"`
	Source    string `json:"source"`
	Name      string `json:"name,omitempty"`
	Listeners int    `json:"listeners"`
	Session   string `json:"session"`
	Position  int64  `json:"position"`
}

func (addPlays) Kind() string { return "stations.plays.add/1" }

func (c addPlays) Apply(tx *state.Tx) (any, error) {
	if err := tx.RequireTable("play"); err != nil {
		return nil, err
	}
	var videoID, lastSeq int64
	if err := tx.QueryRow(`SELECT coalesce(max(id), 0) FROM video WHERE uuid = ?`, c.Stream).Scan(&videoID); err != nil {
		return nil, err
	}
	if videoID == 0 {
		return nil, nil // the stream has been deleted
	}
	if err := tx.QueryRow(`SELECT coalesce(max(seq), 0) FROM play WHERE video_id = ?`, videoID).Scan(&lastSeq); err != nil {
		return nil, err
	}
	// If this command is a retry, its entries can only be among the last len(c.Plays) rows.
	repeatsAfterSeq := lastSeq - int64(len(c.Plays))
	for _, p := range c.Plays {
		// The values are in the order of the table's columns. The row is skipped if an entry after
		// repeatsAfterSeq (?10) has the same time, title and source, and added is then 0.
		added, err := tx.Exec(`INSERT INTO play SELECT ?1, ?2, ?3, ?4, ?5, ?6, ?7, coalesce((SELECT id FROM session WHERE uuid = ?8), 0), ?9
			WHERE NOT EXISTS (SELECT 1 FROM play WHERE video_id = ?1 AND seq > ?10 AND at = ?3 AND title = ?4 AND source = ?5)`,
			videoID, lastSeq+1, p.At, p.Title, p.Source, p.Name, p.Listeners, p.Session, p.Position, repeatsAfterSeq)
		if err != nil {
			return nil, err
		}
		lastSeq += added
	}
	_, err := tx.Exec(`DELETE FROM play WHERE video_id = ? AND seq <= ?`, videoID, lastSeq-maxPlays)
	return nil, err
}

// setGain stores a video's playback gain. A millibel is a hundredth of a decibel.
type setGain struct {
	Video     string `json:"video"`
	Millibels int    `json:"millibels"`
}

func (setGain) Kind() string { return "stations.gain.set/1" }

func (c setGain) Apply(tx *state.Tx) (any, error) {
	if err := tx.RequireTable("gain"); err != nil {
		return nil, err
	}
	_, err := tx.Exec(`INSERT OR REPLACE INTO gain SELECT id, ? FROM video WHERE uuid = ?`, c.Millibels, c.Video)
	return nil, err
}

// setEpisode is the Raft command behind Store.SetEpisode.
type setEpisode struct {
	Session string `json:"session"`
	Name    string `json:"name,omitempty"`
}

func (setEpisode) Kind() string { return "stations.episode.set/1" }

func (c setEpisode) Apply(tx *state.Tx) (any, error) {
	if err := tx.RequireTable("episode"); err != nil {
		return nil, err
	}
	_, err := tx.Exec(`INSERT OR REPLACE INTO episode SELECT id, ? FROM session WHERE uuid = ?`, c.Name, c.Session)
	return nil, err
}
