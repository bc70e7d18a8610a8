package catalog

import (
	"fmt"
	"reflect"
	"testing"
	"time"

	"shoal/cluster/fsm/fsmtest"
	"shoal/cluster/state"
	"shoal/internal/testkit/assert"
)

// uploadsScript creates, fails, captions and deletes uploads. An upload enters the changelog once
// it is playable.
func uploadsScript(t *testing.T, s *fsmtest.State) {
	c, ctx := New(s, s), t.Context()
	makeUser(t, c, NewUser{Name: "root", Quota: Unlimited, DailyQuota: Unlimited})
	makeUser(t, c, NewUser{Name: "bob", Role: RegularUser, Quota: 1000, DailyQuota: 900})
	ch := firstChannel(t, c, "bob")
	input := NewUpload{
		UUID: "5b0f3c1e-0000-4000-8000-000000000021", Session: "5b0f3c1e-0000-4000-8000-000000000022", Node: "n1", Bytes: 600, ChannelID: ch.ID,
		Name: "Film", Description: "d", Tags: []string{"one"}, Language: "fr", Category: 2, Original: s.Now(),
	}
	wantRefusal(t, "too large", second(c.CreateUpload(ctx, NewUpload{Bytes: 901, ChannelID: ch.ID, Name: "Film"})), ErrQuota)
	wantRefusal(t, "too large", c.CheckQuota(ctx, ch.Account.UserID, 901, s.Now()), ErrQuota)
	assert.NoError(t, c.CheckQuota(ctx, ch.Account.UserID, 900, s.Now()))
	wantRefusal(t, "no password", second(c.CreateUpload(ctx, NewUpload{ChannelID: ch.ID, Name: "Film", Privacy: PasswordProtected})), ErrInvalid)
	for range 2 {
		v, err := c.CreateUpload(ctx, input)
		assert.NoError(t, err)
		if v.State != Processing || v.IsLive || v.Privacy != Public || len(changesAfter(t, c, 0)) > 0 {
			t.Fatalf("%+v", v)
		}
	}
	wantRefusal(t, "uploads in progress count", c.CheckQuota(ctx, ch.Account.UserID, 301, s.Now()), ErrQuota)
	wantRefusal(t, "another", second(c.CreateUpload(ctx, NewUpload{UUID: input.UUID, ChannelID: ch.ID, Name: "Film"})), ErrUUIDTaken)
	assert.NoError(t, second(c.UpdateVideo(ctx, input.UUID, VideoChange{Name: new("Film 2")})))
	assert.NoError(t, c.FailUpload(ctx, input.UUID, changelogIDs[0], "by somebody who has it no more"))
	assert.NoError(t, c.FailUpload(ctx, input.UUID, input.Session, "away\n"))
	if all, err := c.UnfinishedUploads(ctx); err != nil || !reflect.DeepEqual(all, []Upload{{input.UUID, input.Session, "n1", "away"}}) || len(changesAfter(t, c, 0)) > 0 {
		t.Fatalf("%+v, %v", all, err)
	}
	assert.NoError(t, c.RetryUpload(ctx, input.UUID))
	if u, err := c.Upload(ctx, input.UUID); err != nil || u.Error != "" || video(t, c, input.UUID).State != Processing {
		t.Fatalf("tried again: %+v, %v", u, err)
	}
	wantRefusal(t, "of another node", second(c.TakeOverUpload(ctx, input.UUID, "n3", "n2")), ErrNotFound)
	taken, err := c.TakeOverUpload(ctx, input.UUID, "n1", "n2")
	if again, err2 := c.TakeOverUpload(ctx, input.UUID, "n1", "n2"); err != nil || err2 != nil || again != taken || taken.Node != "n2" || taken.Session == input.Session {
		t.Fatalf("%+v, %v, %+v, %v", taken, err, again, err2)
	}
	wantRefusal(t, "the one before", second(c.FinishUpload(ctx, input.UUID, Recording{Session: input.Session})), ErrNotFound)
	input.Session = taken.Session
	s.Advance(time.Minute)
	for range 2 {
		v, err := c.FinishUpload(ctx, input.UUID, Recording{Session: input.Session, Duration: time.Minute, Bytes: 500, Width: 640, Height: 360, Rate: 25, HasVideo: true})
		assert.NoError(t, err)
		if changes := changesAfter(t, c, 0); v.State != Published || v.Duration != time.Minute || len(v.Recordings) != 1 || v.Recordings[0].Session != input.Session ||
			!v.Published.Equal(s.Now()) || len(changes) != 1 || changes[0].Since != changes[0].Seq {
			t.Fatalf("%+v, %+v", v, changes)
		}
	}
	assert.NoError(t, c.FailUpload(ctx, input.UUID, "", "late"))
	if u, err := c.Upload(ctx, input.UUID); err != nil || u.Error != "" || video(t, c, input.UUID).State != Published {
		t.Fatalf("%+v, %v", u, err)
	}
	if bytes, oldest, err := c.ReplayUsage(ctx); err != nil || bytes != 0 || len(oldest) != 0 {
		t.Errorf("the upload counts as a replay: %d, %v, %v", bytes, oldest, err)
	}
	known := changesAfter(t, c, 0)[0].Seq
	assert.NoError(t, c.PutCaption(ctx, input.UUID, "fr", []byte("one")))
	assert.NoError(t, c.PutCaption(ctx, input.UUID, "fr", []byte("two")))
	assert.NoError(t, c.PutCaption(ctx, input.UUID, "en", []byte("three")))
	if len(changesAfter(t, c, known)) != 1 {
		t.Error("adding captions did not add a changelog entry")
	}
	wantRefusal(t, "no language", c.PutCaption(ctx, input.UUID, "", nil), ErrInvalid)
	wantRefusal(t, "too long", c.PutCaption(ctx, input.UUID, "fr", make([]byte, MaxCaptionBytes+1)), ErrInvalid)
	wantRefusal(t, "no video", c.PutCaption(ctx, input.Session, "fr", nil), ErrNotFound)
	all, err := c.Captions(ctx, input.UUID)
	if err != nil || len(all) != 2 || all[0].Language != "en" || all[1].Language != "fr" || all[0].Updated.IsZero() {
		t.Errorf("captions %+v, %v", all, err)
	}
	if body, err := c.Caption(ctx, input.UUID, "fr"); err != nil || string(body) != "two" {
		t.Errorf("captions %q, %v", body, err)
	}
	assert.NoError(t, c.DropCaption(ctx, input.UUID, "fr"))
	wantRefusal(t, "again", c.DropCaption(ctx, input.UUID, "fr"), ErrNotFound)
	assert.NoError(t, second(c.DeleteVideo(ctx, input.UUID)))
	wantRefusal(t, "deleted video", second(c.Caption(ctx, input.UUID, "en")), ErrNotFound)
	wantRefusal(t, "deleted video", second(c.FinishUpload(ctx, input.UUID, Recording{})), ErrNotFound)
	assert.NoError(t, c.FailUpload(ctx, input.UUID, "", "gone"))
	if n := count(t, c, "upload") + count(t, c, "caption"); n != 0 {
		t.Errorf("%d rows are left", n)
	}
}

