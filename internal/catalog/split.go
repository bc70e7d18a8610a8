package catalog

import (
	"context"
	"fmt"

	"shoal/cluster/state"
)

// ReplayPart is media that moves from a replay into a video of its own.
type ReplayPart struct {
	Video     string // UUID of the new video
	Label     string // appended to the replay's name
	Private   bool   // make the new video Private instead of copying the replay's privacy
	Recording Recording
}

// VideoOfRecording returns the video that uses a session's recording, or ErrNotFound.
func (c *Catalog) VideoOfRecording(ctx context.Context, session string) (Video, error) {
	return state.Get(ctx, c.reader, func(q state.Querier) (Video, error) { return videoOfRecording(ctx, q, session) })
}

// ReadVideoOfRecording is like Catalog.VideoOfRecording, within a read of the state.
func ReadVideoOfRecording(ctx context.Context, q state.Querier, session string) (Video, error) {
	return videoOfRecording(ctx, q, session)
}

func videoOfRecording(ctx context.Context, q state.Querier, session string) (Video, error) {
	return videoBy(ctx, q, `v.id = (SELECT video_id FROM recording WHERE session = ?)`, session)
}

// SplitReplay moves parts of a replay into videos of their own. The remaining argument describes
// the recording that stays in the replay, including its new dimensions and tracks. Each part
// becomes a new video with the replay's details, passwords and age. The parts' sizes are deducted
// from the replay's size, so that a split never makes a storage limit delete anything.
//
// SplitReplay is called by a Raft command, so its effect must not change once it is released.
func SplitReplay(tx *state.Tx, remaining Recording, parts []ReplayPart) error {
	replay, err := videoOfRecording(context.Background(), tx, remaining.Session)
	if err != nil {
		return err
	}
	var movedBytes int64
	for _, p := range parts {
		if err := p.create(tx, replay, remaining.Session); err != nil {
			return fmt.Errorf("create part of replay: %w", err)
		}
		movedBytes += p.Recording.Bytes
	}
	if _, err := tx.Exec(`UPDATE recording SET bytes = max(bytes - ?, 0),
		width = ?, height = ?, rate = ?, has_video = ?, has_audio = ?
		WHERE session = ?`,
		movedBytes, remaining.Width, remaining.Height, remaining.Rate,
		remaining.HasVideo, remaining.HasAudio, remaining.Session); err != nil {
		return err
	}
	_, err = tx.Exec(`UPDATE video SET aspect = ? WHERE id = ?`, remaining.aspect(), replay.ID)
	return err
}

// create inserts the part's video and recording. The session argument identifies the recording of
// the original replay.
func (p *ReplayPart) create(tx *state.Tx, replay Video, session string) error {
	v, r, suffix := replay, &p.Recording, " ("+p.Label+")"
	// The copy starts without an ID, alias, views, access version or thumbnail.
	v.ID, v.UUID, v.Alias, v.Views, v.Access, v.Poster = 0, p.Video, "", 0, 0, 0
	v.Name, v.Duration, v.Aspect = NameWithSuffix(v.Name, suffix), r.Duration, r.aspect()
	v.Created, v.Updated = tx.Now(), tx.Now()
	if p.Private {
		v.Privacy = Private
	}
	passwords, err := replayPasswords(tx, &v, replay.ID)
	if err != nil {
		return err
	}
	if err := writeVideo(tx, &v); err != nil {
		return err
	}
	if err := inheritPrivacyLimit(tx, replay.ID, v.ID); err != nil {
		return err
	}
	if err := writeTags(tx, &v); err != nil {
		return err
	}
	if err := writePasswords(tx, v.ID, passwords); err != nil {
		return err
	}
	_, err = tx.Exec(`INSERT INTO recording
		(session, video_id, account_id, position, made, duration, bytes, width, height, rate, has_video, has_audio)
		SELECT ?, ?, account_id, 0, made, ?, ?, ?, ?, ?, ?, ? FROM recording WHERE session = ?`,
		r.Session, v.ID, int64(r.Duration), r.Bytes, r.Width, r.Height, r.Rate, r.HasVideo, r.HasAudio, session)
	return err
}

// aspect returns the value for Video.Aspect: width / height times 10,000, rounded.
func (r *Recording) aspect() int64 {
	if r.Height == 0 {
		return 0
	}
	return (int64(r.Width)*10000 + int64(r.Height)/2) / int64(r.Height)
}
