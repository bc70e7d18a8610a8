package catalog

import (
	"context"
	"errors"
	"fmt"
	"time"

	"shoal/cluster/state"
	"shoal/internal/media"
)

// A session is the catalog's record of a broadcast. It is open until the broadcast ends.

// NewSession describes a broadcast that is starting.
type NewSession struct {
	UUID     string // generated if empty
	Video    string // the stream's UUID
	At       time.Time
	MaxLives int  // limit on simultaneous broadcasts, or Unlimited
	MaxUser  int  // limit on the owner's simultaneous broadcasts, or Unlimited
	NoReplay bool // save no replay, whatever the stream's setting
}

// EndSession describes how a broadcast ended.
type EndSession struct {
	UUID      string
	At        time.Time
	Recording *Recording // nil if there is none to keep; its Session may be empty
	Outcome   Outcome
	Error     string // explains Outcome.Fault to the stream's owner
	// ReplayUUID and ReplayName apply to a permanent stream's replay. They default to a new UUID
	// and to the stream's name with the date.
	ReplayUUID string
	ReplayName string
	// Epoch is the broadcast's last epoch. It is zero if no node can still have its media
	// in memory.
	Epoch media.Epoch
	// Empty means that the broadcast carried no media. The stream then goes back to waiting for an
	// encoder.
	Empty bool
	// UnreachableNode is set if the broadcast may still be running on that node. See ResumeAbandoned.
	UnreachableNode string
}

// beginSession is the Raft command behind BeginSession.
type beginSession struct {
	UUID     string `json:"uuid"`
	Video    string `json:"video"`
	At       int64  `json:"at"`
	MaxLives int    `json:"maxLives"`
	MaxUser  int    `json:"maxUser"`
	NoReplay bool   `json:"noReplay,omitempty"`
}

func (beginSession) Kind() string { return "catalog.session.begin/1" }

// BeginSession starts a broadcast. A stream has at most one broadcast at a time. If a broadcast is
// already open, BeginSession returns it. If the owner's quota is used up, the broadcast still
// starts, but the session records that there will be no replay and why.
//
// It can return ErrNotFound, ErrLiveEnded, ErrLimitLives, ErrLimitUserLives, or ErrBlocked if the
// owner is blocked and the stream is not from a configuration file.
func (c *Catalog) BeginSession(ctx context.Context, n NewSession) (Session, error) {
	var check checker
	n.UUID = check.uuid(n.UUID)
	if err := check.err(); err != nil {
		return Session{}, err
	}
	return state.Do[Session](ctx, c.proposer, beginSession{n.UUID, n.Video, n.At.UnixMilli(), n.MaxLives, n.MaxUser, n.NoReplay})
}

func (cmd beginSession) Apply(tx *state.Tx) (any, error) {
	ctx := context.Background()
	v, err := liveByUUID(tx, cmd.Video)
	if err != nil {
		return nil, err
	}
	// Return the open session, if any. If the command is a repeat, return its session even if the
	// session has since ended.
	s, err := sessionBy(ctx, tx, `s.video_id = ? AND (s.end_at = 0 OR s.uuid = ?) ORDER BY s.end_at, s.id LIMIT 1`, v.ID, cmd.UUID)
	if !isNotFound(err) {
		return s, err
	}
	if v.State == LiveEnded {
		return nil, ErrLiveEnded
	}
	if err := cmd.checkAllowed(tx, &v); err != nil {
		return nil, err
	}
	saveReplay, reason := v.Live.SaveReplay && !cmd.NoReplay, ""
	if saveReplay {
		full, err := quotaExhausted(tx, v.Channel.Account.UserID)
		if err != nil {
			return nil, err
		}
		if full {
			saveReplay, reason = false, storedQuotaError
		}
	}
	id, err := tx.NextID("session")
	if err != nil {
		return nil, err
	}
	if _, err := tx.Exec(`INSERT INTO session (id, uuid, video_id, start_at, end_at, save_replay, replay_privacy, replay, error)
		SELECT ?, ?, video_id, ?, 0, ?, replay_privacy, '', ? FROM live WHERE video_id = ?`,
		id, cmd.UUID, cmd.At, saveReplay, reason, v.ID); err != nil {
		return nil, err
	}
	if _, err := tx.Exec(`UPDATE video SET state = ?, published = ?, updated = ? WHERE id = ?`,
		Published, cmd.At, tx.Now().UnixMilli(), v.ID); err != nil {
		return nil, err
	}
	return sessionBy(ctx, tx, `s.uuid = ?`, cmd.UUID)
}

