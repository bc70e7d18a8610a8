package catalog

import (
	"context"
	"encoding/json"
	"errors"
	"time"

	"shoal/cluster/state"
)

// reopenWindow is how long after its end a one-time stream can continue.
const reopenWindow = 24 * time.Hour

// endedStreamTable keeps what Reopen restores. Its trigger saves a one-time stream as it becomes
// its replay, whichever command causes that. It also forgets the streams that ended more than
// reopenWindow (86400000 ms) earlier.
//
// The condition on OLD.declared skips a stream from a configuration file (see Declared). That file
// controls the stream's key, whereas savedStream.restore creates an ordinary stream.
const endedStreamTable = `
CREATE TABLE ended_stream (
	video_id INTEGER PRIMARY KEY REFERENCES video ON DELETE CASCADE,
	stream TEXT NOT NULL -- a savedStream as JSON
) STRICT;

CREATE TRIGGER stream_ended BEFORE DELETE ON live WHEN NOT OLD.permanent AND OLD.declared = '' BEGIN
	DELETE FROM ended_stream WHERE video_id = OLD.video_id
		OR (SELECT max(end_at) FROM session s WHERE s.video_id = ended_stream.video_id) + 86400000
			< (SELECT max(end_at) FROM session s WHERE s.video_id = OLD.video_id);
	INSERT INTO ended_stream SELECT v.id, ` + savedStreamSQL + ` WHERE v.id = OLD.video_id;
END;`

// ErrCannotReopen is returned by Reopen.
var ErrCannotReopen = &state.Refusal{
	Code: "cannot_reopen",
	Text: "Only a one-time stream that ended in the last 24 hours can continue, and not after its key was reset.",
}

// RegisterReopen adds the table and the commands for Reopen. RegisterEvents must be called first.
func RegisterReopen(reg *state.Registry) {
	reg.AddSchema(state.Schema{Package: "reopen", Steps: []string{endedStreamTable}})
	reg.AddSince(state.CommandSet040, reopenStream{}, forgetEnded{})
}

// endedStream is a one-time stream that can continue.
type endedStream struct {
	video Video
	last  Session     // its latest broadcast
	saved savedStream // its former key, privacy and settings; set only if video has become a replay
}

// readEndedStream reads a one-time stream that ended within reopenWindow. It returns
// ErrCannotReopen for any other video.
func readEndedStream(ctx context.Context, q state.Querier, uuid string, now time.Time) (e endedStream, err error) {
	if e.video, err = videoByUUID(ctx, q, uuid); err != nil {
		return e, err
	}
	e.last, err = sessionBy(ctx, q, `s.video_id = ? ORDER BY s.id DESC LIMIT 1`, e.video.ID)
	switch {
	case IgnoreNotFound(err) != nil:
		return e, err
	case e.last.End.IsZero() || now.Sub(e.last.End) > reopenWindow:
		return e, ErrCannotReopen
	// The video is still a stream, because it saved no replay. Nothing needs to be restored, but the
	// stream must not have been reopened already.
	case e.video.Live != nil:
		return e, refuseIf(e.video.State != LiveEnded, ErrCannotReopen, nil)
	}
	text, err := state.One(ctx, q, "the ended stream", ErrCannotReopen, state.ScanColumn[string],
		`SELECT stream FROM ended_stream WHERE video_id = ?`, e.video.ID)
	if err == nil {
		err = json.Unmarshal([]byte(text), &e.saved)
	}
	return e, err
}

// CanReopen reports whether Reopen would accept a video at the cluster's time now.
func (c *Catalog) CanReopen(ctx context.Context, uuid string, now time.Time) (bool, error) {
	return state.Get(ctx, state.TableReader(c.reader, "ended_stream"), func(q state.Querier) (bool, error) {
		_, err := readEndedStream(ctx, q, uuid, now)
		if errors.Is(err, ErrCannotReopen) {
			return false, nil
		}
		return err == nil, err
	})
}

