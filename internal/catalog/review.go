package catalog

import (
	"context"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"slices"

	"shoal/cluster/state"
)

// A replay that may contain a refused talk is "marked", and stays private until a person has reviewed it.
// Package talks decides which replays those are, and has the tables. This file enforces the mark, so that
// no command can publish such a video by accident. Released commands call it, so it does nothing until
// the tables exist.

// ReviewsTable exists once every node keeps marked videos private.
const ReviewsTable = "replay_review"

var (
	// ErrRefusedTalk refuses to let a marked video out.
	ErrRefusedTalk = &state.Refusal{
		Code: "refused_talk",
		Text: "This video may contain a talk that must not be recorded. Watch it first, and confirm that it may be published.",
	}
	// ErrReviewChanged refuses a review whose ReviewBasis is outdated.
	ErrReviewChanged = &state.Refusal{
		Code: "review_changed",
		Text: "The replay, its room or the program has changed since the review began. Review it again.",
	}
)

// RegisterReviews adds the command behind VideoChange.Reviewed. talks.RegisterReviews calls it.
func RegisterReviews(reg *state.Registry) { reg.AddSince(state.CommandSet080, updateReviewed{}) }

// loadMarks sets MayContainRefusedTalk. Only a private video can be marked.
func loadMarks(ctx context.Context, q state.Querier, videos []Video) error {
	var private []int64
	for i := range videos {
		if v := &videos[i]; v.Privacy == Private && len(v.Recordings) > 0 {
			private = append(private, v.ID)
		}
	}
	if len(private) == 0 {
		return nil
	}
	migrated, err := state.HasTable(ctx, q, ReviewsTable)
	if !migrated {
		return err
	}
	ids, _ := json.Marshal(private) // integers cannot fail
	marked, err := list(ctx, q, "marked videos", state.ScanColumn[int64], `SELECT r.video_id
		FROM json_each(?) given CROSS JOIN recording r ON r.video_id = given.value
		WHERE EXISTS (SELECT 1 FROM replay_suspicion WHERE recording = r.session AND marks)`, string(ids))
	for i := range videos {
		videos[i].MayContainRefusedTalk = slices.Contains(marked, videos[i].ID)
	}
	return err
}

// MarkedVideos returns a query for the IDs of all marked videos.
func MarkedVideos(ctx context.Context, q state.Querier) (string, error) {
	migrated, err := state.HasTable(ctx, q, ReviewsTable)
	if !migrated {
		return `SELECT 0 WHERE 0`, err
	}
	return `SELECT r.video_id FROM replay_suspicion x CROSS JOIN recording r ON r.session = x.recording WHERE x.marks`, nil
}

// awaitsReview reports whether a recording has a suspicion that nobody has reviewed.
func awaitsReview(ctx context.Context, q state.Querier, recording string) (bool, error) {
	migrated, err := state.HasTable(ctx, q, ReviewsTable)
	if !migrated {
		return false, err
	}
	return state.Value[bool](ctx, q, "suspicions",
		`SELECT EXISTS (SELECT 1 FROM replay_review WHERE recording = ? AND NOT reviewed)`, recording)
}

// ReviewBasis returns a digest of all that a person relies on when they review a recording: its
// suspicions, length and withheld audience, and its room's audience and refused talks. A board and its
// server get the same digest, unless one of them knows more.
func ReviewBasis(ctx context.Context, q state.Querier, recording string) (string, error) {
	text, err := state.Value[[]byte](ctx, q, "basis of a review", `SELECT json_array(
		(SELECT json_group_array(json_array(talk, edge, reviewed, own_talk) ORDER BY talk) FROM replay_suspicion WHERE recording = ?1),
		(SELECT json_array(privacy, passwords) FROM withheld_audience WHERE recording = ?1),
		(SELECT duration FROM recording WHERE session = ?1),
		(SELECT basis FROM room_review_basis WHERE room = (SELECT room FROM replay_suspicion WHERE recording = ?1)))`, recording)
	return fmt.Sprintf("%.12x", sha256.Sum256(text)), err
}

