package aircheck

import (
	"context"

	"shoal/cluster/state"
	"shoal/internal/catalog/stations"
	"shoal/internal/sys/effect"
)

// tables lists the shows that an episode from the archive has media of, with the range of their segments. If a person
// deletes such a show, or trims it within that range, the episode becomes private in the same transaction. Privacy 3
// is private. A show that was deleted only to free space withdraws nothing.
const tables = `
CREATE TABLE excerpt_source (
	source TEXT NOT NULL, -- UUID of the show's replay
	video_id INTEGER NOT NULL REFERENCES video ON DELETE CASCADE,
	from_segment INTEGER NOT NULL,
	to_segment INTEGER NOT NULL,
	PRIMARY KEY (source, video_id)
) STRICT, WITHOUT ROWID;
CREATE INDEX excerpt_source_video ON excerpt_source (video_id);

CREATE TRIGGER excerpt_withdrawn AFTER UPDATE OF privacy ON video
WHEN NEW.privacy = 3 AND NEW.id IN (SELECT video_id FROM excerpt_source) BEGIN
	DELETE FROM video_password WHERE video_id = NEW.id;
END;
CREATE TRIGGER excerpt_source_deleted AFTER DELETE ON video WHEN OLD.uuid IN (SELECT source FROM excerpt_source) BEGIN
	UPDATE video SET privacy = 3, access = access + 1
		WHERE privacy <> 3 AND id IN (SELECT video_id FROM excerpt_source WHERE source = OLD.uuid)
			AND NOT EXISTS (SELECT 1 FROM freed_recording WHERE video = OLD.uuid);
	DELETE FROM excerpt_source WHERE source = OLD.uuid;
END;
CREATE TRIGGER excerpt_source_trimmed AFTER INSERT ON trim BEGIN
	UPDATE video SET privacy = 3, access = access + 1 WHERE privacy <> 3 AND id IN (
		SELECT e.video_id FROM recording r CROSS JOIN video v ON v.id = r.video_id CROSS JOIN excerpt_source e ON e.source = v.uuid
		WHERE r.session = NEW.session
			AND (NEW.section ->> '$.from.number' > e.from_segment OR NEW.section ->> '$.to.number' < e.to_segment));
END;`

// Register adds the table and the command. The catalog, its deletions and package trim must be registered first.
func Register(reg *state.Registry) {
	reg.AddSchema(state.Schema{Package: "aircheck", Steps: []string{tables}})
	reg.AddSince(state.CommandSet070, linkExcerpt{})
}

// linkExcerpt is the Raft command that fills excerpt_source.
type linkExcerpt struct {
	Video   string          `json:"video"`
	Sources []excerptSource `json:"sources"`
}

// excerptSource names the segments [From, To) of a replay.
type excerptSource struct {
	Video string `json:"video"`
	From  uint64 `json:"from"`
	To    uint64 `json:"to"`
}

func (linkExcerpt) Kind() string { return "aircheck.excerpt.link/1" }

func (*linkExcerpt) Declare() effect.Declaration {
	return effect.Online(effect.Recording, effect.Never)
}

func (c linkExcerpt) Apply(tx *state.Tx) (any, error) {
	if err := tx.RequireTable("excerpt_source"); err != nil {
		return nil, err
	}
	for _, s := range c.Sources {
		_, err := tx.Exec(`INSERT INTO excerpt_source SELECT ?, id, ?, ? FROM video WHERE uuid = ? ON CONFLICT DO NOTHING`,
			s.Video, int64(s.From), int64(s.To), c.Video)
		if err != nil {
			return nil, err
		}
	}
	return nil, nil
}

// linkSources records the replays that an episode has media of. It leaves out private music, whose deletion takes
// nothing from any audience.
func (a *Archive) linkSources(ctx context.Context, video string, clips []clip) error {
	contents, err := a.opts.Stations.Replays(ctx)
	if err != nil {
		return err
	}
	cmd := linkExcerpt{Video: video}
	index := map[string]int{} // into cmd.Sources, by session
	for _, c := range clips {
		if r, ok := contents[c.source.video]; ok && r.Content == stations.Music {
			continue
		}
		i, ok := index[c.source.session]
		if !ok {
			i, index[c.source.session] = len(cmd.Sources), len(cmd.Sources)
			cmd.Sources = append(cmd.Sources, excerptSource{Video: c.source.video, From: c.First().Number})
		}
		cmd.Sources[i].To = c.End().Number
	}
	_, err = a.opts.Proposer.Propose(ctx, cmd)
	return err
}
