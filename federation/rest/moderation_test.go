package rest

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	"shoal/federation/moderation"
	"shoal/internal/catalog"
	"shoal/internal/testkit/assert"
)

// fakeModeration applies blocks and records calls. eve@a.example has two videos.
type fakeModeration struct {
	*moderation.Moderation
	calls []string
	left  int
}

func (o *fakeModeration) Remove(_ context.Context, account string) (n int, _ error) {
	o.calls = append(o.calls, "remove "+account)
	if account == "eve@a.example" {
		n, o.left = o.left, 0
	}
	return n, nil
}

func (o *fakeModeration) Admit(ctx context.Context, host string, s moderation.State) error {
	o.calls = append(o.calls, fmt.Sprint("admit ", host, " ", s))
	return o.Moderation.Admit(ctx, host, s)
}

func (o *fakeModeration) Pass(ctx context.Context, id int64, by string) error {
	o.calls = append(o.calls, "pass by "+by)
	_, err := o.Passed(ctx, id)
	return err
}

// moderator returns the API's moderation dependency.
func (s *fixture) moderator(db *countingState) Moderator {
	m := moderation.New(db, db)
	s.moderation = &fakeModeration{Moderation: m, left: 2}
	return Moderator{Moderation: m, Flags: &moderation.Flags{Moderation: m, Facts: s.catalog}, Office: s.moderation}
}

// report creates a report by alice.
func (s *fixture) report() moderation.Report {
	s.t.Helper()
	all, _, err := s.moderation.Reports(s.t.Context(), moderation.ReportFilter{Reporter: "alice"})
	if err == nil && len(all) == 0 {
		var r moderation.Report
		r, err = s.moderation.Report(s.t.Context(), moderation.Report{Reporter: "alice", Text: "Spam", About: moderation.Subject{Kind: moderation.OfAccount, Ref: "bob", Account: "bob"}})
		all = append(all, r)
	}
	assert.NoError(s.t, err)
	return all[0]
}

// newcomer creates a registration request.
func (s *fixture) pendingRegistration() moderation.Request {
	s.t.Helper()
	r, err := s.moderation.Request(s.t.Context(), moderation.Request{Name: "dave", Display: "Dave", Password: passwordHash()})
	if errors.Is(err, moderation.ErrTaken) {
		var all []moderation.Request
		all, _, err = s.moderation.Requests(s.t.Context(), moderation.RequestFilter{State: moderation.Pending})
		r = all[0]
	}
	assert.NoError(s.t, err)
	return r
}

const abuses = "/api/v1/abuses"

