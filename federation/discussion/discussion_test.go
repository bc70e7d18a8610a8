package discussion

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"shoal/federation/activitypub"
	"shoal/internal/catalog"
	"shoal/internal/catalog/comments"
	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/testenv"
)

// comment builds a comment by a remote actor.
func (s *fixture) comment(by, id, inReplyTo, text string) *activitypub.Activity {
	n := s.remote.Comment(activitypub.CommentFacts{ID: remoteURL + "/notes/" + id, Account: by, InReplyTo: inReplyTo, Content: text, Markdown: true, Published: s.state.Now(), Updated: s.state.Now()})
	a, err := s.remote.Create(by, n)
	assert.NoError(s.t, err)
	return a
}

// TestRemoteCommentsOnLocalVideo also covers ratings.
func TestRemoteCommentsOnLocalVideo(t *testing.T) {
	s := start(t)
	video := localURL + "/videos/watch/" + s.localVideo.UUID
	first := s.comment(bea, "1", video, "Bravo")
	s.receive(bea, first)
	s.receive(bea, first)
	s.receive(bea, s.comment(bea, "2", remoteURL+"/notes/1", "Encore"))
	post := s.comment(bea, "3", video+"/posts/5b0f3c1e-0000-4000-8000-000000000009", `<p><a href="https://shoal.example/@x">@<span>alice</span></a> I&#39;m in<br>Bea</p><script>alert(1)</script>`)
	post.Object.Object.(*activitypub.Note).MediaType = ""
	s.receive(bea, post)
	const all = "bea@far.example<0: Bravo; bea@far.example<1: Encore; bea@far.example<0: I'm in\nBea"
	checkEqual(t, "said", s.summary(&s.localVideo), all+" {3 0 0}")

	like := s.remote.Like(bea, video, localURL+"/accounts/alice", "1")
	s.receive(bea, like)
	checkEqual(t, "liked", s.summary(&s.localVideo), all+" {3 1 0}")
	s.receive(bea, s.remote.Dislike(bea, video, localURL+"/accounts/alice", "2"))
	s.receive(bea, s.remote.Undo(like)) // late
	checkEqual(t, "disliked", s.summary(&s.localVideo), all+" {3 0 1}")

	// Activities on behalf of another actor, or about unknown objects, are ignored.
	eve := "https://evil.example/accounts/eve"
	s.receive(eve, s.comment(bea, "4", video, "Passed on by a stranger"))
	s.receive(bea, s.comment(bea, "5", localURL+"/videos/watch/"+fmt.Sprint(s.localVideo.ID), "By a number"))
	s.receive(bea, s.comment(bea, "6", remoteURL+"/notes/99", "To nobody"))
	s.receive(eve, s.remote.Delete(eve, remoteURL+"/notes/1"))
	checkEqual(t, "unchanged", s.summary(&s.localVideo), all+" {3 0 1}")
	if !s.receive(bea, s.remote.Delete(bea, remoteURL+"/notes/1")) || s.receive(bea, s.remote.Delete(bea, remoteURL+"/notes/98")) {
		t.Error("Take does not tell comments from other objects")
	}
	if err := s.Forget(t.Context(), bea); err != nil {
		t.Error(err)
	}
	checkEqual(t, "forgotten", s.summary(&s.localVideo), " {0 0 0}")
	checkEqual(t, "sent", s.sent(), "")
}

// TestTombstone checks Mastodon's form of Delete, whose object is a Tombstone.
func TestTombstone(t *testing.T) {
	s := start(t)
	s.receive(bea, s.comment(bea, "1", localURL+"/videos/watch/"+s.localVideo.UUID, "Bravo"))
	for _, by := range []string{"https://evil.example/users/eve", bea} {
		checkEqual(t, "before", s.summary(&s.localVideo), "bea@far.example<0: Bravo {1 0 0}")
		a, err := activitypub.DecodeActivity([]byte(`{"@context":"https://www.w3.org/ns/activitystreams","id":"` + by + `/1#delete","type":"Delete","actor":"` + by + `",
			"to":["https://www.w3.org/ns/activitystreams#Public"],"object":{"id":"` + remoteURL + `/notes/1","type":"Tombstone","atomUri":"` + remoteURL + `/notes/1"}}`))
		assert.NoError(t, err)
		if handled, err := s.Take(t.Context(), by, a); !handled || err != nil {
			t.Error(handled, err)
		}
	}
	checkEqual(t, "after", s.summary(&s.localVideo), " {0 0 0}")
}