// checkAllowed checks that the owner is not blocked and that no stream limit is reached.
func (cmd beginSession) checkAllowed(tx *state.Tx, v *Video) error {
	var blocked bool
	var totalRunning, ownerRunning int
	if err := tx.QueryRow(`SELECT EXISTS (SELECT 1 FROM user WHERE id = ?1 AND blocked <> 0),
		(SELECT count(*) FROM session WHERE end_at = 0),
		(SELECT count(*)`+openSessions+` AND v.account_id = ?2)`,
		v.Channel.Account.UserID, v.Channel.Account.ID).Scan(&blocked, &totalRunning, &ownerRunning); err != nil {
		return fmt.Errorf("count running streams: %w", err)
	}
	switch {
	case blocked && !v.Live.Declared: // the configuration file overrides a block
		return ErrBlocked
	case cmd.MaxLives != Unlimited && totalRunning >= cmd.MaxLives:
		return ErrLimitLives
	case cmd.MaxUser != Unlimited && ownerRunning >= cmd.MaxUser:
		return ErrLimitUserLives
	}
	return nil
}

// endSession is the original Raft command behind EndSession. endSessionV2 and endEmptySession
// extend it.
type endSession struct {
	UUID       string         `json:"uuid"`
	At         int64          `json:"at"`
	Recording  *recordingData `json:"recording,omitempty"`
	Error      string         `json:"error,omitempty"`
	ReplayUUID string         `json:"replayUUID"`
	ReplayName string         `json:"replayName,omitempty"`
}

// recordingData is a Recording as encoded in the Raft log.
type recordingData struct {
	Duration int64 `json:"duration"` // ns
	Bytes    int64 `json:"bytes"`
	Width    int   `json:"width,omitempty"`
	Height   int   `json:"height,omitempty"`
	Rate     int   `json:"rate,omitempty"`
	Video    bool  `json:"video,omitempty"`
	Audio    bool  `json:"audio,omitempty"`
}

func (endSession) Kind() string { return "catalog.session.end/1" }

// EndSession ends a broadcast and returns its replay, if there is one.
//
// A non-permanent stream becomes its own replay, under the same UUID. If there is no replay, the
// stream moves to LiveEnded, unless e.Empty is set. A permanent stream returns to WaitingForLive,
// and its replay is a new video.
//
// A session that has already ended is left unchanged, with one exception: if another node had to
// guess why it ended, that guess is corrected. EndSession returns ErrNotFound for an unknown session.
func (c *Catalog) EndSession(ctx context.Context, e EndSession) (replay *Video, err error) {
	var check checker
	e.ReplayUUID = check.uuid(e.ReplayUUID)
	if err := check.err(); err != nil {
		return nil, err
	}
	// Sanitize the texts instead of rejecting them, so that they cannot keep a broadcast from
	// ending.
	e.ReplayName = truncateUTF16(singleLine(e.ReplayName), maxVideoName)
	e.Error = truncateUTF16(singleLine(e.Error), maxLongText)
	end := endSession{UUID: e.UUID, At: e.At.UnixMilli(), Error: e.Error, ReplayUUID: e.ReplayUUID, ReplayName: e.ReplayName}
	if r := e.Recording; r != nil {
		end.Recording = new(r.data())
	}
	v2 := endSessionV2{endSession: end, Epoch: e.Epoch.N, Provisional: e.Epoch.P}
	// A broadcast without media, and one whose node is unreachable, each have their own command.
	// During a rolling upgrade, that command can fail with ErrNotYet, and the broadcast then gets
	// the ordinary end at the bottom. Each call of proposeEnd lists a command's versions from
	// newest to oldest.
	if e.Empty {
		empty := endEmptySession{endSessionV2: v2}
		replay, err = c.proposeEnd(ctx, endEmptySessionV2{endEmptySession: empty, Outcome: e.Outcome}, empty)
		if !errors.Is(err, state.ErrNotYet) {
			return replay, err
		}
	}
	if e.UnreachableNode != "" {
		abandon := abandonSession{endSessionV2: v2, Node: e.UnreachableNode}
		replay, err = c.proposeEnd(ctx, abandonSessionV2{abandonSession: abandon, Outcome: e.Outcome}, abandon)
		if !errors.Is(err, state.ErrNotYet) {
			return replay, err
		}
	}
	return c.proposeEnd(ctx, endSessionV3{endSessionV2: v2, Outcome: e.Outcome}, v2, end)
}

func (e endSession) Apply(tx *state.Tx) (any, error) {
	ctx := context.Background()
	s, err := sessionBy(ctx, tx, `s.uuid = ?`, e.UUID)
	if err != nil {
		return nil, err
	}
	if !s.End.IsZero() {
		return e.loadReplay(tx, s.Replay)
	}
	v, err := liveByUUID(tx, s.Video)
	if err != nil {
		return nil, err
	}
	// Choose the replay's UUID. It stays empty if there is no replay.
	replayUUID := ""
	if s.SaveReplay && e.Recording != nil {
		replayUUID = v.UUID
		if v.Live.Permanent {
			replayUUID = e.ReplayUUID
		}
	}
	// The end time is at least 1, because 0 marks an open session.
	if _, err := tx.Exec(`UPDATE session SET end_at = ?, replay = ?, error = CASE WHEN ?3 <> '' THEN ?3 ELSE error END WHERE id = ?4`,
		max(e.At, 1), replayUUID, e.Error, s.ID); err != nil {
		return nil, err
	}
	switch {
	case v.Live.Permanent:
		if err := e.setState(tx, &v, WaitingForLive); err != nil {
			return nil, err
		}
		if replayUUID != "" {
			err = e.createReplay(tx, v, s)
		}
	case replayUUID != "":
		err = e.convertToReplay(tx, v, s)
	default:
		err = e.setState(tx, &v, LiveEnded)
	}
	if err != nil {
		return nil, err
	}
	return e.loadReplay(tx, replayUUID)
}

