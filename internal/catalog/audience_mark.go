package catalog

import (
	"context"
	"encoding/json"

	"shoal/cluster/state"
)

// An owner can make a stream more public in the middle of a broadcast. What was broadcast before
// that moment (the "earlier part") must not reach the new viewers. audienceMarkTable therefore
// stores a mark: the segment at which the change happens, and the audience until then.
//
// A mark has three effects. The stream serves no media from before it (Cutoff). The recording rolls
// over there, which means that one session ends and the next begins (AudienceCut). A replay with
// any media from before the mark keeps the old audience (replayAudience), even if the rollover
// never happens.
const audienceMarkTable = `
CREATE TABLE audience_mark (
	video_id INTEGER NOT NULL REFERENCES video ON DELETE CASCADE,
	broadcast TEXT NOT NULL, -- UUID of its first session
	segment INTEGER NOT NULL, -- first media sequence number for the new audience
	privacy INTEGER NOT NULL, -- of the stream until then
	passwords TEXT NOT NULL -- likewise; hashes as JSON
) STRICT;
CREATE INDEX audience_mark_video ON audience_mark (video_id);`

// marksOfBroadcast joins session s to the marks m of its broadcast. If s follows a rollover, row k
// has the broadcast's first session and the segment at which s begins. Otherwise k is NULL.
const marksOfBroadcast = ` FROM session s LEFT JOIN session_continuation k ON k.session = s.uuid
	CROSS JOIN audience_mark m ON m.video_id = s.video_id AND m.broadcast = coalesce(k.first, s.uuid)`

// marksAfterStart selects the marks that come after the start of session ?1.
const marksAfterStart = marksOfBroadcast + ` WHERE s.uuid = ?1 AND m.segment > coalesce(k.segment, 0)`

// RegisterAudienceMarks adds the table and the command for CloseEarlierPart. Register must be called
// first.
func RegisterAudienceMarks(reg *state.Registry) {
	reg.AddSchema(state.Schema{Package: "audience_marks", Steps: []string{audienceMarkTable}})
	reg.AddSince(state.CommandSet060, markAudience{})
}

// CloseEarlierPart adds a mark to a stream's latest broadcast. The media before the given segment
// then keeps the stream's current audience, even if the stream becomes more public. It returns
// state.ErrNotYet during a rolling upgrade, and ErrLiveEnded if the stream has become its replay.
func (c *Catalog) CloseEarlierPart(ctx context.Context, stream string, segment uint64) error {
	_, err := c.proposer.Propose(ctx, markAudience{Video: stream, Segment: segment})
	return err
}

type markAudience struct {
	Video   string `json:"video"` // the stream's UUID
	Segment uint64 `json:"segment"`
}

func (markAudience) Kind() string { return "catalog.audience.mark/1" }

func (m markAudience) Apply(tx *state.Tx) (any, error) {
	if err := tx.RequireTable("audience_mark"); err != nil {
		return nil, err
	}
	v, err := localVideo(tx, m.Video)
	if err != nil {
		return nil, err
	}
	if v.Live == nil {
		return nil, ErrLiveEnded
	}
	// Store the stream's current privacy and passwords. In the query, s is the stream's latest
	// session. The broadcast is identified by its first session, which is k.first after a rollover
	// and s otherwise.
	_, err = tx.Exec(`INSERT INTO audience_mark (video_id, broadcast, segment, privacy, passwords)
		SELECT s.video_id, coalesce(k.first, s.uuid), ?2, ?3,
			(SELECT json_group_array(hash ORDER BY position) FROM video_password WHERE video_id = ?1)
		FROM session s LEFT JOIN session_continuation k ON k.session = s.uuid
		WHERE s.id = (SELECT max(id) FROM session WHERE video_id = ?1)`, v.ID, int64(m.Segment), v.Privacy)
	return nil, err
}

// AudienceCut returns the segment at which a session's recording must roll over because of
// CloseEarlierPart, or 0.
func (c *Catalog) AudienceCut(ctx context.Context, session string) (uint64, error) {
	return state.Get(ctx, state.TableReader(c.reader, "audience_mark"), func(q state.Querier) (uint64, error) {
		return state.Value[uint64](ctx, q, "audience cut",
			`SELECT coalesce(min(m.segment), 0)`+marksAfterStart+` AND s.save_replay`, session)
	})
}

// audienceStart returns the segment of the last mark in a stream's latest broadcast, or 0.
func audienceStart(ctx context.Context, q state.Querier, stream int64) (uint64, error) {
	migrated, err := state.HasTable(ctx, q, "audience_mark")
	if err != nil {
		return 0, err
	}
	if !migrated {
		return 0, nil
	}
	return state.Value[uint64](ctx, q, "audience mark", `SELECT coalesce(max(m.segment), 0)`+marksOfBroadcast+`
		WHERE s.id = (SELECT max(id) FROM session WHERE video_id = ?)`, stream)
}

// earlierAudiences finds the marks that lie after the start of a session. For each, it returns the
// audience that the stream had before that mark.
func earlierAudiences(ctx context.Context, q state.Querier, session string) ([]Viewers, error) {
	migrated, err := state.HasTable(ctx, q, "audience_mark")
	if err != nil {
		return nil, err
	}
	if !migrated {
		return nil, nil
	}
	scan := func(s scanner) (a Viewers, err error) {
		var passwords []byte
		if err := s.Scan(&a.Privacy, &passwords); err != nil {
			return a, err
		}
		return a, json.Unmarshal(passwords, &a.Passwords)
	}
	return list(ctx, q, "earlier audiences", scan, `SELECT m.privacy, m.passwords`+marksAfterStart+` ORDER BY m.segment, m.rowid`, session)
}

// IsEarlierPart reports whether a session has media from before a mark, which must keep the
// audience that the stream had then (see CloseEarlierPart).
func IsEarlierPart(ctx context.Context, q state.Querier, session string) (bool, error) {
	earlier, err := earlierAudiences(ctx, q, session)
	return len(earlier) > 0, err
}