// TestOutOfOrderRetraction checks that an Undo or Delete may arrive before its object.
func TestOutOfOrderRetraction(t *testing.T) {
	s := start(t)
	video, eve := localURL+"/videos/watch/"+s.localVideo.UUID, "https://evil.example/accounts/eve"
	s.receive(bea, s.remote.Delete(bea, remoteURL+"/notes/1"))
	s.receive(eve, s.remote.Delete(eve, remoteURL+"/notes/2"))
	for _, id := range []string{"1", "2"} {
		s.receive(bea, s.comment(bea, id, video, "Bravo "+id))
	}
	like := s.remote.Like(bea, video, localURL+"/accounts/alice", "1")
	s.receive(bea, s.remote.Undo(like))
	s.receive(bea, like)
	checkEqual(t, "here", s.summary(&s.localVideo), "bea@far.example<0: Bravo 2 {1 0 0}")
	s.receive(bea, like) // deliberately repeated with the same ID
	checkEqual(t, "liked after all", s.summary(&s.localVideo), "bea@far.example<0: Bravo 2 {1 1 0}")

	// An instance may delete any comment on its own video.
	s.receive(owner, s.remote.Delete(owner, "https://third.example/notes/1"))
	s.receive(eve, s.remote.Delete(eve, "https://third.example/notes/2"))
	for _, id := range []string{"1", "2"} {
		c := s.comment("https://third.example/accounts/kim", id, remoteVideoURL, "Ahoy "+id)
		n := c.Object.Object.(*activitypub.Note)
		n.ID = "https://third.example/notes/" + id
		c.ID, c.Object.IDs = n.ID+"/activity", []string{n.ID}
		s.receive(owner, c)
	}
	checkEqual(t, "there", s.summary(&s.remoteVideo), "kim@third.example<0: Ahoy 2 {1 0 0}")

	// The retraction eventually expires.
	s.receive(bea, s.remote.Delete(bea, remoteURL+"/notes/3"))
	s.state.Advance(2 * time.Hour)
	s.receive(bea, s.comment(bea, "3", video, "Encore"))
	checkEqual(t, "much later", s.summary(&s.localVideo), "bea@far.example<0: Bravo 2; bea@far.example<0: Encore {2 1 0}")
	index := s.state.Index()
	s.receive(bea, s.remote.Delete(bea, remoteVideoURL))
	s.receive(bea, s.remote.Delete(bea, video))
	s.receive(bea, s.remote.Delete(bea, bea))
	if s.state.Index() != index {
		t.Error("the deletion of something other than a comment was stored")
	}
}

// TestHeldComments checks that the author of a held comment is notified of the decision.
func TestHeldComments(t *testing.T) {
	s := start(t)
	policy := activitypub.CommentsApproval
	_, err := s.catalog.UpdateVideo(t.Context(), s.localVideo.UUID, catalog.VideoChange{Comments: &policy})
	assert.NoError(t, err)
	for _, id := range []string{"1", "2"} {
		s.receive(bea, s.comment(bea, id, localURL+"/videos/watch/"+s.localVideo.UUID, "Wait "+id))
	}
	checkEqual(t, "held", s.summary(&s.localVideo), "bea@far.example<0: Wait 1 (held); bea@far.example<0: Wait 2 (held) {0 0 0}")
	if _, err := s.Approve(t.Context(), 1, ""); err != nil {
		t.Error(err)
	}
	if _, err := s.Delete(t.Context(), 2); err != nil {
		t.Error(err)
	}
	checkEqual(t, "judged", s.sent(), "us/accounts/alice to far/inbox: ApproveReply  far/notes/1; us/accounts/alice to far/inbox: RejectReply  far/notes/2; "+
		"us/accounts/alice to far/inbox: Delete  far/notes/2")
	s.receive(bea, s.comment(bea, "1", localURL+"/videos/watch/"+s.localVideo.UUID, "Wait 1"))
	checkEqual(t, "posted again", s.summary(&s.localVideo), "bea@far.example<0: Wait 1 {1 0 0}")
	s.receive(bea, s.comment(bea, "1", localURL+"/videos/watch/"+s.localVideo.UUID, "Wait no more"))
	checkEqual(t, "changed", s.summary(&s.localVideo), "bea@far.example<0: Wait no more (held) {0 0 0}")
}

// postComment comments as a local account.
func (s *fixture) postComment(who string, v *catalog.Video, to int64, text string, held bool) comments.Comment {
	s.t.Helper()
	c, err := s.Put(s.t.Context(), comments.NewComment{Video: v.UUID, ReplyTo: to, Author: comments.Author{Name: who}, Text: text, Held: held})
	assert.NoError(s.t, err)
	return c
}