func TestAbuses(t *testing.T) {
	t.Parallel()
	s := newFixture(t)
	live := s.createStream("bob", func(n *catalog.NewLive) { n.Privacy = catalog.Public })
	hidden := s.createStream("bob", func(n *catalog.NewLive) { n.Privacy = catalog.Private })
	body := map[string]any{"reason": "This is not a song", "predefinedReasons": []string{"spamOrMisleading"}, "video": map[string]any{"id": live.ID, "startAt": 2}}
	s.do("", "POST", abuses, body).wantProblem(http.StatusUnauthorized, "")
	id := int(s.do("alice", "POST", abuses, body).want(200).at("abuse.id").(float64))
	s.do("alice", "POST", abuses, map[string]any{"reason": "Spam", "video": map[string]any{"id": hidden.ID}}).wantProblem(http.StatusNotFound, "")
	s.do("alice", "POST", abuses, map[string]any{"reason": "Spam"}).wantInvalid("video")
	s.do("alice", "POST", abuses, map[string]any{"reason": "x", "video": map[string]any{"id": live.ID}}).wantInvalid("reason")
	s.do("alice", "POST", abuses, map[string]any{"reason": "Spam", "comment": map[string]any{"id": 7}}).wantProblem(http.StatusNotFound, "")
	account := s.users["bob"].Account.ID
	s.do("alice", "POST", abuses, map[string]any{"reason": "Spammer", "account": map[string]any{"id": account}}).want(200)

	list := s.do("mod", "GET", abuses+"?filter=video", nil).want(200)
	list.wantFields("total", 1, "data.0.id", id, "data.0.reason", "This is not a song", "data.0.predefinedReasons.0", "spamOrMisleading", "data.0.state.id", 1, "data.0.state.label", "Pending",
		"data.0.reporterAccount.name", "alice", "data.0.flaggedAccount.name", "bob", "data.0.video.uuid", live.UUID, "data.0.video.startAt", 2, "data.0.video.endAt", nil,
		"data.0.video.deleted", false, "data.0.video.nthReport", 1, "data.0.countReportsForReportee", 2, "data.0.moderationComment", "", "data.0.comment", nil)
	s.do("alice", "GET", abuses, nil).wantProblem(http.StatusForbidden, "")
	at := fmt.Sprint(abuses, "/", id)
	s.do("mod", "PUT", at, map[string]any{"state": 3, "moderationComment": "It is a speech"}).want(204)
	s.do("mod", "PUT", at, map[string]any{"state": 4}).wantInvalid("state")
	mine := s.do("alice", "GET", "/api/v1/users/me/abuses?state=3", nil).want(200)
	mine.wantFields("total", 1, "data.0.state.label", "Accepted", "data.0.moderationComment", nil, "data.0.reporterAccount", nil)
	s.do("bob", "GET", "/api/v1/users/me/abuses", nil).want(200).wantFields("total", 0)

	// Only the reporter and moderators can use a report's messages.
	message := s.do("mod", "POST", at+"/messages", map[string]any{"message": "Thank you"}).want(200).at("abuseMessage.id")
	s.do("alice", "POST", at+"/messages", map[string]any{"message": "Thanks"}).want(200)
	s.do("bob", "GET", at+"/messages", nil).wantProblem(http.StatusForbidden, "")
	s.do("alice", "GET", at+"/messages", nil).want(200).wantFields("total", 2, "data.0.byModerator", true, "data.0.account.name", "mod", "data.1.byModerator", false)
	s.do("alice", "DELETE", fmt.Sprint(at, "/messages/", message), nil).wantProblem(http.StatusForbidden, "")
	s.do("mod", "DELETE", fmt.Sprint(at, "/messages/", message), nil).want(204)

	remote, err := s.moderation.Report(t.Context(), moderation.Report{Reporter: "eve@a.example", Text: "Spam", About: moderation.Subject{Kind: moderation.OfAccount, Ref: "bob", Account: "bob"}})
	assert.NoError(t, err)
	s.do("mod", "POST", fmt.Sprint(abuses, "/", remote.ID, "/messages"), map[string]any{"message": "Hello"}).wantProblem(http.StatusConflict, "reporter_remote")

	s.do("mod", "POST", fmt.Sprint("/api/v1/shoal", strings.TrimPrefix(at, "/api/v1"), "/pass"), nil).want(204)
	s.do("bob", "DELETE", "/api/v1/videos/"+live.UUID, nil).want(204)
	s.do("mod", "GET", abuses+"?id="+fmt.Sprint(id), nil).want(200).wantFields("data.0.video.deleted", true, "data.0.video.name", live.Name, "data.0.countMessages", 1)
	s.do("mod", "DELETE", at, nil).want(204)
	s.do("mod", "DELETE", at, nil).wantProblem(http.StatusNotFound, "")

	// The log has what the moderator did, not what the users did.
	log := s.do("root", "GET", "/api/v1/shoal/moderation/log", nil).want(200)
	log.wantFields("total", 3, "data.0.deed", "deleteAbuse", "data.0.who", "mod", "data.0.about", fmt.Sprint("report ", id), "data.1.deed", "passAbuse", "data.2.text", "accepted: "+live.Name)
	s.do("root", "GET", "/api/v1/shoal/moderation/log?who=root", nil).want(200).wantFields("total", 0)
}

