package review

import (
	"context"

	"shoal/cluster/state"
	"shoal/internal/catalog"
	"shoal/internal/event/talks"
	"shoal/internal/storage/trim"
	"shoal/internal/sys/effect"
)

// Register adds the command that finishes a review. trim.Register and talks.RegisterReviews must be
// called too.
func Register(reg *state.Registry) { reg.AddSince(state.CommandSet080, finish{}) }

// finish trims a waiting replay, and then publishes it or takes it off the list. Both happen in one
// transaction, so the video is never public without its trim. The result is the video's privacy.
type finish struct {
	Video     string       `json:"video"` // UUID; the cluster may know a board's replay by another
	Recording string       `json:"recording"`
	Version   string       `json:"version"` // see readVersion
	Trim      *trim.Change `json:"trim,omitempty"`
	Publish   bool         `json:"publish"`
}

func (finish) Kind() string { return "review.finish/1" }

// Declare lets a board publish a replay that the server knows. The version covers every refusal and
// restriction that the server may have got meanwhile.
func (c *finish) Declare() effect.Declaration {
	return effect.Declaration{Subject: effect.Video, Withdraws: effect.Sometimes, Offline: &effect.Offline{
		Target:   effect.Target{UUID: &c.Video},
		Label:    "review",
		Find:     c.findWithdrawal,
		MayWiden: true,
	}}
}

func (c *finish) findWithdrawal(state.Querier) (effect.Finding, error) {
	if c.Publish {
		return effect.NothingWithdrawn, nil
	}
	return effect.Withdrawn, nil
}

func (c finish) Apply(tx *state.Tx) (any, error) {
	if err := tx.RequireTable(talks.ReviewsTable); err != nil {
		return nil, err
	}
	ctx := context.Background()
	v, err := catalog.VideoOfRecordingTx(tx, c.Recording)
	if err != nil {
		return nil, err
	}
	isDone, err := c.isDone(tx, &v)
	if isDone {
		return v.Privacy, err
	}
	if err != nil {
		return nil, err
	}
	if err := c.check(tx); err != nil {
		return nil, err
	}
	if c.Trim != nil {
		if _, err := c.Trim.Apply(tx); err != nil {
			return nil, err
		}
	}
	if !c.Publish {
		return catalog.Private, catalog.SetWithheldAudienceTx(tx, c.Recording, nil)
	}
	audience, err := catalog.ReadWithheldAudience(ctx, tx, c.Recording)
	if err != nil {
		return nil, err
	}
	return audience.Privacy, catalog.PublishReviewedTx(tx, v.UUID, audience.Viewers)
}

// isDone reports whether the video is already as the command would leave it, as after a double click.
func (c finish) isDone(q state.Querier, v *catalog.Video) (bool, error) {
	ctx := context.Background()
	trimmed, err := readSpan(ctx, q, c.Recording)
	if err != nil {
		return false, err
	}
	if c.Trim != nil && trimmed != (span{start: c.Trim.Start, end: c.Trim.End}) {
		return false, nil
	}
	if c.Publish {
		return v.Privacy != catalog.Private, nil
	}
	audience, err := catalog.IntendedAudience(ctx, q, c.Recording)
	return audience == nil && err == nil, err
}

// check refuses the command unless the replay still waits, and is as the reviewer has seen it.
func (c finish) check(q state.Querier) error {
	ctx := context.Background()
	found, err := listWaiting(ctx, q, `x.recording = ?`, c.Recording)
	if err != nil {
		return err
	}
	version, err := readVersion(ctx, q, c.Recording)
	if err != nil {
		return err
	}
	if len(found) == 0 || version != c.Version {
		return catalog.ErrReviewChanged
	}
	return nil
}

// Restrict implements effect.Restrictor. If someone has published the replay on the server meanwhile,
// it must not show what the board's reviewer has cut away or kept private.
func (c finish) Restrict(tx *state.Tx) error {
	if c.Publish && c.Trim == nil {
		return nil
	}
	ctx := context.Background()
	// An edit may have given the video another recording.
	recording, err := state.One(ctx, tx, "reviewed recording", catalog.ErrNotFound, state.ScanColumn[string],
		`SELECT session FROM recording WHERE session = ?1 OR video_id = (SELECT id FROM video WHERE uuid = ?2)
		ORDER BY session <> ?1, position`, c.Recording, c.Video)
	if err != nil {
		return err
	}
	trimmed, err := readSpan(ctx, tx, recording)
	if err != nil {
		return err
	}
	if c.Publish && recording == c.Recording && !c.Trim.HidesMoreThan(trimmed.start, trimmed.end) {
		return nil
	}
	const atStart, atEnd = true, true
	if err := catalog.ReopenReviewTx(tx, recording, atStart, atEnd); err != nil {
		return err
	}
	if err := catalog.SuspendReplayTx(tx, recording); err != nil {
		return err
	}
	if c.Publish {
		return nil
	}
	return catalog.SetWithheldAudienceTx(tx, recording, nil)
}