// TestLocalCommentsOnRemoteVideo also covers ratings, and comments that the video's instance
// forwards.
func TestLocalCommentsOnRemoteVideo(t *testing.T) {
	s := start(t)
	own := s.postComment("bob", &s.remoteVideo, 0, "Nice boats", false)
	id := localURL + "/videos/watch/" + s.remoteVideo.UUID + "/comments/1"
	checkEqual(t, "notifications", s.sent(), "us/accounts/bob to far/inbox: Create Note us/theirs/comments/1")
	s.receive(owner, s.comment(owner, "1", id, "Thank you"))
	s.receive(remoteURL+"/accounts/peertube", func() *activitypub.Activity {
		at, _ := activitypub.NewAddresses("https://third.example")
		n := activitypub.Builder{At: at}.Comment(activitypub.CommentFacts{
			ID: "https://third.example/1", Account: "https://third.example/accounts/cat", InReplyTo: remoteURL + "/notes/1", Content: "Me too", Markdown: true, Published: s.state.Now(),
		})
		a, _ := activitypub.Builder{At: at}.Create("https://third.example/accounts/cat", n)
		return a
	}())
	s.receive("https://third.example/accounts/cat", s.comment(bea, "7", remoteVideoURL, "Around its instance"))
	checkEqual(t, "said", s.summary(&s.remoteVideo), "bob<0: Nice boats; boats@far.example<1: Thank you; cat@third.example<2: Me too {3 0 0}")

	for _, v := range []comments.RatingValue{comments.Like, comments.Like, comments.Dislike, comments.NoRating} {
		if _, err := s.Rate(t.Context(), s.remoteVideo.UUID, comments.Author{Name: "bob"}, v); err != nil {
			t.Error(err)
		}
	}
	checkEqual(t, "rated", s.sent(), "us/accounts/bob to far/inbox: Like  far/theirs; us/accounts/bob to far/inbox: Undo Like us/accounts/bob#likes/1; "+
		"us/accounts/bob to far/inbox: Dislike  far/theirs; us/accounts/bob to far/inbox: Undo Dislike us/accounts/bob#dislikes/2")
	if _, err := s.Delete(t.Context(), own.ID); err != nil {
		t.Error(err)
	}
	checkEqual(t, "deleted", s.sent(), "us/accounts/bob to far/inbox: Delete  us/theirs/comments/1")

	second := s.postComment("bob", &s.remoteVideo, 0, "Another", false)
	s.sent()
	s.receive("https://evil.example/accounts/eve", s.remote.Delete("https://evil.example/accounts/eve", s.commentID(&second)))
	if c, _ := s.Comment(t.Context(), second.ID); c.State != comments.Visible {
		t.Error("an unrelated actor deleted the comment")
	}
	s.receive(owner, s.remote.Delete(owner, s.commentID(&second)))
	if c, _ := s.Comment(t.Context(), second.ID); c.State != comments.Deleted {
		t.Error("the video's owner cannot delete the comment")
	}

	s.unreachable = true
	if _, err := s.Put(t.Context(), comments.NewComment{Video: s.remoteVideo.UUID, Author: comments.Author{Name: "bob"}, Text: "Lost"}); err == nil {
		t.Error("the comment was accepted although it cannot be delivered")
	}
	checkEqual(t, "nothing is left", s.summary(&s.remoteVideo), "boats@far.example<1: Thank you; cat@third.example<2: Me too {2 0 0}")
}

// TestRemoteApproval checks a remote instance's moderation of local comments on its video.
func TestRemoteApproval(t *testing.T) {
	s := start(t)
	s.remoteVideo.Comments = activitypub.CommentsApproval
	s.saveRemoteVideo()
	approved, no := s.postComment("bob", &s.remoteVideo, 0, "Good", true), s.postComment("bob", &s.remoteVideo, 0, "Bad", true)
	s.sent()
	s.receive(owner, s.remote.ApproveReply(owner, s.commentID(&approved), remoteVideoURL, "1"))
	s.receive(owner, s.remote.RejectReply(owner, s.commentID(&no), remoteVideoURL, "2"))
	checkEqual(t, "judged", s.summary(&s.remoteVideo), "bob<0: Good {1 0 0}")
	checkEqual(t, "sent again", s.sent(), "us/accounts/bob to far/inbox: Create Note us/theirs/comments/1")
}

