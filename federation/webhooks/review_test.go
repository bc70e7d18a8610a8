package webhooks

import (
	"testing"

	"shoal/cluster/fsm/fsmtest"
	"shoal/cluster/state"
	"shoal/federation/moderation"
	"shoal/internal/catalog"
	"shoal/internal/catalog/catalogtest"
	"shoal/internal/event/talks"
)

func TestReviewedReplayIsReadyAgain(t *testing.T) {
	db := fsmtest.New(t, func(reg *state.Registry) {
		catalog.Register(reg)
		catalog.RegisterWithheld(reg)
		moderation.Register(reg)
		talks.Register(reg)
		talks.RegisterDetails(reg)
		talks.RegisterRefusals(reg)
		talks.RegisterParts(reg)
		talks.RegisterReviews(reg)
		Register(reg)
		RegisterReviews(reg)
		reg.Add(catalogtest.SQLCommand{})
	})
	ctx, c, expect := t.Context(), catalog.New(db, db), queued(t, New(db, db))
	must(db.Propose(ctx, catalogtest.User(1, "alice")))
	must(db.Propose(ctx, catalogtest.SQLCommand{SQL: `UPDATE user SET quota = -1, daily_quota = -1`}))
	must(db.Propose(ctx, createWebhook{ID: "a", Name: "Archive", URL: "https://example.org", Events: ReplayReady}))
	room := must(c.CreateLive(ctx, catalog.NewLive{ChannelID: 1, Name: "Hall", Privacy: catalog.Public, SaveReplay: true, Permanent: true}))
	session := must(c.BeginSession(ctx, catalog.NewSession{Video: room.UUID, At: db.Now(), MaxLives: 1, MaxUser: 1}))
	const suspect = `INSERT INTO replay_review (recording, talk, edge) SELECT uuid, 'a', 'end' FROM session`
	must(db.Propose(ctx, catalogtest.SQLCommand{SQL: suspect}))
	replay := must(c.EndSession(ctx, catalog.EndSession{UUID: session.UUID, At: db.Now(), Recording: &catalog.Recording{Bytes: 1}}))
	expect(`replay.ready "privacy":"private"`)

	must(c.UpdateVideo(ctx, replay.UUID, catalog.VideoChange{Privacy: new(catalog.Public), Reviewed: true}))
	expect(`replay.ready "privacy":"public" "stream":"` + room.UUID)
	must(c.UpdateVideo(ctx, replay.UUID, catalog.VideoChange{Privacy: new(catalog.Private)}))
	must(c.UpdateVideo(ctx, replay.UUID, catalog.VideoChange{Privacy: new(catalog.Public), Reviewed: true}))
	expect()
}
