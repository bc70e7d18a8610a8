package aircheck

import (
	"context"

	"shoal/cluster/state"
	"shoal/internal/catalog/stations"
	"shoal/internal/media"
	"shoal/internal/sys/effect"
)

// An episode, called an excerpt in the schema, is a video that was copied from a range of a
// station's archive. The table excerpt_source lists the recordings of shows that each episode was
// copied from, with the range of their segments.
//
// An episode must not keep publishing what a person has taken out of the original. So if such a
// recording is deleted, or trimmed within that range, a trigger makes the episode private (privacy
// 3) in the same transaction. The trigger also increases video.access, which invalidates the
// episode's media tokens. A recording that was deleted only to free space, or replaced in an edit,
// leaves the episode as it is.
const tables = `
CREATE TABLE excerpt_source (
	session TEXT NOT NULL,
	video_id INTEGER NOT NULL REFERENCES video ON DELETE CASCADE,
	from_segment INTEGER NOT NULL,
	to_segment INTEGER NOT NULL,
	PRIMARY KEY (session, video_id, from_segment)
) STRICT, WITHOUT ROWID;
CREATE INDEX excerpt_source_video ON excerpt_source (video_id);

CREATE TRIGGER excerpt_withdrawn AFTER UPDATE OF privacy ON video
WHEN NEW.privacy = 3 AND NEW.id IN (SELECT video_id FROM excerpt_source) BEGIN
	DELETE FROM video_password WHERE video_id = NEW.id;
END;
CREATE TRIGGER excerpt_source_deleted AFTER DELETE ON recording
WHEN OLD.session NOT IN (SELECT session FROM freed_recording) AND OLD.session NOT IN (SELECT session FROM replacement) BEGIN
	UPDATE video SET privacy = 3, access = access + 1
		WHERE privacy <> 3 AND id IN (SELECT video_id FROM excerpt_source WHERE session = OLD.session);
END;
CREATE TRIGGER excerpt_source_trimmed AFTER INSERT ON trim BEGIN
	UPDATE video SET privacy = 3, access = access + 1 WHERE privacy <> 3 AND id IN (
		SELECT video_id FROM excerpt_source WHERE session = NEW.session
			AND (NEW.section ->> '$.from.number' > from_segment OR NEW.section ->> '$.to.number' < to_segment));
END;
-- A to_segment of -1 in replacement means no end.
CREATE TRIGGER excerpt_source_replaced AFTER INSERT ON replacement BEGIN
	INSERT INTO excerpt_source
		SELECT NEW.successor, video_id, max(from_segment, NEW.from_segment),
			iif(NEW.to_segment < 0, to_segment, min(to_segment, NEW.to_segment))
		FROM excerpt_source WHERE session = NEW.session
			AND to_segment > NEW.from_segment AND (NEW.to_segment < 0 OR from_segment < NEW.to_segment)
		ON CONFLICT DO NOTHING;
END;`

// Register adds the table and the command. The catalog, its deletions, and package trim with its cuts must be registered first.
func Register(reg *state.Registry) {
	reg.AddSchema(state.Schema{Package: "aircheck", Steps: []string{tables}})
	reg.AddSince(state.CommandSet070, linkExcerpt{})
}

// RegisterUnconfirmed keeps an unconfirmed episode private when its source is withdrawn. The triggers in
// tables skip it, because it is private already.
func RegisterUnconfirmed(reg *state.Registry) {
	reg.AddStep(state.StepUnconfirmedEpisodes, `
CREATE TRIGGER unconfirmed_source_deleted AFTER DELETE ON recording
WHEN OLD.session NOT IN (SELECT session FROM freed_recording) AND OLD.session NOT IN (SELECT session FROM replacement) BEGIN
	DELETE FROM unconfirmed_video WHERE video_id IN (SELECT video_id FROM excerpt_source WHERE session = OLD.session);
END;
CREATE TRIGGER unconfirmed_source_trimmed AFTER INSERT ON trim BEGIN
	DELETE FROM unconfirmed_video WHERE video_id IN (
		SELECT video_id FROM excerpt_source WHERE session = NEW.session
			AND (NEW.section ->> '$.from.number' > from_segment OR NEW.section ->> '$.to.number' < to_segment));
END;`)
}

// linkExcerpt is the Raft command that fills excerpt_source.
type linkExcerpt struct {
	Video   string          `json:"video"`
	Sources []excerptSource `json:"sources"`
}

// excerptSource names the segments [From, To) of a recording.
type excerptSource struct {
	Session string `json:"session"`
	From    uint64 `json:"from"`
	To      uint64 `json:"to"`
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
			s.Session, int64(s.From), int64(s.To), c.Video)
		if err != nil {
			return nil, err
		}
	}
	return nil, nil
}

// linkSources records in excerpt_source which recordings an episode was copied from. It leaves out
// the fallback music of dropouts, and other music if the station publishes only its shows. Such
// recordings are private, so deleting one withdraws nothing from an audience.
func (a *Archive) linkSources(ctx context.Context, stream media.LiveID, video string, clips []clip) error {
	contents, err := a.opts.Stations.Replays(ctx)
	if err != nil {
		return err
	}
	station, err := a.opts.Stations.Get(ctx, stream)
	if err != nil {
		return err
	}
	publishesMusic := !station.Station.ShowsOnly()
	cmd := linkExcerpt{Video: video}
	index := map[string]int{} // into cmd.Sources, by session
	for _, c := range clips {
		if c.source.isDropout || contents[c.source.video].Content == stations.Music && !publishesMusic {
			continue
		}
		i, ok := index[c.source.recording]
		if !ok {
			i = len(cmd.Sources)
			index[c.source.recording] = i
			cmd.Sources = append(cmd.Sources, excerptSource{Session: c.source.recording, From: c.First().Number})
		}
		cmd.Sources[i].To = c.End().Number
	}
	_, err = a.opts.Proposer.Propose(ctx, cmd)
	return err
}
