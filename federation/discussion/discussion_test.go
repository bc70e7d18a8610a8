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
	"shoal/internal/testkit/testenv"
)

// comment makes one by an actor of the other instance.
func (s *stand) comment(by, id, inReplyTo, text string) *activitypub.Activity {
	n := s.at.Comment(activitypub.CommentFacts{ID: far + "/notes/" + id, Account: by, InReplyTo: inReplyTo, Content: text, Markdown: true, Published: s.state.Now(), Updated: s.state.Now()})
	a, err := s.at.Create(by, n)
	if err != nil {
		s.t.Fatal(err)
	}
	return a
}

// TestOnOurs: others comment a video of ours, and like it.
func TestOnOurs(t *testing.T) {
	s := start(t)
	video := us + "/videos/watch/" + s.here.UUID
	first := s.comment(bea, "1", video, "Bravo")
	s.hears(bea, first)
	s.hears(bea, first)
	s.hears(bea, s.comment(bea, "2", far+"/notes/1", "Encore"))
	post := s.comment(bea, "3", video+"/posts/5b0f3c1e-0000-4000-8000-000000000009", `<p><a href="https://shoal.example/@x">@<span>alice</span></a> I&#39;m in<br>Bea</p><script>alert(1)</script>`)
	post.Object.Object.(*activitypub.Note).MediaType = ""
	s.hears(bea, post)
	const all = "bea@far.example<0: Bravo; bea@far.example<1: Encore; bea@far.example<0: I'm in\nBea"
	same(t, "said", s.said(&s.here), all+" {3 0 0}")

	like := s.at.Like(bea, video, us+"/accounts/alice", "1")
	s.hears(bea, like)
	same(t, "liked", s.said(&s.here), all+" {3 1 0}")
	s.hears(bea, s.at.Dislike(bea, video, us+"/accounts/alice", "2"))
	s.hears(bea, s.at.Undo(like)) // late
	same(t, "disliked", s.said(&s.here), all+" {3 0 1}")

	// Nobody speaks for others, nor of what is not there.
	eve := "https://evil.example/accounts/eve"
	s.hears(eve, s.comment(bea, "4", video, "Passed on by a stranger"))
	s.hears(bea, s.comment(bea, "5", us+"/videos/watch/"+fmt.Sprint(s.here.ID), "By a number"))
	s.hears(bea, s.comment(bea, "6", far+"/notes/99", "To nobody"))
	s.hears(eve, s.at.Delete(eve, far+"/notes/1"))
	same(t, "the same", s.said(&s.here), all+" {3 0 1}")
	if !s.hears(bea, s.at.Delete(bea, far+"/notes/1")) || s.hears(bea, s.at.Delete(bea, far+"/notes/98")) {
		t.Error("it does not know what is a comment")
	}
	if err := s.Forget(t.Context(), bea); err != nil {
		t.Error(err)
	}
	same(t, "forgotten", s.said(&s.here), " {0 0 0}")
	same(t, "sent", s.sent(), "")
}

// TestTombstone: Mastodon says what is deleted by what is left of it.
func TestTombstone(t *testing.T) {
	s := start(t)
	s.hears(bea, s.comment(bea, "1", us+"/videos/watch/"+s.here.UUID, "Bravo"))
	for _, by := range []string{"https://evil.example/users/eve", bea} {
		same(t, "before", s.said(&s.here), "bea@far.example<0: Bravo {1 0 0}")
		a, err := activitypub.DecodeActivity([]byte(`{"@context":"https://www.w3.org/ns/activitystreams","id":"` + by + `/1#delete","type":"Delete","actor":"` + by + `",
			"to":["https://www.w3.org/ns/activitystreams#Public"],"object":{"id":"` + far + `/notes/1","type":"Tombstone","atomUri":"` + far + `/notes/1"}}`))
		if err != nil {
			t.Fatal(err)
		}
		if mine, err := s.Take(t.Context(), by, a); !mine || err != nil {
			t.Error(mine, err)
		}
	}
	same(t, "after", s.said(&s.here), " {0 0 0}")
}

