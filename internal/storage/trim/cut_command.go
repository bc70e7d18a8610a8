package trim

import (
	"context"
	"crypto/sha256"
	"fmt"
	"maps"
	"slices"
	"time"

	"shoal/cluster/state"
	"shoal/internal/catalog"
	"shoal/internal/event/talks"
)

var errCutChanged = &state.Refusal{Code: "constraint", Text: "One of the replays has changed. Reload the page and try again."}

// RegisterCuts adds the second versions of the commands that move a cut and split a replay, and their
// table. Register must be called too.
func RegisterCuts(reg *state.Registry) {
	catalog.RegisterReplacements(reg)
	reg.AddSince(state.CommandSet050, moveCutV2{}, splitReplayV2{})
}

// moveCutV2 is like moveCut, and also records where the media of the old recordings belongs. Package
// lifecycle deletes a node's old files only when the new recordings there have that media.
type moveCutV2 struct {
	moveCut
	Replacements []catalog.Replacement `json:"replacements"`
}

func (moveCutV2) Kind() string { return "trim.cut.move/2" }

func (c moveCutV2) Apply(tx *state.Tx) (any, error) {
	if err := tx.RequireTable("replacement"); err != nil {
		return nil, err
	}
	if _, err := c.moveCut.Apply(tx); err != nil {
		return nil, err
	}
	for _, r := range c.Replacements {
		if err := catalog.AddReplacement(tx, r); err != nil {
			return nil, err
		}
	}
	return nil, nil
}

// moveCut is the Raft command that moves the cut, or boundary, between the replays of two adjacent
// talks. It replaces the recordings and captions of both. Once all nodes run 0.7.0, recut is used instead.
type moveCut struct {
	Version string      `json:"version"` // the cutVersion from which the move was planned
	From    string      `json:"from"`    // UUID of the replay that loses media
	To      string      `json:"to"`
	Earlier movedReplay `json:"earlier"`
	Later   movedReplay `json:"later"`
}

type movedReplay struct {
	Video      string            `json:"video"`
	OldSession string            `json:"oldSession"`
	Trim       setTrim           `json:"trim"` // names the new session
	Duration   time.Duration     `json:"duration"`
	Bytes      int64             `json:"bytes"`
	Tracks     trackInfo         `json:"tracks"`
	Captions   map[string][]byte `json:"captions,omitempty"`
}

func (moveCut) Kind() string { return "trim.cut.move/1" }

func (c moveCut) Apply(tx *state.Tx) (any, error) {
	for _, table := range []string{"trim", "talk_session", "deleted_recording"} {
		if err := tx.RequireTable(table); err != nil {
			return nil, err
		}
	}
	ctx := context.Background()
	version, err := cutVersion(ctx, tx, c.Earlier.Video, c.Later.Video)
	if err != nil {
		return nil, err
	}
	if version != c.Version {
		return nil, errCutChanged
	}
	if err := talks.CheckMove(ctx, tx, c.From, c.To); err != nil {
		return nil, err
	}
	if err := c.Earlier.apply(tx); err != nil {
		return nil, err
	}
	return nil, c.Later.apply(tx)
}

// apply switches a replay to its new recording, captions and trim, and records the old recording
// as deleted.
func (r *movedReplay) apply(tx *state.Tx) (err error) {
	// exec does nothing once a statement has failed.
	exec := func(query string, args ...any) {
		if err == nil {
			_, err = tx.Exec(query, args...)
		}
	}
	exec(`DELETE FROM trim WHERE session = ?`, r.OldSession)
	exec(`UPDATE recording SET session = ?, duration = ?, bytes = ?, width = ?, height = ?, rate = ?, has_video = ?, has_audio = ?
		WHERE session = ?`,
		r.Trim.Session, int64(r.Duration), r.Bytes,
		r.Tracks.Width, r.Tracks.Height, r.Tracks.Rate, r.Tracks.Video, r.Tracks.Audio, r.OldSession)
	exec(`INSERT INTO deleted_recording VALUES (?) ON CONFLICT DO NOTHING`, r.OldSession)
	if err != nil {
		return err
	}
	return r.applyCaptionsAndTrim(tx)
}

func (r *movedReplay) applyCaptionsAndTrim(tx *state.Tx) error {
	if _, err := tx.Exec(`DELETE FROM caption WHERE video_id = (SELECT id FROM video WHERE uuid = ?)`, r.Video); err != nil {
		return err
	}
	for _, language := range slices.Sorted(maps.Keys(r.Captions)) {
		_, err := tx.Exec(`INSERT INTO caption (video_id, language, updated, body) SELECT id, ?, 0, ? FROM video WHERE uuid = ?`,
			language, r.Captions[language], r.Video)
		if err != nil {
			return err
		}
	}
	return r.Trim.store(tx)
}

// cutVersion returns a digest that changes with the recordings, trims and captions of two replays.
// For each video v, it covers the session and duration of its recording r, the modification time of
// its trim t, and the language and update time of each caption.
func cutVersion(ctx context.Context, q state.Querier, earlier, later string) (string, error) {
	text, err := state.Value[[]byte](ctx, q, "version of replays", `SELECT json_group_array(json_array(r.session, r.duration, t.modified,
			(SELECT group_concat(language || updated ORDER BY language) FROM caption WHERE video_id = v.id)) ORDER BY v.id)
		FROM video v CROSS JOIN recording r ON r.video_id = v.id
		LEFT JOIN trim t ON t.session = r.session WHERE v.uuid IN (?, ?)`,
		earlier, later)
	return fmt.Sprintf("%.12x", sha256.Sum256(text)), err
}