// loadReplay returns the video with a UUID, or nil if uuid is empty.
func (e endSession) loadReplay(tx *state.Tx, uuid string) (*Video, error) {
	if uuid == "" {
		return nil, nil
	}
	v, err := videoByUUID(context.Background(), tx, uuid)
	return &v, err
}

// setState sets the state of a stream whose broadcast has ended.
func (e endSession) setState(tx *state.Tx, v *Video, next VideoState) error {
	_, err := tx.Exec(`UPDATE video SET state = ?, updated = ? WHERE id = ?`, next, tx.Now().UnixMilli(), v.ID)
	return err
}

// convertToReplay turns a non-permanent stream into its replay.
func (e endSession) convertToReplay(tx *state.Tx, v Video, s Session) error {
	if _, err := tx.Exec(`DELETE FROM live WHERE video_id = ?`, v.ID); err != nil {
		return err
	}
	previous := v.Privacy
	viewers, err := replayAudience(context.Background(), tx, &v, &s)
	if err != nil {
		return err
	}
	withheld, err := withheldAudienceOf(context.Background(), tx, &v, &s)
	if err != nil {
		return err
	}
	e.publishReplay(tx, &v, viewers.Privacy)
	// Raising the access version invalidates the media tokens that were issued for the stream.
	if v.Privacy != previous {
		v.Access++
	}
	if err := writeVideo(tx, &v); err != nil {
		return err
	}
	if err := writePasswords(tx, v.ID, viewers.Passwords); err != nil {
		return err
	}
	return e.insertRecording(tx, &v, s, withheld)
}

// createReplay creates a replay as a new video, copied from the stream.
func (e endSession) createReplay(tx *state.Tx, stream Video, s Session) error {
	// Copy the stream without its ID, alias, views, access version and thumbnail.
	v := stream
	v.ID, v.UUID, v.Alias, v.Views, v.Access, v.Poster = 0, e.ReplayUUID, "", 0, 0, 0
	v.Created = tx.Now()
	if v.Name = e.ReplayName; v.Name == "" {
		v.Name = datedName(stream.Name, s.Start)
	}
	viewers, err := replayAudience(context.Background(), tx, &stream, &s)
	if err != nil {
		return err
	}
	withheld, err := withheldAudienceOf(context.Background(), tx, &stream, &s)
	if err != nil {
		return err
	}
	e.publishReplay(tx, &v, viewers.Privacy)
	if err := writeVideo(tx, &v); err != nil {
		return err
	}
	if err := inheritPrivacyLimit(tx, stream.ID, v.ID); err != nil {
		return err
	}
	if err := writeTags(tx, &v); err != nil {
		return err
	}
	if err := writePasswords(tx, v.ID, viewers.Passwords); err != nil {
		return err
	}
	return e.insertRecording(tx, &v, s, withheld)
}

// datedName returns the default name of a replay that is a separate video.
func datedName(name string, start time.Time) string {
	return NameWithSuffix(name, " - "+start.Format("2006-01-02 15:04")+" UTC")
}

// NameWithSuffix appends a suffix to a video's name, which it shortens to make room. Released
// commands depend on its result.
func NameWithSuffix(name, suffix string) string {
	return truncateUTF16(name, maxVideoName-len(suffix)) + suffix
}

// publishReplay changes a stream's fields into those of its published replay.
func (e endSession) publishReplay(tx *state.Tx, v *Video, privacy Privacy) {
	v.IsLive, v.Live, v.State, v.Privacy = false, nil, Published, privacy
	v.Duration = time.Duration(e.Recording.Duration)
	v.Published, v.Updated = state.Time(e.At), tx.Now()
	// Aspect is width / height times 10,000, rounded.
	if e.Recording.Height > 0 {
		v.Aspect = (int64(e.Recording.Width)*10000 + int64(e.Recording.Height)/2) / int64(e.Recording.Height)
	}
}

// insertRecording inserts the replay's recording row, with its withheld audience if it has one.
func (e endSession) insertRecording(tx *state.Tx, v *Video, s Session, withheld *WithheldAudience) error {
	r := e.Recording
	_, err := tx.Exec(`INSERT INTO recording
		(session, video_id, account_id, position, made, duration, bytes, width, height, rate, has_video, has_audio)
		VALUES (?, ?, ?, 0, ?, ?, ?, ?, ?, ?, ?, ?)`,
		s.UUID, v.ID, v.Channel.Account.ID, e.At, r.Duration, r.Bytes, r.Width, r.Height, r.Rate, r.Video, r.Audio)
	if err != nil {
		return err
	}
	return SetWithheldAudienceTx(tx, s.UUID, withheld)
}