// TestOvertaken: what is taken back may come before what was said.
func TestOvertaken(t *testing.T) {
	s := start(t)
	video, eve := us+"/videos/watch/"+s.here.UUID, "https://evil.example/accounts/eve"
	s.hears(bea, s.at.Delete(bea, far+"/notes/1"))
	s.hears(eve, s.at.Delete(eve, far+"/notes/2"))
	for _, id := range []string{"1", "2"} {
		s.hears(bea, s.comment(bea, id, video, "Bravo "+id))
	}
	like := s.at.Like(bea, video, us+"/accounts/alice", "1")
	s.hears(bea, s.at.Undo(like))
	s.hears(bea, like)
	same(t, "here", s.said(&s.here), "bea@far.example<0: Bravo 2 {1 0 0}")
	s.hears(bea, like) // on purpose, with the same id
	same(t, "liked after all", s.said(&s.here), "bea@far.example<0: Bravo 2 {1 1 0}")

	// Of its own video an instance takes away what others say there.
	s.hears(owner, s.at.Delete(owner, "https://third.example/notes/1"))
	s.hears(eve, s.at.Delete(eve, "https://third.example/notes/2"))
	for _, id := range []string{"1", "2"} {
		c := s.comment("https://third.example/accounts/kim", id, there, "Ahoy "+id)
		n := c.Object.Object.(*activitypub.Note)
		n.ID = "https://third.example/notes/" + id
		c.ID, c.Object.IDs = n.ID+"/activity", []string{n.ID}
		s.hears(owner, c)
	}
	same(t, "there", s.said(&s.afar), "kim@third.example<0: Ahoy 2 {1 0 0}")

	// It is forgotten, at last.
	s.hears(bea, s.at.Delete(bea, far+"/notes/3"))
	s.state.Advance(2 * time.Hour)
	s.hears(bea, s.comment(bea, "3", video, "Encore"))
	same(t, "much later", s.said(&s.here), "bea@far.example<0: Bravo 2; bea@far.example<0: Encore {2 1 0}")
	index := s.state.Index()
	s.hears(bea, s.at.Delete(bea, there))
	s.hears(bea, s.at.Delete(bea, video))
	s.hears(bea, s.at.Delete(bea, bea))
	if s.state.Index() != index {
		t.Error("what is no comment is remembered")
	}
}

// TestHeld: what waits is told to its author when it is judged.
func TestHeld(t *testing.T) {
	s := start(t)
	policy := activitypub.CommentsApproval
	if _, err := s.catalog.UpdateVideo(t.Context(), s.here.UUID, catalog.VideoChange{Comments: &policy}); err != nil {
		t.Fatal(err)
	}
	for _, id := range []string{"1", "2"} {
		s.hears(bea, s.comment(bea, id, us+"/videos/watch/"+s.here.UUID, "Wait "+id))
	}
	same(t, "held", s.said(&s.here), "bea@far.example<0: Wait 1 (held); bea@far.example<0: Wait 2 (held) {0 0 0}")
	if _, err := s.Approve(t.Context(), 1, ""); err != nil {
		t.Error(err)
	}
	if _, err := s.Delete(t.Context(), 2); err != nil {
		t.Error(err)
	}
	same(t, "judged", s.sent(), "us/accounts/alice to far/inbox: ApproveReply  far/notes/1; us/accounts/alice to far/inbox: RejectReply  far/notes/2; "+
		"us/accounts/alice to far/inbox: Delete  far/notes/2")
	s.hears(bea, s.comment(bea, "1", us+"/videos/watch/"+s.here.UUID, "Wait 1"))
	same(t, "said again", s.said(&s.here), "bea@far.example<0: Wait 1 {1 0 0}")
	s.hears(bea, s.comment(bea, "1", us+"/videos/watch/"+s.here.UUID, "Wait no more"))
	same(t, "changed", s.said(&s.here), "bea@far.example<0: Wait no more (held) {0 0 0}")
}

// says has an account here comment.
func (s *stand) says(who string, v *catalog.Video, to int64, text string, held bool) comments.Comment {
	s.t.Helper()
	c, err := s.Put(s.t.Context(), comments.NewComment{Video: v.UUID, ReplyTo: to, Author: comments.Author{Name: who}, Text: text, Held: held})
	if err != nil {
		s.t.Fatal(err)
	}
	return c
}

