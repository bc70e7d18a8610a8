package comments

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"go.uber.org/goleak"

	"shoal/cluster/fsm/fsmtest"
	"shoal/cluster/state"
	"shoal/internal/catalog"
	"shoal/internal/catalog/catalogtest"
	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/testenv"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// fixture is an instance with two users: alice, who has a public video, and bob.
type fixture struct {
	*Store
	catalog *catalog.Catalog
	state   *fsmtest.State
	users   map[string]catalog.User
	video   string
}

func start(t testing.TB) *fixture {
	t.Helper()
	db := fsmtest.New(t, func(reg *state.Registry) {
		catalog.Register(reg)
		Register(reg)
		reg.Add(fill{}, catalogtest.SQLCommand{})
	})
	s := &fixture{New(db, db), catalog.New(db, db), db, map[string]catalog.User{}, ""}
	for _, name := range []string{"alice", "bob"} {
		u, err := s.catalog.CreateUser(t.Context(), catalog.NewUser{Name: name, Role: catalog.RegularUser, PasswordHash: "x", Quota: catalog.Unlimited, DailyQuota: catalog.Unlimited})
		assert.NoError(t, err)
		s.users[name] = u
	}
	s.video = s.live(t, "alice", catalog.Public).UUID
	return s
}

func (s *fixture) live(t testing.TB, owner string, p catalog.Privacy) catalog.Video {
	t.Helper()
	ch, err := s.catalog.Channel(t.Context(), owner+"_channel")
	assert.NoError(t, err)
	v, err := s.catalog.CreateLive(t.Context(), catalog.NewLive{ChannelID: ch.ID, Name: "Concert", Privacy: p})
	assert.NoError(t, err)
	return v
}

// addComment posts a local user's comment.
func (s *fixture) addComment(t testing.TB, author, text string, to int64) Comment {
	t.Helper()
	c, err := s.Put(t.Context(), NewComment{Video: s.video, ReplyTo: to, Author: Author{Name: author}, Text: text})
	assert.NoError(t, err)
	return c
}

var bea = Author{Name: "bea@far.example", URL: "https://far.example/accounts/bea", Display: "Bea"}

// shown lists a thread as a viewer sees it.
func (s *fixture) shown(t testing.TB, thread int64, by Viewer) string {
	t.Helper()
	all, err := s.Thread(t.Context(), s.video, thread, by)
	if err != nil {
		return err.Error()
	}
	var lines []string
	for _, c := range all {
		lines = append(lines, fmt.Sprintf("%d<%d %s: %s", c.ID, c.ReplyTo, c.Author.Name, c.Text))
	}
	return strings.Join(lines, "; ")
}

func (s *fixture) tally(t testing.TB) string {
	t.Helper()
	all, err := s.Tallies(t.Context(), s.video)
	assert.NoError(t, err)
	return fmt.Sprint(all[s.video])
}

// changes lists the changelog entries for comments.
func (s *fixture) changes(t testing.TB) string {
	t.Helper()
	all, err := s.catalog.News(t.Context(), 0, 100)
	assert.NoError(t, err)
	var lines []string
	for _, n := range all {
		if video, id, ok := ParseChangeKey(n.Video); ok && video == s.video {
			lines = append(lines, fmt.Sprintf("%d %v by %s", id, n.Gone, n.Account))
		}
	}
	return strings.Join(lines, "; ")
}

func checkEqual(t testing.TB, what, got, want string) {
	t.Helper()
	if got != want {
		t.Errorf("%s:\n got %s\nwant %s", what, got, want)
	}
}

