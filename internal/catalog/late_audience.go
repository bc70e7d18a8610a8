package catalog

import (
	"context"

	"shoal/cluster/state"
)

// Audience describes who can get the media of a video, or of a session (one recorded run of a
// stream). A node that is cut off from its cluster records the audiences that its users have
// chosen. Enforce later applies each one to the cluster's state, as an upper limit.
// It is part of a Raft command, so neither its encoding nor its methods may change.
type Audience struct {
	// Video is empty for a session without a replay, and Session for a video without a recording.
	Video   string `json:"video,omitempty"`
	Session string `json:"session,omitempty"`

	Deleted   bool     `json:"deleted,omitempty"`
	Privacy   Privacy  `json:"privacy,omitempty"`
	Passwords []string `json:"passwords,omitempty"` // hashes
	Download  bool     `json:"download,omitempty"`
	// For a stream, SaveReplay and ReplayPrivacy are the settings of its next replay. For any other
	// video, SaveReplay is true and ReplayPrivacy equals Privacy.
	SaveReplay    bool    `json:"saveReplay,omitempty"`
	ReplayPrivacy Privacy `json:"replayPrivacy,omitempty"`
}

// ReadAudience returns the audience of a session's media or, if session is empty, of a local video.
// A session's replay is found even if another node has given it a different UUID than video, or has
// replaced its recording to move a cut. The result has Deleted set if the video does not exist or
// is remote.
func ReadAudience(ctx context.Context, q state.Querier, video, session string) (Audience, error) {
	var err error
	if session != "" {
		// Take the first that exists: the video that has the session's recording, the replay that
		// the session names, or the given video, unless it is a stream or another session's replay.
		video, err = state.Value[string](ctx, q, "the replay of a session", `SELECT coalesce(
			(SELECT v.uuid FROM recording r JOIN video v ON v.id = r.video_id WHERE r.session = ?1),
			(SELECT nullif(replay, '') FROM session WHERE uuid = ?1),
			(SELECT uuid FROM video v WHERE uuid = ?2 AND NOT is_live
				AND NOT EXISTS (SELECT 1 FROM recording r JOIN session s ON s.uuid = r.session
				WHERE r.video_id = v.id)), '')`,
			session, video)
	}
	switch {
	case err != nil:
		return Audience{}, err
	case video == "":
		return audienceOfSession(ctx, q, session)
	}
	v, err := videoByUUID(ctx, q, video)
	if isNotFound(err) || v.Privacy == RemotePublic {
		return Audience{Video: video, Session: session, Deleted: true}, nil
	}
	if err != nil {
		return Audience{}, err
	}
	// A video without live settings is its own replay, so the replay fields repeat its privacy.
	a := Audience{Video: video, Session: session, Privacy: v.Privacy, Download: v.Download, SaveReplay: true, ReplayPrivacy: v.Privacy}
	if v.Live != nil {
		a.SaveReplay, a.ReplayPrivacy = v.Live.SaveReplay, v.Live.ReplayPrivacy
	}
	return a, a.readPasswords(ctx, q, video)
}

// audienceOfSession returns the audience that a session's replay will have.
func audienceOfSession(ctx context.Context, q state.Querier, session string) (Audience, error) {
	status, err := recordingStatus(ctx, q, session)
	if err != nil {
		return Audience{Session: session, Deleted: true}, err
	}
	// Only a session that is running, or that has ended and still awaits its media, can get a
	// replay.
	if status.State != RecordingOpen && status.State != RecordingAwaited {
		return Audience{Session: session, Deleted: true}, nil
	}
	s, err := sessionBy(ctx, q, `s.uuid = ?`, session)
	if err != nil {
		return Audience{}, err
	}
	stream, err := videoByUUID(ctx, q, s.Video)
	if err != nil {
		return Audience{}, err
	}
	viewers, err := replayAudience(ctx, q, &stream, &s)
	return Audience{
		Session:       session,
		Privacy:       viewers.Privacy,
		Passwords:     viewers.Passwords,
		Download:      stream.Download,
		SaveReplay:    s.SaveReplay,
		ReplayPrivacy: viewers.Privacy,
	}, err
}

func (a *Audience) readPasswords(ctx context.Context, q state.Querier, video string) (err error) {
	if a.Privacy == PasswordProtected {
		a.Passwords, err = list(ctx, q, "the passwords of a video", state.ScanColumn[string],
			`SELECT hash FROM video_password WHERE video_id = (SELECT id FROM video WHERE uuid = ?) ORDER BY position`, video)
	}
	return err
}