func TestCommentsSentToFollowers(t *testing.T) {
	s := start(t)
	s.postComment("bob", &s.localVideo, 0, "Bravo", false)
	s.receive(bea, s.comment(bea, "1", localURL+"/videos/watch/"+s.localVideo.UUID+"/comments/1", "Encore"))
	s.postComment("alice", &s.localVideo, 2, "Thank you", false)
	checkEqual(t, "a reply is sent at once", s.sent(), "us/accounts/alice to far/inbox: Create Note us/ours/comments/3")
	rendered := func(cursor int64) string {
		all, err := s.catalog.News(t.Context(), 0, 100)
		assert.NoError(t, err)
		var lines []string
		for _, n := range all {
			if !strings.Contains(n.Video, "/") {
				continue // the video
			}
			messages, err := s.Tell(t.Context(), n, cursor)
			assert.NoError(t, err)
			for _, m := range messages {
				a, err := activitypub.DecodeActivity(m.Body)
				if err != nil || fmt.Sprint(m.Locals) != "[peertube alice_channel alice]" || (m.Except == "far.example") != (a.Actor == bea) {
					t.Error(m.Locals, err)
				}
				lines = append(lines, fmt.Sprintf("%s: %s by %s", abbreviate(m.Actor), a.Type, abbreviate(a.Actor)))
			}
		}
		return strings.Join(lines, "; ")
	}
	checkEqual(t, "notifications", rendered(0), "us/accounts/bob: Create by us/accounts/bob; us/accounts/peertube: Create by far/accounts/bea; us/accounts/alice: Create by us/accounts/alice")
	last, _ := s.catalog.LastNews(t.Context())
	for _, id := range []int64{1, 2} {
		if _, err := s.Delete(t.Context(), id); err != nil {
			t.Error(err)
		}
	}
	checkEqual(t, "follower that had the comments", rendered(last), "us/accounts/alice: Create by us/accounts/alice; us/accounts/bob: Delete by us/accounts/bob; us/accounts/alice: Delete by us/accounts/alice")
	checkEqual(t, "follower that did not", rendered(0), "us/accounts/alice: Create by us/accounts/alice")
}

// TestHiddenVideo checks that comments do not reveal a video that is no longer listed.
func TestHiddenVideo(t *testing.T) {
	s := start(t)
	video := localURL + "/videos/watch/" + s.localVideo.UUID
	s.receive(bea, s.comment(bea, "1", video, "Bravo"))
	hidden := catalog.Unlisted
	_, err := s.catalog.UpdateVideo(t.Context(), s.localVideo.UUID, catalog.VideoChange{Privacy: &hidden})
	assert.NoError(t, err)
	known, err := s.catalog.LastNews(t.Context())
	assert.NoError(t, err)
	s.state.Advance(time.Minute)
	s.receive(bea, s.comment(bea, "1", video, "Bravo!"))
	checkEqual(t, "said", s.summary(&s.localVideo), "bea@far.example<0: Bravo! {1 0 0}")
	for _, cursor := range []int64{0, known} {
		all, err := s.catalog.News(t.Context(), cursor, 100)
		assert.NoError(t, err)
		for _, n := range all {
			if !strings.Contains(n.Video, "/") {
				continue // the Delete of the video itself
			}
			if rendered, err := s.Tell(t.Context(), n, cursor); err != nil || len(rendered) > 0 {
				t.Errorf("after %d, followers receive %+v, %v", cursor, rendered, err)
			}
		}
	}
}

// TestWriteRateLimit checks that one host cannot wear out the nodes' SD cards with constant
// changes.
func TestWriteRateLimit(t *testing.T) {
	s := start(t)
	s.writeLimiter.perHost /= testenv.Scale(10, 1)
	video, deferred := localURL+"/videos/watch/"+s.localVideo.UUID, 0
	before := s.state.Index()
	for i := range s.writeLimiter.perHost {
		for _, a := range []*activitypub.Activity{s.remote.Like(bea, video, localURL+"/accounts/alice", fmt.Sprint(i)), s.remote.Dislike(bea, video, localURL+"/accounts/alice", fmt.Sprint(i))} {
			if _, err := s.Take(t.Context(), bea, a); err != nil {
				deferred++
			}
		}
	}
	if n := s.state.Index() - before; int(n) > s.writeLimiter.perHost || deferred != s.writeLimiter.perHost {
		t.Errorf("%d writes, %d deferred", n, deferred)
	}
	eve := "https://other.example/accounts/eve"
	if _, err := s.Take(t.Context(), eve, s.remote.Like(eve, video, localURL+"/accounts/alice", "1")); err != nil {
		t.Errorf("another host: %v", err)
	}
	s.state.Advance(limitWindow)
	s.receive(bea, s.remote.Like(bea, video, localURL+"/accounts/alice", "1"))
	checkEqual(t, "said", s.summary(&s.localVideo), " {0 2 0}")
}

