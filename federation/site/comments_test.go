package site

import (
	"net/http"
	"testing"

	"shoal/federation/activitypub"
	"shoal/internal/catalog"
	"shoal/internal/catalog/comments"
	"shoal/internal/testkit/assert"
)

// TestComments checks that a video's comments are listed by ID and that local ones can be fetched.
func TestComments(t *testing.T) {
	t.Parallel()
	s := newFixture(t, base)
	v := s.createStream(catalog.Public)
	video := "/videos/watch/" + v.UUID
	bea := comments.Author{Name: "bea@far.example", URL: "https://far.example/accounts/bea"}
	for _, n := range []comments.NewComment{
		{Author: comments.Author{Name: "alice"}, Text: "First"},
		{Author: bea, Text: "Second", URL: "https://far.example/notes/2", ReplyTo: 1},
		{Author: comments.Author{Name: "alice"}, Text: "Third", ReplyTo: 2},
		{Author: comments.Author{Name: "alice"}, Text: "Held", Held: true},
	} {
		n.Video = v.UUID
		_, err := s.comments.Put(t.Context(), n)
		assert.NoError(t, err)
	}
	_, err := s.comments.Rate(t.Context(), v.UUID, bea, comments.Like)
	assert.NoError(t, err)
	page := s.object(video + "/comments?page=1").(*activitypub.Collection)
	if len(page.Items) != 3 || page.Items[0].ID != base+video+"/comments/1" || page.Items[1].ID != "https://far.example/notes/2" {
		t.Errorf("%+v", page)
	}
	if c := s.collection(video + "/likes"); *c.TotalItems != 1 {
		t.Errorf("%+v", c)
	}
	n := s.object(video + "/comments/3").(*activitypub.Note)
	if n.InReplyTo != "https://far.example/notes/2" || n.Content != "Third" || n.AttributedTo != base+"/accounts/alice" || len(n.Tag) != 1 || n.Tag[0].Href != bea.URL {
		t.Errorf("%+v", n)
	}
	if a := s.object(video + "/comments/3/activity").(*activitypub.Activity); a.Type != "Create" || a.ObjectID() != base+video+"/comments/3/activity" {
		t.Errorf("%+v", a)
	}
	for _, missing := range []string{"/comments/2", "/comments/4", "/comments/5", "/comments/x", "/comments/1/2", "/comments/1/activity/3"} {
		s.fetchJSON(video+missing, http.StatusNotFound)
	}
	// PeerTube walks up a thread through tombstones. It needs all these fields and a successful
	// status.
	for id, inReplyTo := range map[string]string{"1": base + video, "3": "https://far.example/notes/2"} {
		_, err := s.comments.Delete(t.Context(), int64(id[0]-'0'))
		assert.NoError(t, err)
		o, ok := s.object(video + "/comments/" + id).(*activitypub.Tombstone)
		if !ok || o.ID != base+video+"/comments/"+id || o.FormerType != "Note" || o.InReplyTo != inReplyTo || o.Published.IsZero() || o.Updated.IsZero() || o.Deleted.IsZero() {
			t.Errorf("%+v", o)
		}
	}
}