// TestOnTheirs: an account here comments another instance's video, and likes it; that instance passes on what others say.
func TestOnTheirs(t *testing.T) {
	s := start(t)
	mine := s.says("bob", &s.afar, 0, "Nice boats", false)
	id := us + "/videos/watch/" + s.afar.UUID + "/comments/1"
	same(t, "told", s.sent(), "us/accounts/bob to far/inbox: Create Note us/theirs/comments/1")
	s.hears(owner, s.comment(owner, "1", id, "Thank you"))
	s.hears(far+"/accounts/peertube", func() *activitypub.Activity {
		at, _ := activitypub.NewAddresses("https://third.example")
		n := activitypub.Builder{At: at}.Comment(activitypub.CommentFacts{
			ID: "https://third.example/1", Account: "https://third.example/accounts/cat", InReplyTo: far + "/notes/1", Content: "Me too", Markdown: true, Published: s.state.Now(),
		})
		a, _ := activitypub.Builder{At: at}.Create("https://third.example/accounts/cat", n)
		return a
	}())
	s.hears("https://third.example/accounts/cat", s.comment(bea, "7", there, "Around its instance"))
	same(t, "said", s.said(&s.afar), "bob<0: Nice boats; boats@far.example<1: Thank you; cat@third.example<2: Me too {3 0 0}")

	for _, v := range []comments.RatingValue{comments.Like, comments.Like, comments.Dislike, comments.NoRating} {
		if _, err := s.Rate(t.Context(), s.afar.UUID, comments.Author{Name: "bob"}, v); err != nil {
			t.Error(err)
		}
	}
	same(t, "rated", s.sent(), "us/accounts/bob to far/inbox: Like  far/theirs; us/accounts/bob to far/inbox: Undo Like us/accounts/bob#likes/1; "+
		"us/accounts/bob to far/inbox: Dislike  far/theirs; us/accounts/bob to far/inbox: Undo Dislike us/accounts/bob#dislikes/2")
	if _, err := s.Delete(t.Context(), mine.ID); err != nil {
		t.Error(err)
	}
	same(t, "deleted", s.sent(), "us/accounts/bob to far/inbox: Delete  us/theirs/comments/1")

	second := s.says("bob", &s.afar, 0, "Another", false)
	s.sent()
	s.hears("https://evil.example/accounts/eve", s.at.Delete("https://evil.example/accounts/eve", s.commentID(&second)))
	if c, _ := s.Comment(t.Context(), second.ID); c.State != comments.Visible {
		t.Error("anybody deletes it")
	}
	s.hears(owner, s.at.Delete(owner, s.commentID(&second)))
	if c, _ := s.Comment(t.Context(), second.ID); c.State != comments.Deleted {
		t.Error("the video's owner cannot delete it")
	}

	s.off = true
	if _, err := s.Put(t.Context(), comments.NewComment{Video: s.afar.UUID, Author: comments.Author{Name: "bob"}, Text: "Lost"}); err == nil {
		t.Error("it was taken, though nobody will know of it")
	}
	same(t, "nothing is left", s.said(&s.afar), "boats@far.example<1: Thank you; cat@third.example<2: Me too {2 0 0}")
}

// TestApproved: another instance judges what was said here of its video.
func TestApproved(t *testing.T) {
	s := start(t)
	s.afar.Comments = activitypub.CommentsApproval
	s.shelve()
	yes, no := s.says("bob", &s.afar, 0, "Good", true), s.says("bob", &s.afar, 0, "Bad", true)
	s.sent()
	s.hears(owner, s.at.ApproveReply(owner, s.commentID(&yes), there, "1"))
	s.hears(owner, s.at.RejectReply(owner, s.commentID(&no), there, "2"))
	same(t, "judged", s.said(&s.afar), "bob<0: Good {1 0 0}")
	same(t, "told again", s.sent(), "us/accounts/bob to far/inbox: Create Note us/theirs/comments/1")
}