// proposeReviewed proposes an update of a video whose publication a person has confirmed.
func (c *Catalog) proposeReviewed(ctx context.Context, u updateVideo) (Video, error) {
	command, err := state.Get(ctx, c.reader, func(q state.Querier) (r updateReviewed, err error) {
		v, err := videoByUUID(ctx, q, u.UUID)
		if v.MayContainRefusedTalk {
			r.Update = u
			r.Basis, err = ReviewBasis(ctx, q, v.Recordings[0].Session)
		}
		return r, err
	})
	if err != nil {
		return Video{}, err
	}
	if command.Basis == "" {
		return c.proposeVideoUpdate(ctx, u)
	}
	return state.Do[Video](ctx, c.proposer, command)
}

// updateReviewed is an update that may publish a marked video.
type updateReviewed struct {
	Update updateVideo `json:"update"`
	Basis  string      `json:"basis"` // see ReviewBasis
}

func (updateReviewed) Kind() string { return "catalog.video.update-reviewed/1" }

func (c updateReviewed) Apply(tx *state.Tx) (any, error) {
	v, err := localVideo(tx, c.Update.UUID)
	if err != nil {
		return nil, err
	}
	if v.MayContainRefusedTalk {
		basis, err := ReviewBasis(context.Background(), tx, v.Recordings[0].Session)
		if err != nil {
			return nil, err
		}
		if basis != c.Basis {
			return nil, ErrReviewChanged
		}
	}
	return c.Update.apply(tx, reviewed)
}

// reviewState says whether a person has looked at the video that an update publishes.
type reviewState bool

const (
	unreviewed reviewState = false
	reviewed   reviewState = true
)

// PublishReviewedTx gives a video an audience, and records that a person has reviewed it.
func PublishReviewedTx(tx *state.Tx, video string, to Viewers) error {
	_, err := updateVideo{UUID: video, Privacy: &to.Privacy, Passwords: &to.Passwords}.apply(tx, reviewed)
	return err
}

// settleReview runs when a private video has been published. Without a review, its open suspicions can only
// be of refusals that were lifted. They are forgotten, so that they count anew if a refusal returns.
func settleReview(tx *state.Tx, v *Video, review reviewState) error {
	migrated, err := state.HasTable(context.Background(), tx, ReviewsTable)
	if !migrated {
		return err
	}
	settle := `DELETE FROM replay_review WHERE recording = ? AND NOT reviewed`
	if review == reviewed {
		settle = `UPDATE replay_review SET reviewed = 1 WHERE recording = ?`
	}
	for _, r := range v.Recordings {
		// The audience goes first, because the trigger that notifies webhooks reads the suspicions.
		if err := SetWithheldAudienceTx(tx, r.Session, nil); err != nil {
			return err
		}
		if _, err := tx.Exec(settle, r.Session); err != nil {
			return err
		}
	}
	return nil
}

// ReopenReviewTx undoes the reviews of a recording, and makes its video private, because the video now
// shows more at its start or its end than the reviewer has accepted.
func ReopenReviewTx(tx *state.Tx, recording string, atStart, atEnd bool) error {
	migrated, err := state.HasTable(context.Background(), tx, ReviewsTable)
	if !migrated {
		return err
	}
	reopened, err := tx.Exec(`UPDATE replay_review SET reviewed = 0
		WHERE recording = ?1 AND reviewed AND (?2 AND edge <> 'end' OR ?3 AND edge <> 'start')
			AND talk IN (SELECT talk FROM replay_suspicion WHERE recording = ?1 AND NOT lifted)`, recording, atStart, atEnd)
	if reopened == 0 {
		return err
	}
	return SuspendReplayTx(tx, recording)
}

// IsReviewed reports whether ReopenReviewTx has something to undo for a recording.
func IsReviewed(ctx context.Context, q state.Querier, recording string) (bool, error) {
	migrated, err := state.HasTable(ctx, q, ReviewsTable)
	if !migrated {
		return false, err
	}
	return state.Value[bool](ctx, q, "review",
		`SELECT EXISTS (SELECT 1 FROM replay_suspicion WHERE recording = ? AND reviewed AND NOT lifted)`, recording)
}
