package catalog

import (
	"context"
	"time"

	"shoal/cluster/state"
)

// FoundRecording describes media that no video uses.
type FoundRecording struct {
	Recording  Recording
	Node       string    // the node that found it
	Start      time.Time // when it was recorded, according to its files
	ReplayName string    // as in EndSession
}

// recoverRecording is the Raft command behind RecoverRecording.
type recoverRecording struct {
	Session    string        `json:"session"`
	Recording  recordingData `json:"recording"`
	Video      string        `json:"video"` // UUID for a new video
	Node       string        `json:"node"`
	Start      int64         `json:"start"`
	ReplayName string        `json:"replayName,omitempty"`
}

func (recoverRecording) Kind() string { return "catalog.recording.recover/1" }

// RecoverRecording gives a video to media that has none. The media of an ended broadcast becomes its
// replay, and any other media becomes a private video (see RecoveredVideos). It returns nil if the
// recording is open, saved or discarded, and state.ErrNotYet during a rolling upgrade.
func (c *Catalog) RecoverRecording(ctx context.Context, f FoundRecording) (*Video, error) {
	return state.Do[*Video](ctx, state.TableProposer(c.proposer, c.reader, "pending_replay"), recoverRecording{
		Session: f.Recording.Session, Recording: f.Recording.data(), Video: newUUID(), Node: f.Node, Start: state.Millis(f.Start),
		ReplayName: truncateUTF16(singleLine(f.ReplayName), maxVideoName),
	})
}

func (cmd recoverRecording) Apply(tx *state.Tx) (any, error) {
	if err := requireStep(tx, lifecycleStep); err != nil {
		return nil, err
	}
	ctx := context.Background()
	status, err := recordingStatus(ctx, tx, cmd.Session)
	if err != nil {
		return nil, err
	}
	switch status.State {
	case RecordingAwaited: // the broadcast has ended without its media
		err = cmd.createReplay(tx)
	case RecordingUploading:
		err = cmd.finishUpload(tx)
	case RecordingUnknown: // the catalog does not know whose media this is
		err = cmd.createUpload(tx)
		if err == nil {
			err = cmd.finishUpload(tx)
		}
	default:
		// The typed nil matches the result type that RecoverRecording expects.
		return (*Video)(nil), nil
	}
	if err != nil {
		return nil, err
	}
	// A row in pending_replay holds the audience that the session's replay was meant to have.
	// Without such a row the audience is unknown, so list the video for the administrator (see
	// RecoveredVideos).
	v, err := videoOfRecording(ctx, tx, cmd.Session)
	if err == nil {
		_, err = tx.Exec(`INSERT INTO recovered_video SELECT ? WHERE ? NOT IN (SELECT session FROM pending_replay)`, v.ID, cmd.Session)
	}
	if err == nil {
		_, err = tx.Exec(`DELETE FROM pending_replay WHERE session = ?`, cmd.Session)
	}
	return &v, err
}

// createReplay creates the replay that the end of the broadcast would have created.
func (cmd recoverRecording) createReplay(tx *state.Tx) error {
	ctx := context.Background()
	s, err := sessionBy(ctx, tx, `s.uuid = ?`, cmd.Session)
	if err != nil {
		return err
	}
	stream, err := videoByUUID(ctx, tx, s.Video)
	if err != nil {
		return err
	}
	latest, err := sessionBy(ctx, tx, `s.video_id = ? ORDER BY s.id DESC LIMIT 1`, stream.ID)
	if err != nil {
		return err
	}
	end := endSession{At: state.Millis(s.End), Recording: &cmd.Recording, ReplayUUID: cmd.Video, ReplayName: cmd.ReplayName}
	create := end.createReplay
	// A one-time stream that ended with this session becomes its own replay.
	if stream.Live != nil && !stream.Live.Permanent && stream.State == LiveEnded && latest.ID == s.ID {
		end.ReplayUUID, create = stream.UUID, end.convertToReplay
	}
	if _, err := tx.Exec(`UPDATE session SET replay = ?, error = ? WHERE id = ?`, end.ReplayUUID, recoveredReplayError, s.ID); err != nil {
		return err
	}
	return create(tx, stream, s)
}

// createUpload creates a video in the first administrator's channel. The video counts as an upload,
// so that the replay limits delete neither it nor other replays to make room for it.
func (cmd recoverRecording) createUpload(tx *state.Tx) error {
	ctx := context.Background()
	channel, err := firstAdminChannel(ctx, tx)
	if err != nil {
		return err
	}
	start := state.Time(cmd.Start)
	v := Video{
		UUID:      cmd.Video,
		Name:      "Recovered recording - " + start.Format("2006-01-02 15:04") + " UTC",
		Privacy:   Private,
		Comments:  1, // enabled
		Download:  true,
		State:     Processing,
		Created:   tx.Now(),
		Updated:   tx.Now(),
		Published: tx.Now(),
		Original:  start,
	}
	if v.Channel, err = channelByID(ctx, tx, channel); err != nil {
		return err
	}
	if err := writeVideo(tx, &v); err != nil {
		return err
	}
	// The catalog never saw this session, so it cannot know whether the session rolled over.
	if _, err := tx.Exec(`INSERT INTO untracked_session (session) VALUES (?) ON CONFLICT DO NOTHING`, cmd.Session); err != nil {
		return err
	}
	_, err = tx.Exec(`INSERT INTO upload (video_id, session, node, bytes, made, error) VALUES (?, ?, ?, ?, 0, '')`,
		v.ID, cmd.Session, cmd.Node, cmd.Recording.Bytes)
	return err
}

// finishUpload makes the session's upload private and playable.
func (cmd recoverRecording) finishUpload(tx *state.Tx) error {
	u, err := queryOne(context.Background(), tx, "an upload", scanUpload, uploadColumns+` WHERE u.session = ?`, cmd.Session)
	if err != nil {
		return err
	}
	if _, err := (updateVideo{UUID: u.Video, Privacy: new(Private)}).Apply(tx); err != nil {
		return err
	}
	_, err = finishUpload{UUID: u.Video, Session: cmd.Session, Recording: cmd.Recording}.Apply(tx)
	return err
}

// RecoveredVideos lists the UUIDs of the videos that were recovered as private because their
// audience is unknown. Editing or deleting any of them empties the list.
func (c *Catalog) RecoveredVideos(ctx context.Context) ([]string, error) {
	return state.Get(ctx, state.TableReader(c.reader, "recovered_video"), func(q state.Querier) ([]string, error) {
		return list(ctx, q, "recovered videos", state.ScanColumn[string],
			`SELECT v.uuid FROM recovered_video r CROSS JOIN video v ON v.id = r.video_id ORDER BY r.video_id`)
	})
}