func TestThreads(t *testing.T) {
	s := start(t)
	first := s.addComment(t, "bob", "Bravo", 0)
	answer := s.addComment(t, "alice", "Thank you", first.ID)
	s.addComment(t, "bob", "Welcome", answer.ID)
	held, err := s.Put(t.Context(), NewComment{Video: s.video, ReplyTo: first.ID, Author: bea, Text: "Me too", Held: true, URL: "https://far.example/1", Activity: []byte("{}")})
	assert.NoError(t, err)
	s.addComment(t, "alice", "Another thread", 0)

	const seen = "1<0 bob: Bravo; 2<1 alice: Thank you; 3<2 bob: Welcome"
	checkEqual(t, "a visitor", s.shown(t, 1, Viewer{}), seen)
	checkEqual(t, "a moderator", s.shown(t, 1, Viewer{Moderates: true}), seen+"; 4<1 bea@far.example: Me too")
	checkEqual(t, "counted", s.tally(t), "{4 0 0}")
	checkEqual(t, "notifications", s.changes(t), "1 false by alice; 2 false by alice; 3 false by alice; 5 false by alice")
	all, total, err := s.Threads(t.Context(), s.video, Viewer{}, MostReplies, 0, 10)
	if err != nil || total != 2 || len(all) != 2 || all[0].ID != 1 || all[0].Replies != 2 || all[0].OwnerReplies != 1 {
		t.Errorf("%v %d: %+v", err, total, all)
	}

	if _, err := s.Approve(t.Context(), held.ID, ""); err != nil {
		t.Error(err)
	}
	checkEqual(t, "approved", s.shown(t, 1, Viewer{}), seen+"; 4<1 bea@far.example: Me too")
	if body, err := s.Letter(t.Context(), held.ID); err != nil || string(body) != "{}" {
		t.Errorf("%v: %s", err, body)
	}
	for _, id := range []int64{first.ID, held.ID} {
		if c, err := s.Delete(t.Context(), id); err != nil || c.State != Deleted || c.Text != "" || c.Author != (Author{}) {
			t.Errorf("%v: %+v", err, c)
		}
	}
	checkEqual(t, "deleted", s.shown(t, 1, Viewer{}), "1<0 : ; 2<1 alice: Thank you; 3<2 bob: Welcome; 4<1 : ")
	checkEqual(t, "counted", s.tally(t), "{3 0 0}")
	checkEqual(t, "notifications", s.changes(t), "2 false by alice; 3 false by alice; 5 false by alice; 1 true by alice; 4 true by alice")
	again, err := s.Put(t.Context(), NewComment{Video: s.video, Author: bea, Text: "Again", URL: "https://far.example/1"})
	if err != nil || again.State != Deleted {
		t.Errorf("a deleted comment was restored: %v %+v", err, again)
	}
	if all, total, err := s.List(t.Context(), Filter{Owner: "alice", Search: "thank"}); err != nil || total != 1 || all[0].VideoName != "Concert" {
		t.Errorf("%v %d: %+v", err, total, all)
	}
}

// TestEditNeedsNewApproval checks that approval covers one text. Remote instances keep the old text
// until the edit is approved.
func TestEditNeedsNewApproval(t *testing.T) {
	s := start(t)
	put := func(text, letter, shown, wantChanges string) {
		t.Helper()
		_, err := s.Put(t.Context(), NewComment{Video: s.video, Author: bea, Text: text, Held: true, URL: "https://far.example/1", Activity: []byte(letter)})
		assert.NoError(t, err)
		checkEqual(t, text, s.shown(t, 1, Viewer{})+" "+s.tally(t)+" "+s.changes(t), shown+" "+wantChanges)
	}
	approve := func() {
		t.Helper()
		_, err := s.Approve(t.Context(), 1, "")
		assert.NoError(t, err)
	}
	put("Nice!", "1", ErrNotFound.Text, "{0 0 0} ")
	approve()
	put("Nice!", "2", "1<0 bea@far.example: Nice!", "{1 0 0} 1 false by alice")
	put("Buy pills", "3", ErrNotFound.Text, "{0 0 0} 1 false by alice")
	put("Buy pills", "4", ErrNotFound.Text, "{0 0 0} 1 false by alice")
	approve()
	put("Buy pills", "5", "1<0 bea@far.example: Buy pills", "{1 0 0} 1 false by alice")
	put("Buy more", "6", ErrNotFound.Text, "{0 0 0} 1 false by alice")
	_, err := s.Delete(t.Context(), 1)
	assert.NoError(t, err)
	checkEqual(t, "deleted", s.tally(t)+" "+s.changes(t), "{0 0 0} 1 true by alice")
}

// TestCascadingDelete checks that comments are deleted with their author and with their video.
func TestCascadingDelete(t *testing.T) {
	s := start(t)
	s.addComment(t, "bob", "Bravo", 0)
	s.addComment(t, "alice", "Thank you", 1)
	for _, author := range []Author{{Name: "bob"}, {Name: "alice"}, bea} {
		if _, err := s.Rate(t.Context(), s.video, author, Like); err != nil {
			t.Error(err)
		}
	}
	checkEqual(t, "before", s.tally(t), "{2 3 0}")
	if err := s.DeleteByAuthor(t.Context(), bea); err != nil {
		t.Error(err)
	}
	_, err := s.catalog.DeleteUser(t.Context(), s.users["bob"].ID)
	assert.NoError(t, err)
	checkEqual(t, "without bob", s.shown(t, 1, Viewer{}), "1<0 : ; 2<1 alice: Thank you")
	checkEqual(t, "counted", s.tally(t), "{1 1 0}")
	last, _ := s.catalog.LastNews(t.Context())
	_, err = s.catalog.DeleteVideo(t.Context(), s.video)
	assert.NoError(t, err)
	checkEqual(t, "without the video", s.shown(t, 1, Viewer{Moderates: true})+s.tally(t), ErrNotFound.Text+"{0 0 0}")
	if now, _ := s.catalog.LastNews(t.Context()); now <= last {
		t.Errorf("the changelog sequence fell from %d to %d", last, now)
	}
	if _, err := s.Put(t.Context(), NewComment{Video: s.video, Author: Author{Name: "alice"}, Text: "Late"}); !errors.Is(err, ErrVideoNotFound) {
		t.Error(err)
	}
}

