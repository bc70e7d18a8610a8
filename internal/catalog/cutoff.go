package catalog

import (
	"context"
	"math"

	"shoal/cluster/state"
	"shoal/internal/media"
)

// Nodes keep a stream's recent media in memory and in recordings. This file decides how much of it
// viewers may still get after a broadcast ends, the privacy changes or a replay is deleted. Media
// that may not be served is "withheld". A replay is "withdrawn" if it was deleted, trimmed or
// restricted after its creation.
//
// Whole broadcasts are withheld by epoch, and parts of a broadcast by segment number. A long
// broadcast consists of several sessions, each with its own replay. The change from one to the next
// is a rollover.

// cutoffTables is schema version 10. It records the last epoch of each stream's two most recently
// ended broadcasts. (An epoch is a number that increases each time a node starts to ingest the
// stream.) Because the table is replicated, even a node that missed the end of a broadcast can tell
// that the media in its memory is stale. The columns that end in _n and _p are the fields N and P
// of a media.Epoch.
const cutoffTables = `
CREATE TABLE broadcast_end (
	video_id INTEGER PRIMARY KEY REFERENCES video ON DELETE CASCADE,
	access INTEGER NOT NULL, -- video.access when the last broadcast ended
	last_n INTEGER NOT NULL,
	last_p INTEGER NOT NULL,
	previous_n INTEGER NOT NULL,
	previous_p INTEGER NOT NULL
) STRICT;
`

// deletedReplayTrigger is schema version 14. When the replay of a stream's last broadcast is
// deleted, the trigger stops that broadcast's buffered media from being served (see Cutoff). It
// does so by recording an access version (Video.Access) of -1, which no video has. Cutoff then
// treats the stream as if its privacy had changed, but no media token is revoked.
const deletedReplayTrigger = `
CREATE TRIGGER last_replay_deleted AFTER UPDATE OF replay ON session WHEN OLD.replay <> '' AND NEW.replay = '' BEGIN
	UPDATE broadcast_end SET access = -1 WHERE video_id = NEW.video_id
		AND NEW.id = (SELECT max(id) FROM session WHERE video_id = NEW.video_id);
END;
`

// Cutoff determines which of a stream's buffered media may be served. An ended broadcast stays
// available so that viewers can play its last seconds. It becomes unavailable when the stream's
// privacy or passwords change, when its replay is withdrawn, or when the next broadcast starts. The
// zero value allows everything.
type Cutoff struct {
	lastWithheld  media.Epoch // this epoch and earlier ones are withheld
	withholdEnded bool        // withhold every broadcast that has ended, whatever its epoch

	lastWithheldDelayed media.Epoch // see Delayed

	firstBuffered, firstRecorded uint64 // see FirstSegment
	firstKept                    uint64 // see FirstKept
	audienceStart                uint64 // see AudienceStart
	talkStart                    uint64 // see TalkStart
	plansUnrecorded              bool   // the program has a talk that must not be recorded
}

// FirstKept returns the first segment after the last talk that must not be recorded. Earlier media
// may be played live, but nothing of it may be kept, not even a thumbnail.
func (c Cutoff) FirstKept() uint64 { return c.firstKept }

// AudienceStart returns the segment at which CloseEarlierPart last cut the latest broadcast, or 0.
// The media before that segment was meant for another audience.
func (c Cutoff) AudienceStart() uint64 { return c.audienceStart }

// TalkStart returns the segment at which the crew last started or finished a talk, or 0.
func (c Cutoff) TalkStart() uint64 { return c.talkStart }

// ForbidsThumbnail reports whether a live frame might show a talk that must not be recorded. It is
// enough that the program has such a talk: the crew may start it late, and a frame that a
// browser has captured carries no flag.
func (c Cutoff) ForbidsThumbnail() bool { return c.plansUnrecorded || c.firstKept > 0 }

// FirstSegment returns the lowest media sequence numbers that a stream may serve from memory and
// from its recordings. Earlier segments were meant for another audience (see CloseEarlierPart), or
// were split off into a replay (see RollOver) that the stream's viewers may no longer watch.
func (c Cutoff) FirstSegment() (buffered, recorded uint64) { return c.firstBuffered, c.firstRecorded }

// LastWithheld returns the latest epoch whose media may not be served.
func (c Cutoff) LastWithheld() media.Epoch { return c.lastWithheld }