// TestCaptionQuota fills an account's caption quota.
func TestCaptionQuota(t *testing.T) {
	t.Parallel()
	c, s := open(t)
	user(t, c, "alice")
	user(t, c, "bob")
	n := NewLive{ChannelID: firstChannel(t, c, "alice").ID, Name: "Live"}
	one, two := makeLive(t, c, n), makeLive(t, c, n)
	large := fmt.Sprintf("INSERT INTO caption (video_id, language, updated, body) VALUES (%d, 'fr', 0, zeroblob(%d))", one.ID, maxCaptionBytes)
	_, err := s.Propose(t.Context(), rawSQL{large})
	assert.NoError(t, err)
	wantRefusal(t, "over the quota", c.PutCaption(t.Context(), two.UUID, "fr", []byte("x")), ErrInvalid)
	n.ChannelID = firstChannel(t, c, "bob").ID
	for _, uuid := range []string{makeLive(t, c, n).UUID, one.UUID, two.UUID} { // another account's video; replacing the large caption; after replacing it
		if err := c.PutCaption(t.Context(), uuid, "fr", []byte("x")); err != nil {
			t.Error(err)
		}
	}
}

// TestUploadsBeforeMigration checks that commands that need missing tables are refused without
// stopping the node.
func TestUploadsBeforeMigration(t *testing.T) {
	t.Parallel()
	s := fsmtest.NewAt(t, Register, state.Versions{Commands: state.CommandSetFirstRelease, Schemas: map[string]int{"catalog": uploadStep - 1}})
	c, ctx := New(s, s), t.Context()
	makeUser(t, c, NewUser{Name: "root", Quota: Unlimited, DailyQuota: Unlimited})
	v := makeLive(t, c, NewLive{ChannelID: firstChannel(t, c, "root").ID, Name: "Ours"})
	for what, err := range map[string]error{
		"create": second(c.CreateUpload(ctx, NewUpload{ChannelID: v.Channel.ID, Name: "Film"})), "finish": second(c.FinishUpload(ctx, v.UUID, Recording{})),
		"fail": c.FailUpload(ctx, v.UUID, "", "away"), "put captions": c.PutCaption(ctx, v.UUID, "fr", []byte("x")), "drop captions": c.DropCaption(ctx, v.UUID, "fr"),
	} {
		wantRefusal(t, what, err, state.ErrNotYet)
	}
	if err := second(c.DeleteVideo(ctx, v.UUID)); err != nil {
		t.Error(err)
	}
}
