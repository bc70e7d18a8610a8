// Package partial records which replays lack a part that is on an unreachable node. Other servers
// have no field for that, so they get a notice at the start of the description.
package partial

import (
	"context"
	"embed"
	"fmt"
	"strings"

	"shoal/cluster/state"
	"shoal/internal/catalog"
)

// Table has the column video_id. It exists once all nodes support it.
const Table = "partial_replay"

const maxDescription = 10_000 // characters

//go:embed locales/*.txt
var locales embed.FS

// Register adds the table and the command. The catalog must be registered first.
func Register(reg *state.Registry) {
	const table = `CREATE TABLE partial_replay (video_id INTEGER PRIMARY KEY REFERENCES video ON DELETE CASCADE) STRICT;`
	reg.AddSchema(state.Schema{Package: "partial_replays", Steps: []string{table}})
	reg.AddSince(state.CommandSet060, mark{})
}

// mark is the Raft command that sets whether a replay is partial. If that changes, remote instances
// are notified.
type mark struct {
	Video   int64 `json:"video"`
	Partial bool  `json:"partial"`
}

func (mark) Kind() string { return "partial.mark/1" }

func (c mark) Apply(tx *state.Tx) (any, error) {
	if err := tx.RequireTable(Table); err != nil {
		return nil, err
	}
	change := `DELETE FROM partial_replay WHERE video_id = ?`
	if c.Partial {
		change = `INSERT OR IGNORE INTO partial_replay SELECT id FROM video WHERE id = ?`
	}
	changed, err := tx.Exec(change, c.Video)
	if err != nil {
		return nil, err
	}
	if changed == 0 {
		return nil, nil
	}
	if _, err := tx.Exec(`UPDATE video SET updated = ? WHERE id = ?`, tx.Now().UnixMilli(), c.Video); err != nil {
		return nil, err
	}
	// A new sequence number in the change log (see catalog.News) makes federation send an update.
	_, err = tx.Exec(`UPDATE news SET seq = (SELECT max(seq) + 1 FROM news)
		WHERE video = (SELECT uuid FROM video WHERE id = ?) AND gone = 0`, c.Video)
	return nil, err
}

// Store reads and changes the marks. It is safe for concurrent use.
type Store struct {
	proposer state.Proposer
	reader   state.Reader
}

// New returns a Store for the replicated state.
func New(p state.Proposer, r state.Reader) *Store {
	return &Store{proposer: p, reader: state.TableReader(r, Table)}
}

// replay is a row of the query in Update. A video with several recordings has several rows.
type replay struct {
	video    int64
	isMarked bool
	catalog.Recording
}

// Update checks the marked replays and the given number of latest recordings, and corrects their
// marks. isPartial gets a Recording in which only Session and Bytes are set.
func (s *Store) Update(ctx context.Context, latest int, isPartial func(catalog.Recording) bool) error {
	scan := func(row state.Row) (r replay, err error) {
		err = row.Scan(&r.video, &r.isMarked, &r.Session, &r.Bytes)
		return r, err
	}
	// "checked" holds the IDs of the marked videos and of those with the newest recordings. For
	// each, the query selects whether it is marked, and its recordings r.
	replays, err := state.Get(ctx, s.reader, func(q state.Querier) ([]replay, error) {
		return state.List(ctx, q, "latest replays", scan, `
			WITH checked (id) AS (
				SELECT video_id FROM partial_replay UNION
				SELECT * FROM (SELECT video_id FROM recording ORDER BY made DESC LIMIT ?))
			SELECT id, id IN partial_replay, coalesce(r.session, ''), coalesce(r.bytes, 0)
			FROM checked LEFT JOIN recording r ON r.video_id = id`, latest)
	})
	if err != nil {
		return err
	}
	marked, partial := map[int64]bool{}, map[int64]bool{}
	for _, r := range replays {
		marked[r.video] = r.isMarked
		if r.Session != "" && isPartial(r.Recording) {
			partial[r.video] = true
		}
	}
	for video, isMarked := range marked {
		if partial[video] == isMarked {
			continue
		}
		if _, err := s.proposer.Propose(ctx, mark{Video: video, Partial: !isMarked}); err != nil {
			return err
		}
	}
	return nil
}

// Description returns a video's description for other servers. The language is the instance's.
func (s *Store) Description(ctx context.Context, v *catalog.Video, language string) (string, error) {
	isMarked, err := state.Get(ctx, s.reader, func(q state.Querier) (bool, error) {
		return state.Value[bool](ctx, q, "mark of a partial replay", `SELECT ? IN partial_replay`, v.ID)
	})
	if !isMarked || v.IsLive {
		return v.Description, err
	}
	return WithNotice(v.Description, language), nil
}

// WithNotice returns a description that begins by saying that its replay is incomplete.
func WithNotice(description, language string) string {
	notice, err := locales.ReadFile("locales/" + language + ".txt")
	if err != nil {
		// There is no notice in the instance's language, so use the English one.
		notice, _ = locales.ReadFile("locales/en.txt")
	}
	text := strings.TrimSpace(string(notice)) + "\n\n" + description
	return strings.TrimSpace(fmt.Sprintf("%.*s", maxDescription, text))
}