// TestNews: whoever follows gets what is said of our videos.
func TestNews(t *testing.T) {
	s := start(t)
	s.says("bob", &s.here, 0, "Bravo", false)
	s.hears(bea, s.comment(bea, "1", us+"/videos/watch/"+s.here.UUID+"/comments/1", "Encore"))
	s.says("alice", &s.here, 2, "Thank you", false)
	same(t, "an answer is told at once", s.sent(), "us/accounts/alice to far/inbox: Create Note us/ours/comments/3")
	told := func(cursor int64) string {
		all, err := s.catalog.News(t.Context(), 0, 100)
		if err != nil {
			t.Fatal(err)
		}
		var lines []string
		for _, n := range all {
			if !strings.Contains(n.Video, "/") {
				continue // the video
			}
			messages, err := s.Tell(t.Context(), n, cursor)
			if err != nil {
				t.Fatal(err)
			}
			for _, m := range messages {
				a, err := activitypub.DecodeActivity(m.Body)
				if err != nil || fmt.Sprint(m.Locals) != "[peertube alice_channel alice]" || (m.Except == "far.example") != (a.Actor == bea) {
					t.Error(m.Locals, err)
				}
				lines = append(lines, fmt.Sprintf("%s: %s by %s", short(m.Actor), a.Type, short(a.Actor)))
			}
		}
		return strings.Join(lines, "; ")
	}
	same(t, "told", told(0), "us/accounts/bob: Create by us/accounts/bob; us/accounts/peertube: Create by far/accounts/bea; us/accounts/alice: Create by us/accounts/alice")
	last, _ := s.catalog.LastNews(t.Context())
	for _, id := range []int64{1, 2} {
		if _, err := s.Delete(t.Context(), id); err != nil {
			t.Error(err)
		}
	}
	same(t, "who knew", told(last), "us/accounts/alice: Create by us/accounts/alice; us/accounts/bob: Delete by us/accounts/bob; us/accounts/alice: Delete by us/accounts/alice")
	same(t, "who did not", told(0), "us/accounts/alice: Create by us/accounts/alice")
}

