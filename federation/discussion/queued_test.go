package discussion

import (
	"encoding/json"
	"testing"

	"shoal/federation/activitypub"
	"shoal/internal/catalog"
	"shoal/internal/testkit/assert"
)

func TestQueuedCommentIsWithdrawn(t *testing.T) {
	s := start(t)
	expect := func(when string, a *activitypub.Activity, want bool) {
		t.Helper()
		body, err := json.Marshal(a)
		assert.NoError(t, err)
		got, err := s.IsWithdrawn(t.Context(), body)
		assert.NoError(t, err)
		if got != want {
			t.Errorf("%s: withdrawn is %t, want %t", when, got, want)
		}
	}
	post := func(v *catalog.Video) (int64, *activitypub.Activity) {
		c := s.postComment("alice", v, 0, "Bravo", false)
		create, err := s.buildCreate(t.Context(), v, &c)
		assert.NoError(t, err)
		expect("posted", create, false)
		return c.ID, create
	}

	id, create := post(&s.remoteVideo)
	deleted, err := s.Delete(t.Context(), id)
	assert.NoError(t, err)
	expect("deleted", create, true)
	expect("the deletion", s.build.Delete(create.Actor, s.commentID(&deleted), owner), false)

	_, create = post(&s.localVideo)
	_, err = s.catalog.UpdateVideo(t.Context(), s.localVideo.UUID, catalog.VideoChange{Privacy: new(catalog.Private)})
	assert.NoError(t, err)
	expect("on a private video", create, true)
}

func TestReplyOnUnlistedVideo(t *testing.T) {
	for actor, isWithheld := range map[string]bool{bea: false, remoteURL + "/users/bea": true} {
		s := start(t)
		s.receive(actor, s.comment(actor, "1", localURL+"/videos/watch/"+s.localVideo.UUID, "Bravo"))
		const parent = 1
		queued := s.postComment("alice", &s.localVideo, parent, "Thanks", false)
		create, err := s.buildCreate(t.Context(), &s.localVideo, &queued)
		assert.NoError(t, err)
		body, err := json.Marshal(create)
		assert.NoError(t, err)
		if s.sent() == "" {
			t.Errorf("%s gets no reply on a public video", actor)
		}
		if isPeerTube := actor == bea; s.postedHTML == isPeerTube {
			t.Errorf("%s gets a reply in the wrong dialect", actor)
		}

		_, err = s.catalog.UpdateVideo(t.Context(), s.localVideo.UUID, catalog.VideoChange{Privacy: new(catalog.Unlisted)})
		assert.NoError(t, err)
		isWithdrawn, err := s.IsWithdrawn(t.Context(), body)
		assert.NoError(t, err)
		s.postComment("alice", &s.localVideo, parent, "See you", false)
		if sent := s.sent(); isWithdrawn != isWithheld || (sent == "") != isWithheld {
			t.Errorf("%s: the queued reply is withdrawn: %t, and the new one sent %q", actor, isWithdrawn, sent)
		}
	}
}