// TestAuditLogScope checks that the log records moderators' actions on other users' content, but
// not users' actions on their own.
func TestAuditLogScope(t *testing.T) {
	t.Parallel()
	s := newFixture(t)
	v := s.createStream("bob")
	video := "/api/v1/videos/" + v.UUID
	for _, as := range []string{"alice", "bob"} {
		list := fmt.Sprint("/api/v1/video-playlists/", s.do(as, "GET", "/api/v1/users/me", nil).want(200).at("specialPlaylists.0.id"))
		s.do(as, "POST", list+"/videos", map[string]any{"videoId": v.ID}).want(200)
	}
	caption := func() io.Reader { return strings.NewReader("0:01.000 --> 0:02.000\nBonjour") }
	s.do("bob", "PUT", video+"/captions/fr", caption()).want(204)
	for range 3 {
		s.do("alice", "POST", video+"/comment-threads", map[string]any{"text": "Rude words"}).want(200)
	}
	s.do("alice", "DELETE", video+"/comments/1", nil).want(204)
	s.do("bob", "DELETE", video+"/comments/2", nil).want(204)
	s.do("root", "GET", "/api/v1/shoal/moderation/log", nil).want(200).wantFields("total", 0)

	s.do("mod", "PUT", video+"/captions/fr", caption()).want(204)
	s.do("mod", "DELETE", video+"/comments/3", nil).want(204)
	s.do("mod", "DELETE", "/api/v1/video-playlists/"+s.playlist(), nil).want(204)
	s.do("root", "GET", "/api/v1/shoal/moderation/log", nil).want(200).wantFields("total", 3, "data.0.deed", "deletePlaylist", "data.0.text", "Boats",
		"data.1.deed", "deleteComment", "data.1.about", "comment 3", "data.1.text", "Rude words", "data.2.deed", "putCaption", "data.2.about", "video "+v.UUID)
}

func TestBlocklists(t *testing.T) {
	t.Parallel()
	s := newFixture(t)
	const server, mine = "/api/v1/server/blocklist/", "/api/v1/users/me/blocklist/"
	s.do("mod", "POST", server+"servers", map[string]any{"host": "https://Bad.example/", "reason": "Spam"}).want(204)
	s.do("mod", "POST", server+"servers", map[string]any{"host": "a b"}).wantInvalid("host")
	s.do("mod", "POST", server+"servers", map[string]any{"host": s.host}).wantProblem(http.StatusConflict, "block_own_instance")
	s.do("mod", "POST", server+"accounts", map[string]any{"accountName": "eve@a.example"}).want(204)
	s.do("mod", "POST", server+"accounts", map[string]any{"accountName": "bob"}).wantProblem(http.StatusConflict, "block_local_user")
	s.do("mod", "GET", server+"servers", nil).want(200).wantFields("total", 1, "data.0.blockedServer.host", "bad.example", "data.0.byAccount.name", "mod", "data.0.shoal.reason", "Spam")
	s.do("mod", "GET", server+"accounts", nil).want(200).wantFields("total", 1, "data.0.blockedAccount.name", "eve", "data.0.blockedAccount.host", "a.example", "data.0.shoal.name", "eve@a.example")
	s.do("mod", "DELETE", server+"accounts/eve@a.example", nil).want(204)
	s.do("mod", "DELETE", server+"servers/bad.example", nil).want(204)
	s.do("mod", "GET", server+"servers", nil).want(200).wantFields("total", 0)

	// Alice's mutes apply only to her.
	video, other := s.createStream("bob"), s.createStream("mod")
	s.begin(video)
	s.begin(other)
	s.do("alice", "POST", mine+"accounts", map[string]any{"accountName": "nobody"}).wantInvalid("accountName")
	s.do("alice", "POST", mine+"accounts", map[string]any{"accountName": "alice"}).wantProblem(http.StatusConflict, "mute_self")
	s.do("alice", "POST", mine+"accounts", map[string]any{"accountName": "bob@" + s.host}).want(204)
	s.do("alice", "POST", mine+"servers", map[string]any{"host": "b.example"}).want(204)
	s.do("alice", "GET", mine+"accounts", nil).want(200).wantFields("total", 1, "data.0.blockedAccount.name", "bob")
	s.do("alice", "GET", mine+"servers", nil).want(200).wantFields("total", 1)
	s.do("alice", "GET", "/api/v1/videos", nil).want(200).wantFields("total", 1, "data.0.uuid", other.UUID)
	s.do("alice", "GET", "/api/v1/shoal/lives", nil).want(200).wantFields("lives.0.uuid", other.UUID, "lives.1", nil)
	s.do("bob", "GET", "/api/v1/videos", nil).want(200).wantFields("total", 2)
	s.do("bob", "GET", mine+"accounts", nil).want(200).wantFields("total", 0)
	s.do("alice", "DELETE", mine+"accounts/bob", nil).want(204)
	s.do("alice", "DELETE", mine+"accounts/bob", nil).wantProblem(http.StatusNotFound, "")
	s.do("alice", "GET", "/api/v1/videos", nil).want(200).wantFields("total", 2)
	s.do("root", "GET", "/api/v1/shoal/moderation/log?search=bad.example", nil).want(200).wantFields("total", 2, "data.1.about", "instance bad.example", "data.1.text", "Spam")
}