func TestRatings(t *testing.T) {
	s := start(t)
	for _, tc := range []struct {
		value RatingValue
		want  string
	}{{Like, "{{0 0} {1 1}} {0 1 0}"}, {Like, "{{1 1} {1 1}} {0 1 0}"}, {Dislike, "{{1 1} {2 -1}} {0 0 1}"}, {NoRating, "{{2 -1} {0 0}} {0 0 0}"}, {Like, "{{0 0} {3 1}} {0 1 0}"}} {
		got, err := s.Rate(t.Context(), s.video, Author{Name: "bob"}, tc.value)
		if err != nil {
			t.Error(err)
		}
		checkEqual(t, fmt.Sprint(tc.value), fmt.Sprint(got)+" "+s.tally(t), tc.want)
	}
}

// TestPrivate checks that comments on a non-public video are not federated.
func TestPrivate(t *testing.T) {
	s := start(t)
	s.video = s.live(t, "alice", catalog.Unlisted).UUID
	s.addComment(t, "bob", "Hush", 0)
	checkEqual(t, "notifications", s.changes(t), "")
}

// fill is a test-only command that inserts many comments at once.
type fill struct {
	Video, Who string
	N          int
	Host       string
	State      State
}

func (fill) Kind() string { return "remarkstest.comments.fill/1" }

func (f fill) Apply(tx *state.Tx) (any, error) {
	return tx.Exec(`WITH RECURSIVE n (i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < ?3)
		INSERT INTO remark (id, video, thread, reply_to, state, who, host, name, display, approval, created, updated, text)
		SELECT first + i, ?1, first + i, 0, ?5, ?2, ?4, ?2, '', '', 0, ?6, 'Spam' FROM n, (SELECT max(1000000, coalesce(max(id), 0)) AS first FROM remark)`,
		f.Video, f.Who, f.N, f.Host, f.State, tx.Now().UnixMilli())
}

func TestBounds(t *testing.T) {
	s := start(t)
	_, err := s.state.Propose(t.Context(), fill{Video: s.video, Who: "bob", N: maxPerAuthor})
	assert.NoError(t, err)
	if _, err := s.Put(t.Context(), NewComment{Video: s.video, Author: Author{Name: "bob"}, Text: "More"}); !errors.Is(err, ErrFull) {
		t.Error(err)
	}
	s.addComment(t, "alice", "Others have room", 0)
	_, err = s.state.Propose(t.Context(), fill{Video: s.video, Who: "carol", N: remoteCutoffPerVideo - maxPerAuthor})
	assert.NoError(t, err)
	if _, err := s.Put(t.Context(), NewComment{Video: s.video, Author: bea, Text: "More", URL: "https://far.example/1"}); !errors.Is(err, ErrFull) {
		t.Errorf("remote comment: %v", err)
	}
	s.addComment(t, "alice", "Those who are here have room yet", 0)
	for _, n := range []NewComment{
		{Author: Author{Name: "bob"}},
		{Text: "x"},
		{Author: Author{Name: "bob"}, Text: strings.Repeat("é", MaxTextLength+1)},
		{Author: bea, Text: "without an id"},
		{Author: Author{Name: "bob"}, Text: "x", URL: "https://far.example/2"},
		{Author: Author{Name: "bea", URL: bea.URL}, Text: "x", URL: "https://far.example/2"},
	} {
		n.Video = s.video
		if _, err := s.Put(t.Context(), n); !errors.Is(err, ErrInvalid) {
			t.Errorf("%+v: %v", n, err)
		}
	}
}