// Delayed returns the cutoff for a node that plays the stream with a safety delay. There, the start
// of a broadcast does not withhold the previous one, whose end the node's viewers have yet to reach.
func (c Cutoff) Delayed() Cutoff {
	c.lastWithheld = c.lastWithheldDelayed
	return c
}

// Allows reports whether media of an epoch may be served. The ended argument is true if this node
// has seen the broadcast end.
func (c Cutoff) Allows(epoch media.Epoch, ended bool) bool {
	if ended && c.withholdEnded {
		return false
	}
	// lastWithheld is stored without a node, so the node must not decide the comparison.
	epoch.Node = ""
	return c.lastWithheld == media.Epoch{} || epoch.Compare(c.lastWithheld) > 0
}

// Cutoff returns the cutoff for a video's buffered live media, or ErrNotFound.
func (c *Catalog) Cutoff(ctx context.Context, uuid string) (Cutoff, error) {
	return state.Get(ctx, c.reader, func(q state.Querier) (Cutoff, error) {
		v, err := videoByUUID(ctx, q, uuid)
		if err != nil {
			return Cutoff{}, err
		}
		replays, err := recentReplays(ctx, q, &v)
		if err != nil {
			return Cutoff{}, err
		}
		cut, err := talksCutoff(ctx, q, &v)
		if err != nil {
			return Cutoff{}, err
		}
		// Also restrict the talks whose speaker may have refused a recording.
		cut, err = withDoubts(ctx, q, v.ID, cut)
		if err != nil {
			return Cutoff{}, err
		}
		cut, err = withNeighbors(ctx, q, v.ID, cut)
		if err != nil {
			return Cutoff{}, err
		}
		cut.audienceStart, err = audienceStart(ctx, q, v.ID)
		if err != nil {
			return Cutoff{}, err
		}
		cut.firstBuffered = cut.audienceStart
		cut.firstRecorded = max(cut.firstRecorded, cut.audienceStart)
		cut.withholdSegments(replays)
		if err := cut.withholdBroadcasts(ctx, q, &v, replays); err != nil {
			return Cutoff{}, err
		}
		return cut, nil
	})
}

// withholdSegments raises the first segments that may be served. If an earlier session's replay was
// deleted, trimmed or restricted, viewers must not see that media by rewinding the stream. The
// stream then starts at the next session's first segment.
//
// Once a broadcast has ended, its recording is only for those who may watch its replay.
func (c *Cutoff) withholdSegments(replays []replayStatus) {
	if len(replays) > 0 && replays[0].ended && (replays[0].unsaved || replays[0].restricted) {
		c.firstRecorded = math.MaxUint64 // beyond every segment
	}
	for _, r := range replays {
		if r.withdrawn() {
			c.firstBuffered = max(c.firstBuffered, r.nextSegment)
		}
		if r.deleted() || r.restricted { // a trim is already applied when a recording is read
			c.firstRecorded = max(c.firstRecorded, r.nextSegment)
		}
	}
}

// withholdBroadcasts sets which of a stream's ended broadcasts are withheld.
func (c *Cutoff) withholdBroadcasts(ctx context.Context, q state.Querier, v *Video, replays []replayStatus) error {
	end, err := lastBroadcastEnd(ctx, q, v.ID)     // the switch below handles err
	accessChanged := v.Access != end.accessVersion // the privacy or passwords, since the last broadcast ended
	isRunningAgain := v.IsLive && v.State == Published
	lastReplayWithdrawn := len(replays) > 0 && replays[0].withdrawn()
	switch {
	case isNotFound(err):
		// The ends of broadcasts are not recorded until a rolling upgrade completes. Assume that
		// any privacy change came after the broadcast ended, unless the stream has become its own
		// replay.
		accessEverChanged := v.Access > 0
		c.withholdEnded = v.IsLive && accessEverChanged
	case err != nil:
		return err
	case accessChanged || isRunningAgain || lastReplayWithdrawn:
		c.lastWithheld = end.last
	default: // viewers may still play the last seconds of the last broadcast
		c.lastWithheld = end.previous
	}
	// With a safety delay, the last ended broadcast stays available while the next one runs, unless
	// the audience has changed or its replay was withdrawn.
	c.lastWithheldDelayed = c.lastWithheld
	if v.OnAir() && !accessChanged && previousReplayIntact(replays) {
		c.lastWithheldDelayed = end.previous
	}
	return nil
}