// TestPurge removes the content of local and remote spammers.
func TestPurge(t *testing.T) {
	t.Parallel()
	s := newFixture(t)
	first, second := s.createStream("alice"), s.createStream("alice")
	s.begin(second)
	other := s.createStream("bob")
	s.do("mod", "POST", "/api/v1/shoal/purge/alice", map[string]any{"block": true, "reason": "Spam"}).want(200).wantFields("videos", 2)
	for _, v := range []catalog.Video{first, second} {
		s.do("root", "GET", "/api/v1/videos/"+v.UUID, nil).wantProblem(http.StatusNotFound, "")
	}
	s.do("root", "GET", "/api/v1/videos/"+other.UUID, nil).want(200)
	s.do("root", "GET", fmt.Sprint("/api/v1/users/", s.users["alice"].ID), nil).want(200).wantFields("blocked", true, "blockedReason", "Spam")
	s.do("mod", "POST", "/api/v1/shoal/purge/root", map[string]any{}).wantProblem(http.StatusForbidden, "")
	s.do("mod", "POST", "/api/v1/shoal/purge/mod", map[string]any{}).wantProblem(http.StatusForbidden, "")
	s.do("mod", "POST", "/api/v1/shoal/purge/eve@a.example", map[string]any{"block": true}).want(200).wantFields("videos", 2)
	if muted, err := s.moderation.Muted(t.Context(), "a.example", "eve@a.example"); !muted || err != nil {
		t.Error(muted, err)
	}
}