// Reopenable lists the videos that Reopen would accept at the cluster's time now, newest first.
func (c *Catalog) Reopenable(ctx context.Context, now time.Time) ([]Video, error) {
	return state.Get(ctx, state.TableReader(c.reader, "ended_stream"), func(q state.Querier) ([]Video, error) {
		uuids, err := list(ctx, q, "ended streams", state.ScanColumn[string], `SELECT uuid FROM video
			WHERE id IN (SELECT video_id FROM ended_stream UNION SELECT video_id FROM live WHERE NOT permanent)
			AND EXISTS (SELECT 1 FROM session WHERE video_id = video.id AND end_at >= ?)
			ORDER BY id DESC`, now.Add(-reopenWindow).UnixMilli())
		if err != nil {
			return nil, err
		}
		var videos []Video
		for _, uuid := range uuids {
			ended, err := readEndedStream(ctx, q, uuid, now)
			if errors.Is(err, ErrCannotReopen) {
				continue
			}
			if err != nil {
				return nil, err
			}
			videos = append(videos, ended.video)
		}
		return videos, nil
	})
}

// Reopen makes an ended one-time stream wait for an encoder again, with the same link, key and
// settings. Its replay, if there is one, becomes a separate video, whose UUID is returned.
func (c *Catalog) Reopen(ctx context.Context, uuid string) (replay string, err error) {
	return state.Do[string](ctx, c.proposer, reopenStream{uuid})
}

type reopenStream struct {
	UUID string `json:"uuid"`
}

func (reopenStream) Kind() string { return "catalog.live.reopen/1" }

func (cmd reopenStream) Apply(tx *state.Tx) (any, error) {
	ctx := context.Background()
	if err := tx.RequireTable("ended_stream"); err != nil {
		return nil, err
	}
	e, err := readEndedStream(ctx, tx, cmd.UUID, tx.Now())
	if err != nil {
		return nil, err
	}
	v := &e.video
	// Without live settings, the stream has become its replay, and must be turned back.
	if v.Live == nil {
		if err := checkNotHidden(tx, v.ID, v.Privacy, e.saved.Privacy); err != nil {
			return nil, err
		}
		if err := e.restore(tx); err != nil {
			return nil, err
		}
	}
	v.State, v.Updated = WaitingForLive, tx.Now()
	if err := writeVideo(tx, v); err != nil {
		return nil, err
	}
	// Clearing released (see Event.Released) makes a stream with rehearsals wait for Go live again.
	if _, err := tx.Exec(`UPDATE live_event SET released = 0 WHERE video_id = ?`, v.ID); err != nil {
		return nil, err
	}
	// A stream that ended during a break must wait too, so it gets a rehearsal.
	if err := RehearseAfterBreak(tx, e.last.UUID); err != nil {
		return nil, err
	}
	return state.Value[string](ctx, tx, "the replay", `SELECT replay FROM session WHERE id = ?`, e.last.ID)
}

// restore turns the replay back into its stream. If the replay's audience was changed after the end,
// neither the stream nor its next replay gets a wider one, and a replaced password stays invalid.
func (e *endedStream) restore(tx *state.Tx) error {
	v, replayPrivacyNow := &e.video, e.video.Privacy
	taken, err := keyTaken(tx, e.saved.Key, 0) // 0 exempts no stream from the check
	if err != nil {
		return err
	}
	if taken {
		return ErrKeyTaken
	}
	// The access version (Video.Access) increases whenever the privacy or the passwords change.
	// broadcast_end has its value from the end of the broadcast.
	accessChanged, err := state.Value[bool](context.Background(), tx, "access version",
		`SELECT NOT EXISTS (SELECT 1 FROM broadcast_end WHERE video_id = ? AND access = ?)`, v.ID, v.Access)
	if err != nil {
		return err
	}
	// The replay's privacy limits the stream's only if a user has changed it since the end.
	// accessChanged alone does not prove that, because trimming the replay raises the version too.
	differsFromPlanned := replayPrivacyNow != e.last.ReplayPrivacy
	privacyChanged := accessChanged && differsFromPlanned
	if privacyChanged {
		e.limitPrivacy(replayPrivacyNow)
	}
	if accessChanged {
		if err := e.inheritPasswords(tx); err != nil {
			return err
		}
	}
	// Move the recording to a new video, and make v a stream again.
	if err := detachReplay(tx, *v, e.last); err != nil {
		return err
	}
	if err := e.saved.restore(tx, v); err != nil {
		return err
	}
	if privacyChanged {
		if err := e.limitNextReplay(tx, replayPrivacyNow); err != nil {
			return err
		}
	}
	_, err = tx.Exec(`DELETE FROM ended_stream WHERE video_id = ?`, v.ID)
	return err
}

