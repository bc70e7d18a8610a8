package tracks

import "shoal/cluster/state"

// Register adds the table and its command. The catalog and the playlists must be registered first.
func Register(reg *state.Registry) {
	reg.AddSchema(state.Schema{Package: "tracks", Steps: []string{tables}})
	reg.AddSince(state.CommandSet040, setTags{})
}

// tables is schema version 1. A video that is renamed takes its artist and title from the new name,
// so that the library agrees with what listeners see. The trigger does that by clearing those tags
// (see Tags.orName).
const tables = `
CREATE TABLE track (
	video_id INTEGER PRIMARY KEY REFERENCES video ON DELETE CASCADE,
	artist TEXT NOT NULL,
	title TEXT NOT NULL,
	album TEXT NOT NULL,
	isrc TEXT NOT NULL
) STRICT;
CREATE TRIGGER track_renamed AFTER UPDATE OF name ON video WHEN OLD.name <> NEW.name BEGIN
	UPDATE track SET title = '', artist = CASE instr(NEW.name, ' - ') WHEN 0 THEN artist ELSE '' END WHERE video_id = NEW.id;
END;
CREATE INDEX recording_audio ON recording (account_id, has_video, video_id) WHERE has_video = 0;`

// setTags replaces the tags of videos. It skips the videos that have been deleted.
type setTags struct {
	Tracks []taggedVideo `json:"tracks"`
}

type taggedVideo struct {
	UUID   string `json:"uuid"`
	Name   string `json:"name,omitempty"` // "" keeps the video's name
	Artist string `json:"artist,omitempty"`
	Title  string `json:"title,omitempty"`
	Album  string `json:"album,omitempty"`
	ISRC   string `json:"isrc,omitempty"`
}

func (setTags) Kind() string { return "tracks.tags.set/1" }

func (c setTags) Apply(tx *state.Tx) (any, error) {
	if err := tx.RequireTable("track"); err != nil {
		return nil, err
	}
	for _, t := range c.Tracks {
		if t.Name != "" {
			if err := t.rename(tx); err != nil {
				return nil, err
			}
		}
		if _, err := tx.Exec(`INSERT OR REPLACE INTO track SELECT id, ?, ?, ?, ? FROM video WHERE uuid = ?`,
			t.Artist, t.Title, t.Album, t.ISRC, t.UUID); err != nil {
			return nil, err
		}
	}
	return nil, nil
}

// rename sets the video's name. It also marks the owner's playlists with the video as changed, so
// that stations reread them.
func (t taggedVideo) rename(tx *state.Tx) error {
	now := tx.Now().UnixMilli()
	if _, err := tx.Exec(`UPDATE video SET name = ?, updated = ? WHERE uuid = ?`, t.Name, now, t.UUID); err != nil {
		return err
	}
	_, err := tx.Exec(`UPDATE playlist SET updated = ?1 WHERE updated <> ?1 AND id IN (SELECT p.id FROM video v
		CROSS JOIN playlist_video e ON e.video = v.id CROSS JOIN playlist p ON p.id = e.playlist AND p.account = v.account_id
		WHERE v.uuid = ?2)`, now, t.UUID)
	return err
}