func TestRegistration(t *testing.T) {
	t.Parallel()
	s := newFixture(t)
	const rules, register, request, list = "/api/v1/shoal/moderation/rules", "/api/v1/users/register", "/api/v1/users/registrations/request", "/api/v1/users/registrations"
	carol := map[string]any{"username": "carol", "password": password, "email": "carol@live.example", "registrationReason": "I sing"}
	s.do("", "POST", register, carol).wantProblem(http.StatusForbidden, codeSignupClosed)
	s.do("", "GET", "/api/v1/config", nil).want(200).wantFields("signup.allowed", false)
	s.do("mod", "GET", rules, nil).want(200).wantFields("registration", "closed", "newHosts", false)
	set := func(mode string, limit int) {
		t.Helper()
		s.do("root", "PUT", rules, map[string]any{"registration": mode, "mostUsers": limit, "newHosts": true}).want(204)
	}
	set("approval", 4)
	s.do("", "POST", request, carol).wantProblem(http.StatusForbidden, codeSignupClosed) // the user limit is reached
	set("approval", 6)
	s.do("", "GET", "/api/v1/config", nil).want(200).wantFields("signup.allowed", true, "signup.requiresApproval", true)
	s.do("", "POST", register, carol).wantProblem(http.StatusForbidden, codeSignupClosed)
	s.do("", "POST", request, map[string]any{"username": "alice", "password": password}).wantProblem(http.StatusConflict, "name_taken")
	s.do("", "POST", request, map[string]any{"username": "No Name", "password": password}).wantProblem(http.StatusBadRequest, "invalid")
	id := s.do("", "POST", request, carol).want(200).at("id")
	s.do("", "POST", request, carol).wantProblem(http.StatusConflict, "name_taken")
	s.do("mod", "GET", list+"?state=1", nil).want(200).wantFields("total", 1, "data.0.username", "carol", "data.0.registrationReason", "I sing", "data.0.state.label", "Pending")
	s.do("mod", "POST", fmt.Sprint(list, "/", id, "/accept"), map[string]any{"moderationResponse": "Welcome"}).want(204)
	s.do("mod", "POST", fmt.Sprint(list, "/", id, "/accept"), map[string]any{}).wantProblem(http.StatusNotFound, "")
	s.do("", "POST", "/api/v1/shoal/session", map[string]any{"username": "carol", "password": password}).want(200).wantFields("username", "carol", "mustChange", false)
	other := s.pendingRegistration()
	s.do("mod", "POST", fmt.Sprint(list, "/", other.ID, "/reject"), nil).want(204)
	s.do("mod", "DELETE", fmt.Sprint(list, "/", other.ID), nil).want(204)
	s.do("mod", "GET", list, nil).want(200).wantFields("total", 1, "data.0.moderationResponse", "Welcome")

	set("open", 6)
	s.do("", "POST", request, carol).wantProblem(http.StatusForbidden, codeSignupClosed)
	s.do("", "POST", register, map[string]any{"username": "erin", "password": "short"}).wantInvalid("password")
	s.do("", "POST", register, map[string]any{"username": "erin", "password": password}).want(204)
	s.do("", "POST", register, map[string]any{"username": "frank", "password": password}).wantProblem(http.StatusForbidden, codeSignupClosed)
}

// TestDeletedUsernames checks that only an admin can reuse a deleted user's name.
func TestDeletedUsernames(t *testing.T) {
	t.Parallel()
	s := newFixture(t)
	s.do("root", "PUT", "/api/v1/shoal/moderation/rules", map[string]any{"registration": "open", "mostUsers": 9, "newHosts": true}).want(204)
	s.do("root", "DELETE", fmt.Sprintf("/api/v1/users/%d", s.users["alice"].ID), nil).want(204)
	alice := map[string]any{"username": "alice", "password": password, "role": 2}
	s.do("", "POST", "/api/v1/users/register", alice).wantProblem(http.StatusConflict, "name_used")
	channel := map[string]any{"name": "alice", "displayName": "Alice"}
	s.do("bob", "POST", "/api/v1/video-channels", channel).wantProblem(http.StatusConflict, "name_used")
	s.do("root", "POST", "/api/v1/users", alice).want(200)
	s.do("bob", "POST", "/api/v1/video-channels", channel).wantProblem(http.StatusConflict, "name_taken")
}

