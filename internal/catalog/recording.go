package catalog

import (
	"context"
	"fmt"
	"time"

	"shoal/cluster/state"
)

// Recording returns the details of a session's recording, or ErrNotFound if no video uses it.
func (c *Catalog) Recording(ctx context.Context, session string) (Recording, error) {
	return state.Get(ctx, c.reader, func(q state.Querier) (Recording, error) { return recordingOf(ctx, q, session) })
}

func recordingOf(ctx context.Context, q state.Querier, session string) (Recording, error) {
	return queryOne(ctx, q, "a recording", scanRecording, `SELECT `+recordingColumns+` FROM recording WHERE session = ?`, session)
}

func (r *Recording) data() recordingData {
	return recordingData{
		Duration: int64(r.Duration),
		Bytes:    r.Bytes,
		Width:    r.Width,
		Height:   r.Height,
		Rate:     r.Rate,
		Video:    r.HasVideo,
		Audio:    r.HasAudio,
	}
}

// Recordings lists the recordings that belong to videos, in byte order of their session UUIDs. It
// returns up to limit recordings whose UUIDs sort after afterSession.
func (c *Catalog) Recordings(ctx context.Context, afterSession string, limit int) ([]Recording, error) {
	return state.Get(ctx, c.reader, func(q state.Querier) ([]Recording, error) {
		return list(ctx, q, "recordings", scanRecording,
			`SELECT `+recordingColumns+` FROM recording WHERE session > ? ORDER BY session LIMIT ?`, afterSession, limit)
	})
}

// correctRecording updates a recording whose duration was underestimated when its broadcast ended.
type correctRecording struct {
	Session   string        `json:"session"`
	Recording recordingData `json:"recording"`
}

func (correctRecording) Kind() string { return "catalog.recording.correct/1" }

// CorrectRecording increases the stored duration of a recording and of its video. It is needed when
// another node turns out to have further parts of the recording. It changes nothing and returns
// false if r is not longer than the stored recording, or if no video uses the recording.
func (c *Catalog) CorrectRecording(ctx context.Context, r Recording) (changed bool, err error) {
	return state.Do[bool](ctx, c.proposer, correctRecording{Session: r.Session, Recording: r.data()})
}

func (cmd correctRecording) Apply(tx *state.Tx) (any, error) {
	r := cmd.Recording
	rows, err := tx.Exec(`UPDATE recording SET duration = ?, bytes = ?, width = ?, height = ?, rate = ?, has_video = ?, has_audio = ?
		WHERE session = ? AND duration < ?`, r.Duration, r.Bytes, r.Width, r.Height, r.Rate, r.Video, r.Audio, cmd.Session, r.Duration)
	if err != nil {
		return false, err
	}
	if rows == 0 {
		return false, nil
	}
	var id, duration int64
	if err := tx.QueryRow(`SELECT video_id, (SELECT SUM(o.duration) FROM recording o WHERE o.video_id = r.video_id)
		FROM recording r WHERE session = ?`, cmd.Session).Scan(&id, &duration); err != nil {
		return nil, fmt.Errorf("read the video of a recording: %w", err)
	}
	v, err := videoBy(context.Background(), tx, `v.id = ?`, id)
	if err != nil {
		return nil, err
	}
	v.Duration, v.Updated = time.Duration(duration), tx.Now()
	if err := writeVideo(tx, &v); err != nil {
		return nil, err
	}
	const atStart, atEnd = false, true // nobody has seen the new end
	return true, ReopenReviewTx(tx, cmd.Session, atStart, atEnd)
}