// TestForwardRateLimit limits the forwarding caused by a host that keeps editing, creating and
// deleting comments.
func TestForwardRateLimit(t *testing.T) {
	s := start(t)
	video := localURL + "/videos/watch/" + s.localVideo.UUID
	before, err := s.catalog.LastNews(t.Context())
	assert.NoError(t, err)
	for i := range maxForwardsPerHost + 2 {
		s.receive(bea, s.comment(bea, "1", video, fmt.Sprint("Bravo ", i)))
	}
	checkEqual(t, "said", s.summary(&s.localVideo), fmt.Sprintf("bea@far.example<0: Bravo %d {1 0 0}", maxForwardsPerHost+1))
	s.receive(bea, s.comment(bea, "2", video, "Gone in a moment"))
	s.receive(bea, s.remote.Delete(bea, remoteURL+"/notes/2"))
	if last, err := s.catalog.LastNews(t.Context()); err != nil || last-before != maxForwardsPerHost {
		t.Errorf("%d changes, %v", last-before, err)
	}
	s.state.Advance(limitWindow)
	s.receive(bea, s.comment(bea, "1", video, "Encore"))
	if last, err := s.catalog.LastNews(t.Context()); err != nil || last-before != maxForwardsPerHost+1 {
		t.Errorf("a minute later: %d changes, %v", last-before, err)
	}
	n := 1
	for i := range 2 * maxForwardsTotal {
		if s.forwardLimiter.allow(fmt.Sprintf("%d.evil.example", i), s.state.Now()) == nil {
			n++
		}
	}
	if n != maxForwardsTotal {
		t.Errorf("%d forwarded for all hosts", n)
	}
	s.receive(bea, s.remote.Delete(bea, remoteURL+"/notes/1"))
	if last, err := s.catalog.LastNews(t.Context()); err != nil || last-before != maxForwardsPerHost+2 {
		t.Errorf("after deleting a forwarded comment: %d changes, %v", last-before, err)
	}
}

// TestNoImpersonation checks that no activity can alter or forge another actor's comments.
func TestNoImpersonation(t *testing.T) {
	s := start(t)
	const eve = "https://evil.example/accounts/eve"
	video := localURL + "/videos/watch/" + s.localVideo.UUID
	s.receive(bea, s.comment(bea, "1", video, "Bravo"))
	note := func(id, by, inReplyTo string) string {
		return fmt.Sprintf(`{"type":"Note","id":%q,"attributedTo":%q,"inReplyTo":%q,"content":"<p>x</p>","published":"2026-11-25T12:00:00Z","to":["as:Public"]}`, id, by, inReplyTo)
	}
	for _, about := range []string{
		`"type":"Create","object":` + note("https://evil.example/1", eve, video), `"type":"Create","object":` + note("https://evil.example/2", eve, remoteURL+"/notes/1"),
		`"type":"Update","object":` + note(remoteURL+"/notes/1", bea, video), `"type":"Create","object":` + note("https://evil.example/3", bea, remoteVideoURL),
		`"type":"Delete","object":{"type":"Tombstone","id":"` + remoteURL + `/notes/1"}`, `"type":"Delete","object":"` + video + `/comments/1"`,
		`"type":"Like","object":"` + video + `"`, `"type":"Undo","object":{"type":"Like","id":"https://evil.example/l","actor":"` + eve + `","object":"` + video + `"}`,
		`"type":"ApproveReply","inReplyTo":"` + video + `","object":"` + remoteURL + `/notes/1"`, `"type":"RejectReply","inReplyTo":"` + video + `","object":"` + remoteURL + `/notes/1"`,
	} {
		a, err := activitypub.DecodeActivity([]byte(`{"id":"https://evil.example/a","actor":"` + eve + `","to":["as:Public"],` + about + `}`))
		assert.NoError(t, err)
		if _, err := s.Take(t.Context(), eve, a); err != nil && !errors.Is(err, activitypub.ErrRefused) {
			t.Errorf("%s: %v", about, err)
		}
		all, _, err := s.List(t.Context(), comments.Filter{Video: s.localVideo.UUID, OldestFirst: true, Count: 100})
		if err != nil || len(all) == 0 || all[0].Text != "Bravo" || all[0].Author.URL != bea {
			t.Fatalf("%s: %+v, %v", about, all, err)
		}
		for _, c := range all[1:] {
			if c.Author.URL != eve {
				t.Errorf("%s: %+v", about, c)
			}
		}
	}
	checkEqual(t, "final state", s.summary(&s.localVideo), "bea@far.example<0: Bravo; eve@evil.example<0: x; eve@evil.example<1: x {3 0 0}")
}