// TestNewHosts covers the approval of new instances.
func TestNewHosts(t *testing.T) {
	t.Parallel()
	s := newFixture(t)
	_, err := s.flows.FollowHost(t.Context(), "known.example")
	assert.NoError(t, err)
	const at = "/api/v1/shoal/moderation/"
	s.do("root", "PUT", at+"rules", map[string]any{"registration": "closed", "mostUsers": 9, "newHosts": true}).want(204)
	for host, want := range map[string]bool{"known.example": true, "new.example": false} {
		if got, err := s.moderation.Admits(t.Context(), host); got != want || err != nil {
			t.Errorf("%s: %v, %v", host, got, err)
		}
	}
	s.do("mod", "GET", at+"hosts", nil).want(200).wantFields("total", 1, "data.0.host", "new.example")
	s.do("mod", "POST", at+"hosts/New.example/accept", nil).want(204)
	s.do("mod", "POST", at+"hosts/new.example/reject", nil).want(204)
	if want := []string{"admit new.example 3", "admit new.example 2"}; !slices.Equal(s.moderation.calls, want) {
		t.Errorf("%q; want %q", s.moderation.calls, want)
	}

	// Turning approval off and on again does not undo a rejection.
	s.do("mod", "POST", at+"hosts/known.example/reject", nil).want(204)
	for _, on := range []bool{false, true} {
		s.do("root", "PUT", at+"rules", map[string]any{"registration": "closed", "mostUsers": 9, "newHosts": on}).want(204)
		if got, err := s.moderation.Admits(t.Context(), "known.example"); got || err != nil {
			t.Errorf("newHosts=%v: rejected host admitted = %v, %v", on, got, err)
		}
	}
}

func TestRegistrationRateLimit(t *testing.T) {
	var d addressLimiter
	now := time.Unix(1.8e9, 0)
	enter := func(from string, want bool) {
		t.Helper()
		if got := d.allow(netip.MustParseAddr(from), now); got != want {
			t.Errorf("%s: %v", from, got)
		}
	}
	for i := range signupsPerAddress {
		enter(fmt.Sprintf("2001:db8::%x", i), true)
	}
	enter("2001:db8::ffff", false)
	enter("2001:db8:1::1", true)
	enter("192.0.2.1", true)
	now = now.Add(signupWindow + time.Second)
	enter("2001:db8::ffff", true)
}

// TestReportsDoNotRevealVideos checks that reporting a video by numeric ID reveals neither an
// unlisted video nor its later changes.
func TestReportsDoNotRevealVideos(t *testing.T) {
	t.Parallel()
	s := newFixture(t)
	s.freezeClock()
	unlisted := s.createStream("bob", func(n *catalog.NewLive) { n.Privacy, n.Name = catalog.Unlisted, "A secret" })
	body := func(v *catalog.Video) map[string]any {
		return map[string]any{"reason": "What is this?", "video": map[string]any{"id": v.ID}}
	}
	s.do("alice", "POST", abuses, body(&unlisted)).want(200)
	mine := s.do("alice", "GET", "/api/v1/users/me/abuses", nil).want(200)
	mine.wantFields("total", 1, "data.0.reason", "What is this?", "data.0.video.uuid", "", "data.0.video.name", "", "data.0.flaggedAccount", nil, "data.0.shoal.title", "")
	s.do("mod", "GET", abuses, nil).want(200).wantFields("data.0.video.uuid", unlisted.UUID, "data.0.video.name", "A secret")
	for range commentBurst - 1 {
		s.do("alice", "POST", abuses, body(&unlisted)).want(200)
	}
	s.do("alice", "POST", abuses, body(&unlisted)).wantProblem(http.StatusTooManyRequests, "")
}

// TestRegistrationRateLimitPerSite checks that one site cannot use up the limit with many
// addresses.
func TestRegistrationRateLimitPerSite(t *testing.T) {
	t.Parallel()
	var d addressLimiter
	now := time.Unix(1e9, 0)
	enter := func(from string, times int) (n int) {
		for i := range times {
			at := from
			if strings.Contains(from, "%") {
				at = fmt.Sprintf(from, i)
			}
			if d.allow(netip.MustParseAddr(at), now) {
				n++
			}
		}
		return n
	}
	for from, want := range map[string]int{"192.0.2.7": signupsPerAddress, "2001:db8:1:1::%x": signupsPerAddress, "2001:db8:2:%x::1": signupsPerSite, "2001:db8:3::1": signupsPerAddress} {
		if n := enter(from, 2*maxSignupAddresses); n != want {
			t.Errorf("%s: %d allowed; want %d", from, n, want)
		}
	}
	now = now.Add(signupWindow + 1)
	if enter("192.0.2.7", 1) != 1 {
		t.Error("the limit never resets")
	}
}