// Equal reports whether two audiences admit the same viewers to the same things.
func (a Audience) Equal(other Audience) bool { return !a.Exceeds(other) && !other.Exceeds(a) }

// WiderThan reports whether a admits viewers or downloads that limit excludes. A replaced password
// does not count.
func (a Audience) WiderThan(limit Audience) bool {
	switch {
	case a.Deleted || limit.Deleted: // a deleted video admits nobody
		return !a.Deleted
	case a.Download && !limit.Download:
		return true
	}
	return a.Privacy.MorePublicThan(limit.Privacy) || a.replayExceeds(limit)
}

// Exceeds is like WiderThan, but a replaced password counts too.
func (a Audience) Exceeds(limit Audience) bool {
	return a.WiderThan(limit) || a.viewers().hasOtherPasswords(limit.viewers())
}

func (a Audience) replayExceeds(limit Audience) bool {
	return a.SaveReplay && (!limit.SaveReplay || a.ReplayPrivacy.MorePublicThan(limit.ReplayPrivacy))
}

func (a Audience) viewers() Viewers { return Viewers{Privacy: a.Privacy, Passwords: a.Passwords} }

// Enforce is a step of a Raft command. It restricts or deletes the video or session that a
// describes, until its audience is no wider than a. It reports whether that was necessary, and
// never widens an audience.
func (a Audience) Enforce(tx *state.Tx) (changed bool, err error) {
	current, err := ReadAudience(context.Background(), tx, a.Video, a.Session)
	switch {
	case err != nil:
		return false, err
	case current.Deleted:
		return false, nil
	case current.Video == "": // the session has no replay yet
		return a.enforceOnSession(tx, current)
	case !current.Exceeds(a):
		return false, nil
	}
	if a.Deleted {
		_, err := deleteVideo{UUID: current.Video}.Apply(tx)
		if !state.IsRefusal(err) {
			return true, err
		}
		// The deletion was refused, as when another node is broadcasting the stream. Make the
		// stream and its replays private instead.
		// Download and SaveReplay are limits, so true leaves those settings as they are.
		a = Audience{Privacy: Private, Download: true, SaveReplay: true, ReplayPrivacy: Private}
	}
	return true, a.enforceOnVideo(tx, current)
}

// enforceOnSession applies the limit a to a session that has no replay yet. Except in the case that
// changes nothing, it calls WithholdReplayTx, which makes the future replay private.
func (a Audience) enforceOnSession(tx *state.Tx, current Audience) (changed bool, err error) {
	current.Download = false // leave downloads out of the comparison; the replay has its own limit
	switch {
	case a.Deleted:
		// Mark the media for deletion, provided that the session has ended.
		_, err = tx.Exec(`INSERT OR IGNORE INTO deleted_recording SELECT uuid FROM session WHERE uuid = ? AND end_at <> 0`, a.Session)
	case a.SaveReplay && !current.SaveReplay:
		// The cut-off node was saving a replay, but the cluster's session is not. Nobody has decided
		// to delete that recording, so keep it.
		_, err = tx.Exec(`UPDATE session SET save_replay = 1, error = '' WHERE uuid = ?`, a.Session)
	case !current.Exceeds(a):
		return false, nil
	}
	if err != nil {
		return false, err
	}
	return true, WithholdReplayTx(tx, a.Session)
}

// enforceOnVideo narrows a video's privacy and downloads to a, and then the privacy of its next
// replay.
func (a Audience) enforceOnVideo(tx *state.Tx, current Audience) error {
	update := updateVideo{UUID: current.Video, Download: new(current.Download && a.Download)}
	switch {
	// The two sets of passwords admit different viewers, so only Private is within both.
	case current.viewers().hasOtherPasswords(a.viewers()):
		update.Privacy = new(Private)
	case current.Privacy.MorePublicThan(a.Privacy):
		update.Privacy, update.Passwords = new(narrowTo(current.Privacy, a.Privacy)), &a.Passwords
	}
	if _, err := (updateVideoV2{update}).Apply(tx); err != nil {
		return err
	}
	// Read the audience again, because the update may have narrowed the next replay too.
	current, err := ReadAudience(context.Background(), tx, current.Video, "")
	if err != nil {
		return err
	}
	if !current.replayExceeds(a) {
		return nil
	}
	// If a allows no replay, make it private, because saving cannot be turned off during a broadcast.
	replayPrivacy := Private
	if a.SaveReplay {
		replayPrivacy = narrowTo(current.ReplayPrivacy, a.ReplayPrivacy)
	}
	_, err = updateLive{UUID: current.Video, ReplayPrivacy: &replayPrivacy}.Apply(tx)
	return IgnoreNotFound(err) // the stream has become its replay
}