// TestHidden: of a video that is not in lists any more nobody hears by what is said of it.
func TestHidden(t *testing.T) {
	s := start(t)
	video := us + "/videos/watch/" + s.here.UUID
	s.hears(bea, s.comment(bea, "1", video, "Bravo"))
	hidden := catalog.Unlisted
	if _, err := s.catalog.UpdateVideo(t.Context(), s.here.UUID, catalog.VideoChange{Privacy: &hidden}); err != nil {
		t.Fatal(err)
	}
	known, err := s.catalog.LastNews(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	s.state.Advance(time.Minute)
	s.hears(bea, s.comment(bea, "1", video, "Bravo!"))
	same(t, "said", s.said(&s.here), "bea@far.example<0: Bravo! {1 0 0}")
	for _, cursor := range []int64{0, known} {
		all, err := s.catalog.News(t.Context(), cursor, 100)
		if err != nil {
			t.Fatal(err)
		}
		for _, n := range all {
			if !strings.Contains(n.Video, "/") {
				continue // the video itself: it is gone for them
			}
			if told, err := s.Tell(t.Context(), n, cursor); err != nil || len(told) > 0 {
				t.Errorf("after %d others are told %s, %v", cursor, told, err)
			}
		}
	}
}

// TestPace: a host that changes its mind all the time does not wear out the cards of all nodes.
func TestPace(t *testing.T) {
	s := start(t)
	s.writeLimiter.perHost /= testenv.Scale(10, 1)
	video, later := us+"/videos/watch/"+s.here.UUID, 0
	before := s.state.Index()
	for i := range s.writeLimiter.perHost {
		for _, a := range []*activitypub.Activity{s.at.Like(bea, video, us+"/accounts/alice", fmt.Sprint(i)), s.at.Dislike(bea, video, us+"/accounts/alice", fmt.Sprint(i))} {
			if _, err := s.Take(t.Context(), bea, a); err != nil {
				later++
			}
		}
	}
	if n := s.state.Index() - before; int(n) > s.writeLimiter.perHost || later != s.writeLimiter.perHost {
		t.Errorf("%d writes, %d are put off", n, later)
	}
	eve := "https://other.example/accounts/eve"
	if _, err := s.Take(t.Context(), eve, s.at.Like(eve, video, us+"/accounts/alice", "1")); err != nil {
		t.Errorf("another host: %v", err)
	}
	s.state.Advance(limitWindow)
	s.hears(bea, s.at.Like(bea, video, us+"/accounts/alice", "1"))
	same(t, "said", s.said(&s.here), " {0 2 0}")
}

// TestPassedOn: a host that changes a comment all the time, or makes and deletes some, makes no news by that.
func TestPassedOn(t *testing.T) {
	s := start(t)
	video := us + "/videos/watch/" + s.here.UUID
	before, err := s.catalog.LastNews(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	for i := range maxForwardsPerHost + 2 {
		s.hears(bea, s.comment(bea, "1", video, fmt.Sprint("Bravo ", i)))
	}
	same(t, "said", s.said(&s.here), fmt.Sprintf("bea@far.example<0: Bravo %d {1 0 0}", maxForwardsPerHost+1))
	s.hears(bea, s.comment(bea, "2", video, "Gone in a moment"))
	s.hears(bea, s.at.Delete(bea, far+"/notes/2"))
	if last, err := s.catalog.LastNews(t.Context()); err != nil || last-before != maxForwardsPerHost {
		t.Errorf("%d news, %v", last-before, err)
	}
	s.state.Advance(limitWindow)
	s.hears(bea, s.comment(bea, "1", video, "Encore"))
	if last, err := s.catalog.LastNews(t.Context()); err != nil || last-before != maxForwardsPerHost+1 {
		t.Errorf("a minute later there are %d news, %v", last-before, err)
	}
	n := 1
	for i := range 2 * maxForwardsTotal {
		if s.forwardLimiter.allow(fmt.Sprintf("%d.evil.example", i), s.state.Now()) == nil {
			n++
		}
	}
	if n != maxForwardsTotal {
		t.Errorf("of all hosts %d are passed on", n)
	}
	s.hears(bea, s.at.Delete(bea, far+"/notes/1"))
	if last, err := s.catalog.LastNews(t.Context()); err != nil || last-before != maxForwardsPerHost+2 {
		t.Errorf("with the end of what they know others are told %d news, %v", last-before, err)
	}
}

// TestInOnesOwnName has somebody try all that can be said: what others have said stays, and nothing is put into their mouths.
func TestInOnesOwnName(t *testing.T) {
	s := start(t)
	const eve = "https://evil.example/accounts/eve"
	video := us + "/videos/watch/" + s.here.UUID
	s.hears(bea, s.comment(bea, "1", video, "Bravo"))
	note := func(id, by, answers string) string {
		return fmt.Sprintf(`{"type":"Note","id":%q,"attributedTo":%q,"inReplyTo":%q,"content":"<p>x</p>","published":"2026-11-25T12:00:00Z","to":["as:Public"]}`, id, by, answers)
	}
	for _, about := range []string{
		`"type":"Create","object":` + note("https://evil.example/1", eve, video), `"type":"Create","object":` + note("https://evil.example/2", eve, far+"/notes/1"),
		`"type":"Update","object":` + note(far+"/notes/1", bea, video), `"type":"Create","object":` + note("https://evil.example/3", bea, there),
		`"type":"Delete","object":{"type":"Tombstone","id":"` + far + `/notes/1"}`, `"type":"Delete","object":"` + video + `/comments/1"`,
		`"type":"Like","object":"` + video + `"`, `"type":"Undo","object":{"type":"Like","id":"https://evil.example/l","actor":"` + eve + `","object":"` + video + `"}`,
		`"type":"ApproveReply","inReplyTo":"` + video + `","object":"` + far + `/notes/1"`, `"type":"RejectReply","inReplyTo":"` + video + `","object":"` + far + `/notes/1"`,
	} {
		a, err := activitypub.DecodeActivity([]byte(`{"id":"https://evil.example/a","actor":"` + eve + `","to":["as:Public"],` + about + `}`))
		if err != nil {
			t.Fatal(err)
		}
		if _, err := s.Take(t.Context(), eve, a); err != nil && !errors.Is(err, activitypub.ErrRefused) {
			t.Errorf("%s: %v", about, err)
		}
		all, _, err := s.List(t.Context(), comments.Filter{Video: s.here.UUID, OldestFirst: true, Count: 100})
		if err != nil || len(all) == 0 || all[0].Text != "Bravo" || all[0].Author.URL != bea {
			t.Fatalf("%s: %+v, %v", about, all, err)
		}
		for _, c := range all[1:] {
			if c.Author.URL != eve {
				t.Errorf("%s: %+v", about, c)
			}
		}
	}
	same(t, "at last", s.said(&s.here), "bea@far.example<0: Bravo; eve@evil.example<0: x; eve@evil.example<1: x {3 0 0}")
}