// commentLookup looks up a fixture's comments.
type commentLookup struct{ fixture *fixture }

func (c *commentLookup) Comment(ctx context.Context, id int64, _ string) (moderation.Comment, error) {
	r, err := c.fixture.api.Remarks.Comment(ctx, id)
	return moderation.Comment{ID: r.ID, Text: r.Text, Account: r.Author.Name, Video: r.Video}, err
}
func (c *commentLookup) RemoveComments(context.Context, string) (int, error) { return 0, nil }

// TestReportsDoNotRevealComments checks that reporting a comment by ID does not reveal text that
// the reporter may not read.
func TestReportsDoNotRevealComments(t *testing.T) {
	t.Parallel()
	lookup := &commentLookup{}
	s := newFixture(t, func(o *Options) { o.Moderator.Flags.Comments = lookup })
	lookup.fixture = s
	report := func(as string, comment any) response {
		return s.do(as, "POST", abuses, map[string]any{"reason": "What is this?", "comment": map[string]any{"id": comment}})
	}
	postComment := func(v *catalog.Video) any {
		return s.do("bob", "POST", "/api/v1/videos/"+v.UUID+"/comment-threads", map[string]any{"text": "A secret"}).want(200).at("comment.id")
	}
	private := s.createStream("bob", func(n *catalog.NewLive) { n.Privacy = catalog.Private })
	report("alice", postComment(&private)).wantProblem(http.StatusNotFound, "")
	moderated := s.createStream("root", func(n *catalog.NewLive) { n.Comments = commentsApproval })
	held := postComment(&moderated)
	report("alice", held).wantProblem(http.StatusNotFound, "")
	report("root", held).want(200)
	open := s.createStream("bob")
	seen := postComment(&open)
	report("alice", seen).want(200)
	s.do("alice", "GET", "/api/v1/users/me/abuses", nil).want(200).wantFields("total", 1, "data.0.comment.text", "A secret")

	// It has been hidden since.
	s.do("bob", "PUT", "/api/v1/videos/"+open.UUID, map[string]any{"commentsPolicy": commentsOff}).want(204)
	report("alice", seen).wantProblem(http.StatusNotFound, "")
	s.do("bob", "PUT", "/api/v1/videos/"+open.UUID, map[string]any{"privacy": catalog.Private}).want(204)
	s.do("alice", "GET", "/api/v1/users/me/abuses", nil).want(200).wantFields("total", 1, "data.0.comment.text", "", "data.0.comment.video.uuid", "", "data.0.flaggedAccount", nil, "data.0.shoal.title", "")
	for search, total := range map[string]int{"secret": 0, "bob": 0, "what+is": 1} {
		s.do("alice", "GET", "/api/v1/users/me/abuses?search="+search, nil).want(200).wantFields("total", total)
	}
	s.do("mod", "GET", abuses+"?search=secret", nil).want(200).wantFields("total", 2, "data.0.comment.text", "A secret")
}

func TestLogEntryText(t *testing.T) {
	for _, tc := range []struct{ action, stored, want string }{
		{"updateRedundancy", "its videos are carried here", "mirroring enabled"},
		{"updateRedundancy", "its videos are carried here no more", "mirroring disabled"},
		{"setMirrorRules", "copies are taken from nobody", "accept mirrors from: nobody"},
		{"setModerationRules", "new instances wait: true", "new instances require approval: true"},
		{"blockUser", "copies are taken from TV", "copies are taken from TV"},
	} {
		if got := logEntryText(&moderation.AuditEntry{Deed: tc.action, Text: tc.stored}); got != tc.want {
			t.Errorf("%s: got %q, want %q", tc.action, got, tc.want)
		}
	}
}