func TestDeletedCommentsFreeQuota(t *testing.T) {
	s := start(t)
	eve := Author{Name: "eve@far.example", URL: "https://far.example/accounts/eve"}
	for _, f := range []fill{
		{Who: "bob", N: maxPerVideo - maxPerHostAndVideo, State: Deleted},
		{Who: eve.URL, Host: "far.example", N: maxPerHostAndVideo},
	} {
		f.Video = s.video
		_, err := s.state.Propose(t.Context(), f)
		assert.NoError(t, err)
	}
	fromBea := NewComment{Video: s.video, Author: bea, Text: "More", URL: "https://far.example/1"}
	if _, err := s.Put(t.Context(), fromBea); !errors.Is(err, ErrFull) {
		t.Error(err)
	}
	assert.NoError(t, s.DeleteByAuthor(t.Context(), eve))
	if _, err := s.Put(t.Context(), fromBea); err != nil {
		t.Errorf("remote comment: %v", err)
	}
}

// TestTombstonesExpire checks that old deleted comments are removed unless they have replies.
func TestTombstonesExpire(t *testing.T) {
	s := start(t)
	for i, to := range []int64{0, 1, 2, 3, 4, 5, 0, 7} { // two threads, in which each comment replies to the previous one
		s.addComment(t, "alice", fmt.Sprint("No. ", i+1), to)
	}
	for _, id := range []int64{1, 3, 4, 5, 7, 8} {
		_, err := s.Delete(t.Context(), id)
		assert.NoError(t, err)
	}
	s.state.Advance(time.Hour)
	for _, c := range []state.Command{
		fill{Video: "another", N: maxTombstones, State: Deleted}, catalogtest.SQLCommand{SQL: fmt.Sprintf(`UPDATE counter SET last = %d WHERE series = 'remark'`, commentsPerSweep-2)},
	} {
		_, err := s.state.Propose(t.Context(), c)
		assert.NoError(t, err)
	}
	s.addComment(t, "alice", "Before", 0)
	checkEqual(t, "before", s.shown(t, 1, Viewer{}), "1<0 : ; 2<1 alice: No. 2; 3<2 : ; 4<3 : ; 5<4 : ; 6<5 alice: No. 6")
	s.addComment(t, "alice", "After", 0)
	checkEqual(t, "after", s.shown(t, 1, Viewer{}), "1<0 : ; 2<1 alice: No. 2; 3<2 : ; 6<3 alice: No. 6")
	checkEqual(t, "the other thread", s.shown(t, 7, Viewer{}), ErrNotFound.Text)
	checkEqual(t, "notifications", s.changes(t), "2 false by alice; 6 false by alice; 1 true by alice; 3 true by alice; 999 false by alice; 1000 false by alice")
}

// TestRemoteCommentLimit checks the total limit on remote comments.
func TestRemoteCommentLimit(t *testing.T) {
	original := maxRemoteComments
	t.Cleanup(func() { maxRemoteComments = original })
	maxRemoteComments /= testenv.Scale(100, 1)
	s := start(t)
	put := func(n string) error {
		_, err := s.Put(t.Context(), NewComment{Video: s.video, Author: bea, Text: "More", URL: "https://far.example/" + n})
		return err
	}
	_, err := s.state.Propose(t.Context(), fill{Video: "another", N: maxRemoteComments - 1, Host: "many.example", State: Held})
	assert.NoError(t, err)
	if err := put("1"); err != nil {
		t.Error(err)
	}
	if err := put("2"); !errors.Is(err, ErrFull) {
		t.Error(err)
	}
	s.addComment(t, "alice", "Those who are here have room", 0)
}

func TestSanitize(t *testing.T) {
	for text, want := range map[string]string{
		"  a\r\nb\x00\u202e \n\n\n\n\nc\n": "a\nb \n\nc", "\xff": "\uFFFD", " \n": "", strings.Repeat("é", 2*MaxTextLength): strings.Repeat("é", MaxTextLength),
	} {
		checkEqual(t, text[:1], Sanitize(text), want)
	}
}

// TestBeforeMigration checks that there are no comments until the tables exist.
func TestBeforeMigration(t *testing.T) {
	register := func(reg *state.Registry) { catalog.Register(reg); Register(reg) }
	reg := state.NewRegistry()
	catalog.Register(reg)
	v := reg.Versions()
	db := fsmtest.NewAt(t, register, v)
	r := New(db, db)
	if _, total, err := r.Threads(t.Context(), "x", Viewer{}, Newest, 0, 10); err != nil || total != 0 {
		t.Error(total, err)
	}
	if _, err := r.Put(t.Context(), NewComment{Video: "x", Author: Author{Name: "bob"}, Text: "Early", At: time.Now()}); !errors.Is(err, state.ErrNotYet) {
		t.Error(err)
	}
}