// talksCutoff reads the fields of a Cutoff that depend on a conference's talks: where the current
// talk began, whether the program has a talk that must not be recorded, and the first segment that
// may be kept.
func talksCutoff(ctx context.Context, q state.Querier, stream *Video) (c Cutoff, err error) {
	migrated, err := state.HasTable(ctx, q, "talk_session")
	if err != nil {
		return c, err
	}
	if !migrated {
		return c, nil
	}
	c.talkStart, err = state.Value[uint64](ctx, q, "current talk",
		`SELECT coalesce((SELECT segment FROM talk_mark WHERE video_id = ? ORDER BY number DESC LIMIT 1), 0)`, stream.ID)
	if err != nil {
		return c, err
	}
	c.plansUnrecorded, err = plansRefusal(ctx, q, stream.ID)
	if err != nil {
		return c, err
	}
	// The query reads whether the current talk must not be recorded, and the segment (rewind_from)
	// from which the stream's latest session allows media to be kept.
	var firstKept uint64
	var inUnrecordedTalk bool
	row := q.QueryRowContext(ctx, `SELECT coalesce((SELECT unrecorded FROM talk_current WHERE video_id = ?1), 0),
		coalesce((SELECT rewind_from FROM talk_session WHERE session = (
			SELECT uuid FROM session WHERE id = (SELECT max(id) FROM session WHERE video_id = ?1))), 0)`, stream.ID)
	err = row.Scan(&inUnrecordedTalk, &firstKept)
	// Only the current talk (talk_current) decides whether nothing may be kept. The last session
	// cannot tell: it may have ended in an unrecorded talk, and been followed by a broadcast that
	// began without quorum.
	if inUnrecordedTalk {
		firstKept = math.MaxUint64 // beyond every segment
	}
	c.firstKept, c.firstRecorded = firstKept, firstKept
	return c, err
}

// replayStatus describes whether viewers of a stream may still watch the replay of one of its
// sessions.
type replayStatus struct {
	nextSegment   uint64 // first segment of the next session after a rollover, or 0
	ended         bool
	unsaved       bool // the session has no replay
	missing       bool // the session was to be saved, but has no replay
	trimmed       bool
	restricted    bool // the replay excludes some viewers who may watch the stream
	accessChanged bool // the replay's privacy or passwords changed after its creation
}

// withdrawn reports whether the replay was deleted, trimmed or restricted after its creation. A
// replay that is restricted from the start does not count as withdrawn, because live viewers are
// still playing its last seconds.
func (r replayStatus) withdrawn() bool {
	restrictedLater := r.restricted && r.accessChanged
	return r.deleted() || r.trimmed || restrictedLater
}

// deleted reports whether the replay is known to have been deleted. A missing replay proves that
// only for a session that rolled over, because the last session of a broadcast may have produced no
// replay. deletedReplayTrigger handles deletion of the last session's replay.
func (r replayStatus) deleted() bool { return r.missing && r.nextSegment > 0 }

// previousReplayIntact reports whether the last replay of the broadcast before the running one has
// not been withdrawn. A missing replay counts as deleted, because deletedReplayTrigger no longer
// applies to it.
func previousReplayIntact(replays []replayStatus) bool {
	for i, r := range replays {
		// After a rollover, a session has a nextSegment. So the first one without it, apart from
		// the running session at index 0, is the last session of the previous broadcast.
		if i > 0 && r.nextSegment == 0 {
			return !r.missing && !r.withdrawn()
		}
	}
	return false
}