// limitPrivacy makes the saved stream no more public than limit.
func (e *endedStream) limitPrivacy(limit Privacy) {
	if e.saved.Privacy.MorePublicThan(limit) {
		e.saved.Privacy, e.saved.Passwords = narrowTo(e.saved.Privacy, limit), nil
	}
}

// inheritPasswords gives the saved stream the replay's passwords, which may be newer, provided that
// both have the same privacy.
func (e *endedStream) inheritPasswords(tx *state.Tx) (err error) {
	if e.saved.Privacy != e.video.Privacy {
		return nil
	}
	e.saved.Passwords, err = replayPasswords(tx, &e.video, e.video.ID)
	return err
}

// limitNextReplay makes the restored stream's next replay no more public than limit.
func (e *endedStream) limitNextReplay(tx *state.Tx, limit Privacy) error {
	if !e.last.ReplayPrivacy.MorePublicThan(limit) {
		return nil
	}
	_, err := tx.Exec(`UPDATE live SET replay_privacy = ? WHERE video_id = ?`,
		narrowTo(e.last.ReplayPrivacy, limit), e.video.ID)
	return err
}

// narrowTo returns the replacement for a privacy p that is more public than limit.
func narrowTo(p, limit Privacy) Privacy {
	// MorePublicThan can hold in both directions: Internal and PasswordProtected each admit viewers
	// that the other refuses. Only Private is then within both.
	if limit.MorePublicThan(p) {
		return Private
	}
	return limit
}

// ForgetEndedStreams discards the saved keys and settings of a channel's ended one-time streams, so
// that neither Reopen nor ResumeAbandoned can restore them. A channel of 0 means all channels.
func (c *Catalog) ForgetEndedStreams(ctx context.Context, channel int64) error {
	_, err := state.TableProposer(c.proposer, c.reader, "ended_stream").Propose(ctx, forgetEnded{channel})
	if errors.Is(err, state.ErrNotYet) {
		return nil // the cluster is too old to have saved any stream
	}
	return err
}

type forgetEnded struct {
	Channel int64 `json:"channel"`
}

func (forgetEnded) Kind() string { return "catalog.live.forget-ended/1" }

func (cmd forgetEnded) Apply(tx *state.Tx) (any, error) {
	if _, err := tx.Exec(`DELETE FROM ended_stream WHERE ? IN (0, (SELECT channel_id FROM video WHERE id = video_id))`,
		cmd.Channel); err != nil {
		return nil, err
	}
	migrated, err := state.HasTable(context.Background(), tx, "abandoned_session")
	if err != nil {
		return nil, err
	}
	if !migrated {
		return nil, nil
	}
	// A broadcast that the cluster ended without its node (abandoned_session) resumes only if its
	// saved Video.Access still matches. No video has the value -1, so storing that prevents it.
	// This applies only to the streams that have become replays, and so have no row in the table
	// live.
	_, err = tx.Exec(`UPDATE abandoned_session SET stream = json_set(stream, '$.access', -1) WHERE session IN (
		SELECT s.uuid FROM session s JOIN video v ON v.id = s.video_id
		WHERE ? IN (0, v.channel_id) AND v.id NOT IN (SELECT video_id FROM live))`, cmd.Channel)
	return nil, err
}
