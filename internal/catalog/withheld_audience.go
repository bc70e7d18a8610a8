package catalog

import (
	"context"
	"encoding/json"

	"shoal/cluster/state"
)

// WithheldAudience is the audience that a replay would have if Shoal had not made it private. A review
// publishes the replay to it. It is forgotten once a person publishes the video, or keeps it private.
type WithheldAudience struct {
	Viewers
	// OnlySuspected reports that nothing but a suspicion keeps the replay private, even if it is no talk.
	OnlySuspected bool
}

// ReadWithheldAudience returns that of a recording, or nil.
func ReadWithheldAudience(ctx context.Context, q state.Querier, recording string) (*WithheldAudience, error) {
	migrated, err := state.HasTable(ctx, q, ReviewsTable)
	if !migrated {
		return nil, err
	}
	return state.One(ctx, q, "withheld audience", nil, func(row state.Row) (*WithheldAudience, error) {
		var a WithheldAudience
		var passwords []byte
		if err := row.Scan(&a.Privacy, &passwords, &a.OnlySuspected); err != nil {
			return nil, err
		}
		return &a, json.Unmarshal(passwords, &a.Passwords)
	}, `SELECT privacy, passwords, only_suspected FROM withheld_audience WHERE recording = ?`, recording)
}

// SetWithheldAudienceTx replaces the WithheldAudience of a recording. A nil or private one removes it.
func SetWithheldAudienceTx(tx *state.Tx, recording string, a *WithheldAudience) error {
	migrated, err := state.HasTable(context.Background(), tx, ReviewsTable)
	if !migrated {
		return err
	}
	if a == nil || a.Privacy == Private {
		_, err := tx.Exec(`DELETE FROM withheld_audience WHERE recording = ?`, recording)
		return err
	}
	passwords, _ := json.Marshal(append([]string{}, a.Passwords...)) // strings cannot fail
	_, err = tx.Exec(`INSERT OR REPLACE INTO withheld_audience VALUES (?, ?, ?, ?)`,
		recording, a.Privacy, string(passwords), a.OnlySuspected)
	return err
}

// IntendedAudience returns the audience of a recording's video or, if that is private, its WithheldAudience.
// The result is nil if there is neither.
func IntendedAudience(ctx context.Context, q state.Querier, recording string) (*WithheldAudience, error) {
	v, err := videoOfRecording(ctx, q, recording)
	if err != nil {
		return nil, IgnoreNotFound(err)
	}
	if v.Privacy == Private {
		return ReadWithheldAudience(ctx, q, recording)
	}
	passwords, err := passwordHashes(ctx, q, v.ID)
	return &WithheldAudience{Viewers: Viewers{Privacy: v.Privacy, Passwords: passwords}, OnlySuspected: true}, err
}

// SuspendReplayTx makes a recording's video private until a review, and remembers its audience. It ignores
// a recording that has no video.
func SuspendReplayTx(tx *state.Tx, recording string) error {
	ctx := context.Background()
	v, err := videoOfRecording(ctx, tx, recording)
	if err != nil {
		return IgnoreNotFound(err)
	}
	if v.Privacy == Private {
		return confirmVideo(tx, v.UUID) // an unconfirmed video waits for this review instead
	}
	audience, err := IntendedAudience(ctx, tx, recording)
	if err != nil {
		return err
	}
	if _, err := (updateVideo{UUID: v.UUID, Privacy: new(Private)}).Apply(tx); err != nil {
		return err
	}
	return SetWithheldAudienceTx(tx, recording, audience)
}

// withheldAudienceOf returns the WithheldAudience for the replay that a session is about to get, or nil if
// that is not withheld.
func withheldAudienceOf(ctx context.Context, q state.Querier, stream *Video, s *Session) (*WithheldAudience, error) {
	withheld, err := IsWithheld(ctx, q, s.UUID)
	if !withheld {
		return nil, err
	}
	hasOtherReason, err := wasWithheld(ctx, q, s.UUID)
	if err != nil {
		return nil, err
	}
	viewers, err := unwithheldAudience(ctx, q, stream, s)
	return &WithheldAudience{Viewers: viewers, OnlySuspected: !hasOtherReason}, err
}
