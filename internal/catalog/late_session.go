package catalog

import (
	"context"
	"time"

	"shoal/cluster/state"
)

// A SessionStep is a command that begins or ends a session, or does both (a rollover). A node that
// is cut off can apply it to its own view of the state, and commit it days later with ApplyLate. By
// then, the cluster may have ended the session itself, without that node's media.
//
// A released Raft command calls ApplyLate, so what these methods do must not change.
type SessionStep interface {
	state.Command
	// Sessions returns the UUIDs of the sessions that the command ends and begins. One may be empty.
	Sessions() (ended, begun string)
	// prepareLate adds shift to the command's dates, and repairs what the cluster has done to the
	// session meanwhile, so that Apply can follow.
	prepareLate(tx *state.Tx, shift time.Duration) error
}

// ApplyLate applies a step that has already happened on its node. The shift argument is how far
// that node's clock has been corrected since, and is added to the step's dates.
func ApplyLate(tx *state.Tx, step SessionStep, shift time.Duration) (any, error) {
	if err := step.prepareLate(tx, shift); err != nil {
		return nil, err
	}
	return step.Apply(tx)
}

// Sessions implements SessionStep.
func (cmd *beginSession) Sessions() (ended, begun string) { return "", cmd.UUID }

func (cmd *beginSession) prepareLate(tx *state.Tx, shift time.Duration) error {
	cmd.At += shift.Milliseconds()
	cmd.MaxLives, cmd.MaxUser = Unlimited, Unlimited // refusing the broadcast would not undo it
	return refuseOtherSession(tx, cmd.Video, cmd.UUID)
}

// refuseOtherSession returns ErrLiveRunning if a stream has an open session other than the given one.
func refuseOtherSession(tx *state.Tx, stream, session string) error {
	running, err := state.Value[bool](context.Background(), tx, "open sessions",
		`SELECT EXISTS (SELECT 1`+openSessions+` AND v.uuid = ? AND s.uuid <> ?)`, stream, session)
	return refuseIf(running, ErrLiveRunning, err)
}

// Sessions implements SessionStep.
func (e *endSession) Sessions() (ended, begun string) { return e.UUID, "" }

// prepareLate completes the replay of a session that the cluster has ended with only a part of its
// media, or with none.
func (e *endSession) prepareLate(tx *state.Tx, shift time.Duration) error {
	e.At += shift.Milliseconds()
	status, err := recordingStatus(context.Background(), tx, e.UUID)
	if err != nil {
		return err
	}
	if e.Recording == nil {
		return nil // the node has no media to add
	}
	switch status.State {
	case RecordingSaved: // a replay exists, but may be too short
		_, err = correctRecording{Session: e.UUID, Recording: *e.Recording}.Apply(tx)
	case RecordingAwaited: // the session was ended without media, so it has no replay yet
		_, err = recoverRecording{Session: e.UUID, Recording: *e.Recording, Video: e.ReplayUUID, ReplayName: e.ReplayName}.Apply(tx)
	}
	return err
}

// Sessions implements SessionStep.
func (r *rollOver) Sessions() (ended, begun string) { return r.End.UUID, r.Next }

// prepareLate handles a rollover, which ends one session of a broadcast and begins the next. If the
// cluster has already ended the first session, Apply would refuse the rollover. In that case,
// prepareLate completes the session's replay and begins the next session itself.
func (r *rollOver) prepareLate(tx *state.Tx, shift time.Duration) error {
	// Check this first, because r.End.prepareLate replaces the duration that the check reads.
	restricted, err := r.overlapsRestrictedReplay(tx)
	if err != nil {
		return err
	}
	if err := r.End.prepareLate(tx, shift); err != nil {
		return err
	}
	ctx := context.Background()
	session, err := sessionBy(ctx, tx, `s.uuid = ?`, r.End.UUID)
	if err != nil {
		return err
	}
	if session.End.IsZero() {
		return nil // the session is still open, so Apply rolls it over as usual
	}
	next, err := continuationOf(ctx, tx, r.Next)
	if err != nil {
		return err
	}
	alreadyCommitted := next.Previous != ""
	if alreadyCommitted {
		return nil
	}
	return r.resumeBroadcast(tx, &session, restricted)
}

// resumeBroadcast begins the session that follows an ended one, and puts its stream back on the
// air. If withholdReplay is set, the new session's replay will be private.
func (r *rollOver) resumeBroadcast(tx *state.Tx, ended *Session, withholdReplay bool) error {
	stream, err := liveByUUID(tx, ended.Video)
	if err != nil {
		return err
	}
	// The empty UUID exempts no session, so any open session of the stream is refused.
	if err := refuseOtherSession(tx, ended.Video, ""); err != nil {
		return err
	}
	if err := r.beginNextSession(tx, &stream, ended); err != nil {
		return err
	}
	if withholdReplay {
		if err := WithholdReplayTx(tx, r.Next); err != nil {
			return err
		}
	}
	return r.End.setState(tx, &stream, Published)
}

// overlapsRestrictedReplay reports whether the cluster's replay runs past the rollover, and a user has
// changed who may watch it. The next session then has media that this user may have withdrawn.
func (r *rollOver) overlapsRestrictedReplay(tx *state.Tx) (bool, error) {
	const (
		runsPastRollover = `r.duration > ?`
		// createReplay sets Video.Access to 0, and each change of privacy or passwords raises it.
		accessChanged = `v.access > 0`
	)
	return state.Value[bool](context.Background(), tx, "the replay of a session", `SELECT EXISTS (
		SELECT 1 FROM recording r JOIN video v ON v.id = r.video_id WHERE r.session = ? AND `+runsPastRollover+` AND `+accessChanged+`)`,
		r.End.UUID, r.End.Recording.Duration)
}

// DiscardSessionTx runs within a Raft command. It records that a session's media is to be deleted,
// unless a video uses that media. It is meant for a session that the catalog never knew.
func DiscardSessionTx(tx *state.Tx, session string) error {
	_, err := tx.Exec(`INSERT OR IGNORE INTO deleted_recording SELECT ?1 WHERE ?1 NOT IN (SELECT session FROM recording)`, session)
	return err
}

// UntrackSessionTx runs within a Raft command. It records that the catalog has missed a session's
// rollover. The media that follows the session is then recovered as a separate video, instead of
// being treated as part of this session.
func UntrackSessionTx(tx *state.Tx, session string) error {
	_, err := tx.Exec(`INSERT INTO untracked_session (session) VALUES (?) ON CONFLICT DO NOTHING`, session)
	return err
}

// EndWithoutMediaTx runs within a Raft command. It reports whether a session's stream is permanent
// and, only in that case, ends the session without a recording. The node that has the media then
// creates the replay, and continues the broadcast in a new session.
func EndWithoutMediaTx(tx *state.Tx, session string) (permanent bool, err error) {
	permanent, err = state.Value[bool](context.Background(), tx, "the stream of a session",
		`SELECT EXISTS (SELECT 1 FROM session s JOIN live l ON l.video_id = s.video_id WHERE s.uuid = ? AND l.permanent)`, session)
	if err == nil && permanent {
		_, err = endSession{UUID: session, At: tx.Now().UnixMilli()}.Apply(tx)
	}
	return permanent, err
}