// recentReplays returns the status of the replays of a stream's latest sessions, newest first. It
// reads enough sessions to cover all the media that a node can have in memory.
func recentReplays(ctx context.Context, q state.Querier, stream *Video) ([]replayStatus, error) {
	migrated, err := hasContinuations(ctx, q)
	if err != nil {
		return nil, err
	}
	if !migrated {
		return nil, nil
	}
	// If the trim table exists, a replay counts as trimmed when its start or end was cut off, or
	// when it has a recording other than the session's own.
	trimmedSQL := `0`
	if ok, err := state.HasTable(ctx, q, "trim"); err != nil {
		return nil, err
	} else if ok {
		trimmedSQL = `EXISTS (SELECT 1 FROM trim WHERE session = s.uuid AND trim.start_at + trim.end_at > 0)
			OR EXISTS (SELECT 1 FROM recording WHERE video_id = r.id AND session <> s.uuid)` // its cut was moved
	}
	scan := func(s scanner) (r replayStatus, err error) {
		var privacy Privacy // 0 without a replay
		err = s.Scan(&r.nextSegment, &r.ended, &r.unsaved, &r.missing, &r.trimmed, &privacy, &r.accessChanged)
		r.restricted = privacy != 0 && stream.ExceedsReplay(privacy, r.accessChanged)
		return r, err
	}
	// In the query, s is a session, r is its separate replay, and k is its rollover to the next
	// session. The columns are nextSegment, ended, unsaved, missing, trimmed, the replay's privacy
	// and accessChanged.
	return list(ctx, q, "recent replays", scan, `SELECT coalesce(k.segment, 0), coalesce(s.end_at, 0) > 0, s.replay = '',
			s.save_replay AND s.replay = '', `+trimmedSQL+`, coalesce(r.privacy, 0), coalesce(r.access, 0) > 0
		FROM session s LEFT JOIN session_continuation k ON k.previous = s.uuid
			LEFT JOIN video r ON r.uuid = s.replay AND r.id <> s.video_id
		WHERE s.id IN (SELECT id FROM session WHERE video_id = ? ORDER BY id DESC LIMIT 128) ORDER BY s.id DESC`, stream.ID)
}

// broadcastEnd is a row of broadcast_end.
type broadcastEnd struct {
	accessVersion  int64       // Video.Access when the last broadcast ended
	last, previous media.Epoch // final epochs of the last two broadcasts
}

// lastBroadcastEnd reads a stream's broadcastEnd. It returns ErrNotFound if the row or the table
// does not exist.
func lastBroadcastEnd(ctx context.Context, q state.Querier, videoID int64) (broadcastEnd, error) {
	migrated, err := state.HasTable(ctx, q, "broadcast_end")
	if err != nil {
		return broadcastEnd{}, err
	}
	if !migrated {
		return broadcastEnd{}, ErrNotFound
	}
	scan := func(s scanner) (e broadcastEnd, err error) {
		err = s.Scan(&e.accessVersion, &e.last.N, &e.last.P, &e.previous.N, &e.previous.P)
		return e, err
	}
	return queryOne(ctx, q, "end of broadcast", scan,
		`SELECT access, last_n, last_p, previous_n, previous_p FROM broadcast_end WHERE video_id = ?`, videoID)
}

// endSessionV2 is like endSession, and also records the broadcast's last epoch.
type endSessionV2 struct {
	endSession
	Epoch       uint64 `json:"epoch"`                 // media.Epoch.N
	Provisional uint32 `json:"provisional,omitempty"` // media.Epoch.P
}

func (endSessionV2) Kind() string { return "catalog.session.end/2" }

func (e endSessionV2) Apply(tx *state.Tx) (any, error) {
	ctx := context.Background()
	s, err := sessionBy(ctx, tx, `s.uuid = ?`, e.UUID)
	if err != nil {
		return nil, err
	}
	replay, err := e.endSession.Apply(tx)
	if err != nil {
		return replay, err
	}
	hadAlreadyEnded := !s.End.IsZero() // s was read before this command's end was applied
	if hadAlreadyEnded {
		return replay, nil // a repeated command must not record a later access version
	}
	migrated, err := state.HasTable(ctx, tx, "broadcast_end")
	if err != nil {
		return replay, err
	}
	if !migrated {
		return replay, nil
	}
	// A broadcast that ran without quorum can be reported after a later one, so the cutoff only
	// moves forward.
	_, err = tx.Exec(`INSERT INTO broadcast_end (video_id, access, last_n, last_p, previous_n, previous_p)
		SELECT id, access, ?, ?, 0, 0 FROM video WHERE uuid = ?
		ON CONFLICT (video_id) DO UPDATE SET access = excluded.access, previous_n = last_n, previous_p = last_p,
			last_n = excluded.last_n, last_p = excluded.last_p
		WHERE (excluded.last_n, excluded.last_p) > (last_n, last_p)`, int64(e.Epoch), e.Provisional, s.Video)
	return replay, err
}
