package follows

import (
	"errors"
	"flag"
	"fmt"
	"reflect"
	"strings"
	"testing"
	"time"

	"go.uber.org/goleak"

	"shoal/cluster/fsm/fsmtest"
	"shoal/cluster/state"
	"shoal/federation/activitypub"
	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/testenv"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

var update = flag.Bool("update", false, "record missing corpus files")

// TestCorpus replays commands recorded by earlier versions. Never change a released script; add a
// new one.
func TestCorpus(t *testing.T) {
	fsmtest.Corpus(t, "testdata", *update, Register, fsmtest.Script{Name: "follows-1", Run: script})
}

// instance returns an instance actor.
func instance(host string) Actor {
	u := "https://" + host + "/accounts/peertube"
	return Actor{URL: u, Type: activitypub.TypeApplication, Name: "peertube", Host: host, Inbox: u + "/inbox", SharedInbox: "https://" + host + "/inbox"}
}

// person returns an account on a host with a shared inbox.
func person(host, name string) Actor {
	u := "https://" + host + "/users/" + name
	return Actor{URL: u, Type: activitypub.TypePerson, Name: name, Host: host, Inbox: u + "/inbox"}
}

const localActor = activitypub.InstanceName

func open(t *testing.T) (*Follows, *fsmtest.State) {
	s := fsmtest.New(t, Register)
	return New(s, s), s
}

type fixture struct {
	*testing.T
	f *Follows
}

func (s fixture) followed(a Actor, local, activity string, want error, requested, wantState State) Follow {
	s.Helper()
	f, err := s.f.Followed(s.Context(), a, local, activity, requested)
	if !errors.Is(err, want) || want == nil && err != nil {
		s.Fatalf("%s: %v; want %v", activity, err, want)
	}
	if err == nil && (f.Remote != a || f.Local != local || f.Activity != activity || f.State != wantState || f.ID == 0) {
		s.Fatalf("%s: %+v; want the state %d", activity, f, wantState)
	}
	return f
}

// followers returns the handles of the matching followers.
func (s fixture) followers(by Filter) string {
	s.Helper()
	all, total, err := s.f.Followers(s.Context(), by)
	return s.handles(all, total, err)
}

func (s fixture) following(by Filter) string {
	s.Helper()
	all, total, err := s.f.Following(s.Context(), by)
	return s.handles(all, total, err)
}

func (s fixture) handles(all []Follow, total int, err error) string {
	s.Helper()
	assert.NoError(s, err)
	names := []string{fmt.Sprint(total)}
	for _, f := range all {
		names = append(names, f.Remote.Handle())
	}
	return strings.Join(names, " ")
}

// script exercises every command.
func script(t *testing.T, state *fsmtest.State) {
	s, ctx := fixture{t, New(state, state)}, t.Context()
	assert.NoError(s, s.f.RecordDomain(ctx, "live.example"))
	a, b, m := instance("a.example"), instance("b.example:8443"), person("m.example", "eve")

	// Incoming follows.
	first := s.followed(a, localActor, "https://a.example/f/1", nil, Pending, Pending)
	state.Advance(time.Minute)
	if again := s.followed(a, localActor, "https://a.example/f/1", nil, Pending, Pending); again != first {
		t.Errorf("a repeated follow changed the record: %+v, %+v", first, again)
	}
	if f, err := s.f.Judge(ctx, first.ID, Accepted); err != nil || f.State != Accepted {
		t.Errorf("%+v, %v", f, err)
	}
	if again := s.followed(a, localActor, "https://a.example/f/2", nil, Pending, Accepted); again.ID != first.ID {
		t.Errorf("a newer follow of the same pair changed the ID: %+v, %+v", first, again)
	}
	assert.NoError(s, s.f.Unfollowed(ctx, a.URL, localActor, "https://a.example/f/1")) // late: already superseded
	if got := s.followers(Filter{}); got != "1 peertube@a.example" {
		t.Errorf("after a late Undo: %s", got)
	}
	s.followed(m, "venue", "https://m.example/f/1", nil, Accepted, Accepted)
	assert.NoError(s, s.f.Unfollowed(ctx, m.URL, "venue", "https://m.example/f/1/other-id")) // some servers use a new ID
	assert.NoError(s, s.f.Unfollowed(ctx, m.URL, "venue", "https://m.example/f/2"))          // arrives before its Follow
	assert.NoError(s, s.f.Unfollowed(ctx, m.URL, "venue", ""))
	s.followed(m, "venue", "https://m.example/f/2", ErrUndone, Accepted, Accepted)
	s.followed(m, "venue", "https://m.example/f/2", nil, Accepted, Accepted) // deliberately repeated with the same ID
	assert.NoError(s, s.f.Unfollowed(ctx, m.URL, "venue", "https://m.example/f/2"))
	rejected := s.followed(b, localActor, "https://b.example:8443/f/1", nil, Accepted, Accepted)
	if _, err := s.f.Judge(ctx, rejected.ID, Rejected); err != nil {
		t.Error(err)
	}
	s.followed(b, localActor, "https://b.example:8443/f/2", nil, Accepted, Rejected)
	if _, err := s.f.Judge(ctx, 99, Accepted); !errors.Is(err, ErrNotFound) {
		t.Errorf("decision on an unknown follower: %v", err)
	}

	// Outgoing follows.
	out, err := s.f.Follow(ctx, b, localActor)
	if err != nil || out.State != Pending || out.Activity == "" || out.Remote != b || out.Local != localActor {
		t.Errorf("%+v, %v", out, err)
	}
	if again, err := s.f.Follow(ctx, b, localActor); err != nil || again != out {
		t.Errorf("again: %+v, %v; want %+v", again, err, out)
	}
	assert.NoError(s, s.f.Answered(ctx, b.URL, localActor, Accepted))
	assert.NoError(s, s.f.Answered(ctx, b.URL, localActor, Rejected))
	if again, err := s.f.Follow(ctx, b, localActor); err != nil || again.ID != out.ID || again.Activity == out.Activity || again.State != Pending {
		t.Errorf("after a Reject: %+v, %v", again, err)
	}
	if err := s.f.Answered(ctx, m.URL, localActor, Accepted); !errors.Is(err, ErrNotFound) {
		t.Errorf("unsolicited response: %v", err)
	}
	if err := s.f.RecordDomain(ctx, "other.example"); !errors.Is(err, ErrDomain) || !strings.Contains(err.Error(), "live.example") {
		t.Errorf("domain change while federated: %v", err)
	}
	quiet, err := s.f.FollowQuietly(ctx, m, localActor)
	if err != nil || !quiet.Quiet || quiet.State != Pending {
		t.Errorf("%+v, %v", quiet, err)
	}
	if again, err := s.f.FollowQuietly(ctx, b, localActor); err != nil || again.Quiet {
		t.Errorf("an admin's follow became quiet: %+v, %v", again, err)
	}
	if again, err := s.f.Follow(ctx, m, localActor); err != nil || again.Quiet || again.ID != quiet.ID {
		t.Errorf("after an admin also followed: %+v, %v", again, err)
	}
	if was, err := s.f.Unfollow(ctx, out.ID); err != nil || was.Remote != b {
		t.Errorf("%+v, %v", was, err)
	}
	if _, err := s.f.Unfollow(ctx, first.ID); !errors.Is(err, ErrNotFound) {
		t.Errorf("Unfollow of an incoming follow: %v", err)
	}
	assert.NoError(s, s.f.Forget(ctx, a.URL))
	assert.NoError(s, s.f.Forget(ctx, m.URL))
	assert.NoError(s, s.f.Forget(ctx, b.URL))
	assert.NoError(s, s.f.Forget(ctx, b.URL))
	assert.NoError(s, s.f.RecordDomain(ctx, "other.example"))
	assert.NoError(s, s.f.UnconfirmDomain(ctx))
	if host, unconfirmed, err := s.f.Domain(ctx); host != "other.example" || !unconfirmed || err != nil {
		t.Errorf("in a copy: %q, %v, %v", host, unconfirmed, err)
	}
	assert.NoError(s, s.f.RecordDomain(ctx, "other.example"))
	if _, unconfirmed, err := s.f.Domain(ctx); unconfirmed || err != nil {
		t.Errorf("after the domain was configured: %v", err)
	}
	check, err := state.Machine().CheckCommand(ctx)
	assert.NoError(s, err)
	_, err = state.Propose(ctx, check)
	assert.NoError(s, err)
}

func TestFollows(t *testing.T) { script(t, fsmtest.New(t, Register)) }

func TestNoRedundantWrites(t *testing.T) {
	f, state := open(t)
	s, ctx := fixture{t, f}, t.Context()
	a := instance("a.example")
	assert.NoError(s, f.RecordDomain(ctx, "live.example"))
	s.followed(a, localActor, "https://a.example/f/1", nil, Accepted, Accepted)
	_, err := f.Follow(ctx, a, localActor)
	assert.NoError(s, err)
	assert.NoError(s, f.Answered(ctx, a.URL, localActor, Accepted))
	index := state.Index()
	s.followed(a, localActor, "https://a.example/f/1", nil, Accepted, Accepted)
	s.followed(a, localActor, "https://a.example/f/1", nil, Pending, Accepted)
	assert.NoError(s, f.Answered(ctx, a.URL, localActor, Accepted))
	assert.NoError(s, f.RecordDomain(ctx, "live.example"))
	assert.NoError(s, f.Forget(ctx, "https://nobody.example/"))
	assert.NoError(s, f.Unfollowed(ctx, "https://nobody.example/", localActor, ""))
	if now := state.Index(); now != index {
		t.Errorf("%d changes", now-index)
	}
}

// TestOutgoingFollows lists outgoing follows, including quiet ones.
func TestOutgoingFollows(t *testing.T) {
	f, _ := open(t)
	s, ctx := fixture{t, f}, t.Context()
	a, eve, bob := instance("a.example"), person("m.example", "eve"), person("m.example", "bob")
	for _, r := range []Actor{a, eve} {
		_, err := f.Follow(ctx, r, localActor)
		assert.NoError(s, err)
	}
	_, err := f.FollowQuietly(ctx, bob, localActor)
	assert.NoError(s, err)
	all, err := f.Ours(ctx)
	assert.NoError(s, err)
	if len(all) != 3 || !all[2].Quiet || all[2].Remote != bob {
		t.Errorf("%+v", all)
	}
	quiet := false
	if got := s.following(Filter{Quiet: &quiet}); got != "2 eve@m.example peertube@a.example" {
		t.Error(got)
	}
	assert.NoError(s, f.Answered(ctx, eve.URL, localActor, Rejected))
	for host, want := range map[string]string{"a.example": "[https://a.example/accounts/peertube] true", "m.example": "[https://m.example/users/bob] false", "x.example": "[] false"} {
		ids, whole, err := f.Actors(ctx, host)
		assert.NoError(s, err)
		if got := fmt.Sprint(ids, whole); got != want {
			t.Errorf("%s: %s", host, got)
		}
	}
}

func TestLists(t *testing.T) {
	f, _ := open(t)
	s, ctx := fixture{t, f}, t.Context()
	a, b := instance("a.example"), instance("b.example")
	s.followed(a, localActor, "1", nil, Accepted, Accepted)
	s.followed(b, localActor, "2", nil, Pending, Pending)
	eve, bob := person("m.example", "Eve"), person("m.example", "bob")
	eve.SharedInbox, bob.SharedInbox = "https://m.example/inbox", "https://m.example/inbox"
	s.followed(eve, "venue", "3", nil, Accepted, Accepted)
	s.followed(bob, "venue", "4", nil, Accepted, Accepted)
	s.followed(bob, "alice", "5", nil, Accepted, Accepted)
	s.followed(person("n.example", "kim"), "venue", "6", nil, Accepted, Accepted)
	s.followed(a, "venue", "7", nil, Accepted, Accepted)
	_, err := f.Follow(ctx, b, localActor)
	assert.NoError(s, err)
	accepted, pending := Accepted, Pending
	for name, tc := range map[string]struct{ got, want string }{
		"all":           {s.followers(Filter{Count: 3}), "7 peertube@a.example kim@n.example bob@m.example"},
		"next page":     {s.followers(Filter{Count: 3, Start: 3}), "7 bob@m.example Eve@m.example peertube@b.example"},
		"the oldest":    {s.followers(Filter{Count: 1, Old: true}), "7 peertube@a.example"},
		"the instance":  {s.followers(Filter{Local: localActor}), "2 peertube@b.example peertube@a.example"},
		"accepted":      {s.followers(Filter{Local: localActor, State: &accepted}), "1 peertube@a.example"},
		"pending":       {s.followers(Filter{State: &pending}), "1 peertube@b.example"},
		"a handle":      {s.followers(Filter{Name: "eve", Host: "M.example"}), "1 Eve@m.example"},
		"a type":        {s.followers(Filter{Type: activitypub.TypeApplication, Remote: a.URL, Local: localActor}), "1 peertube@a.example"},
		"a search":      {s.followers(Filter{Search: "E@M."}), "1 Eve@m.example"},
		"nothing found": {s.followers(Filter{Search: "%"}), "0"},
		"following":     {s.following(Filter{}), "1 peertube@b.example"},
	} {
		if tc.got != tc.want {
			t.Errorf("%s: %s; want %s", name, tc.got, tc.want)
		}
	}
	if in, out, err := f.Count(ctx, localActor); in != 1 || out != 0 || err != nil {
		t.Errorf("the instance has %d followers and follows %d, %v", in, out, err)
	}
	got, err := f.Audience(ctx)
	want := []Receiver{
		{"https://a.example/inbox", "a.example", []string{localActor, "venue"}, activitypub.PeerTube},
		{"https://m.example/inbox", "m.example", []string{"alice", "venue"}, activitypub.Standard},
		{"https://n.example/users/kim/inbox", "n.example", []string{"venue"}, activitypub.Standard},
	}
	if err != nil || !reflect.DeepEqual(got, want) {
		t.Errorf("%+v, %v; want %+v", got, err, want)
	}
}

func TestInvalidActors(t *testing.T) {
	f, _ := open(t)
	long := strings.Repeat("x", maxURL)
	for name, change := range map[string]func(*Actor){
		"empty URL":            func(a *Actor) { a.URL = "" },
		"invalid URL":          func(a *Actor) { a.URL = "acct:eve@a.example" },
		"no name":              func(a *Actor) { a.Name = "" },
		"no inbox":             func(a *Actor) { a.Inbox = "" },
		"foreign inbox":        func(a *Actor) { a.Inbox = "https://victim.example/inbox" },
		"foreign shared inbox": func(a *Actor) { a.SharedInbox = "https://victim.example/inbox" },
		"a long URL":           func(a *Actor) { a.URL += long },
		"a long name":          func(a *Actor) { a.Name = long },
		"a long type":          func(a *Actor) { a.Type = long },
		"a long shared inbox":  func(a *Actor) { a.SharedInbox += long },
		"another port's inbox": func(a *Actor) { a.Inbox = "https://a.example:8443/inbox" },
	} {
		a := instance("a.example")
		change(&a)
		if _, err := f.Followed(t.Context(), a, localActor, "1", Accepted); !errors.Is(err, ErrInvalid) {
			t.Errorf("%s follows: %v", name, err)
		}
		if _, err := f.Follow(t.Context(), a, localActor); !errors.Is(err, ErrInvalid) {
			t.Errorf("%s is followed: %v", name, err)
		}
	}
	a := instance("a.example")
	a.Host = "victim.example"
	if got, err := f.Followed(t.Context(), a, localActor, "1", Accepted); err != nil || got.Remote.Host != "a.example" {
		t.Errorf("host = %s, %v", got.Remote.Host, err)
	}
	if _, err := f.Followed(t.Context(), a, localActor, long+"x", Accepted); !errors.Is(err, ErrInvalid) {
		t.Errorf("a long activity: %v", err)
	}
}

// fill is a test-only command that adds many followers.
type fill struct {
	From  int
	N     int
	Host  string // "" gives each follower its own
	Local string // "" gives each follower its own
}

func (fill) Kind() string { return "followstest.followers.fill/1" }

func (f fill) Apply(tx *state.Tx) (any, error) {
	_, err := tx.Exec(`WITH one (i) AS (SELECT ?4 + 1 UNION ALL SELECT i + 1 FROM one WHERE i < ?4 + ?1)
		INSERT INTO follow (id, ours, remote, type, name, host, inbox, shared, local, activity, previous, state, created)
		SELECT 1000000 + i, 0, 'r' || i, 'Person', 'n', CASE ?2 WHEN '' THEN 'h' || i ELSE ?2 END, 'i' || i, '',
			CASE ?3 WHEN '' THEN 'l' || i ELSE ?3 END, 'a' || i, '', 1, 0 FROM one ORDER BY i`, f.N, f.Host, f.Local, f.From)
	return nil, err
}

func TestFollowerLimits(t *testing.T) {
	for _, limit := range []*int{&maxPerLocalActor, &maxPerHost, &maxIncoming} {
		original := *limit
		t.Cleanup(func() { *limit = original })
		*limit /= testenv.Scale(100, 1)
	}
	state := fsmtest.New(t, func(r *state.Registry) { Register(r); r.Add(fill{}) })
	s, ctx := fixture{t, New(state, state)}, t.Context()
	full := func(f fill) {
		t.Helper()
		_, err := state.Propose(ctx, f)
		assert.NoError(s, err)
	}
	full(fill{0, maxPerHost - 1, "a.example", ""})
	s.followed(instance("a.example"), localActor, "1", nil, Accepted, Accepted)
	s.followed(person("a.example", "eve"), localActor, "2", ErrFull, Accepted, Accepted)
	full(fill{maxPerHost, maxPerLocalActor - 2, "", localActor})
	s.followed(instance("b.example"), localActor, "3", nil, Accepted, Accepted)
	s.followed(instance("c.example"), localActor, "4", ErrFull, Accepted, Accepted)
	s.followed(instance("c.example"), "venue", "4", nil, Accepted, Accepted)
	s.followed(instance("b.example"), localActor, "5", nil, Accepted, Accepted) // already a follower

	// Four hosts at their limit still leave room for other hosts.
	for i := range 3 {
		full(fill{50_000 + i*maxPerHost, maxPerHost - 1, fmt.Sprintf("%d.greedy.example", i), "stage"})
	}
	rest := maxPerLocalActor - 3*(maxPerHost-1)
	full(fill{70_000, rest / 2, "last.greedy.example", "stage"})
	s.followed(person("last.greedy.example", "ann"), "stage", "6", nil, Accepted, Accepted)
	s.followed(person("last.greedy.example", "bob"), "stage", "7", ErrFull, Accepted, Accepted)
	s.followed(person("small.example", "eve"), "stage", "8", nil, Accepted, Accepted)

	// Following many local actors does not raise a host's limit.
	_, have, err := s.f.Followers(ctx, Filter{})
	assert.NoError(s, err)
	full(fill{200_000, maxIncoming - have - 1, "", ""})
	s.followed(person("late.example", "ann"), "gigs", "9", nil, Accepted, Accepted)
	s.followed(person("late.example", "bob"), "gigs", "10", ErrFull, Accepted, Accepted)
	s.followed(person("later.example", "eve"), "gigs", "11", ErrFull, Accepted, Accepted)
}

// TestEarlyUndoLimit floods the state with Undos of follows that were never sent.
func TestEarlyUndoLimit(t *testing.T) {
	f, state := open(t)
	s, ctx := fixture{t, f}, t.Context()
	undo := func(a Actor, n int) { assert.NoError(s, f.Unfollowed(ctx, a.URL, localActor, fmt.Sprint(n))) }
	quiet, flooder := instance("quiet.example"), instance("loud.example")
	undo(quiet, 0)
	for n := range maxUndonePerHost + 1 {
		undo(flooder, n)
	}
	s.followed(quiet, localActor, "0", ErrUndone, Accepted, Accepted)
	s.followed(flooder, localActor, "1", ErrUndone, Accepted, Accepted)
	s.followed(flooder, localActor, "0", nil, Accepted, Accepted) // the oldest was evicted
	undo(quiet, 1)
	state.Advance(undoneTTL + time.Minute)
	undo(instance("later.example"), 2)
	s.followed(quiet, localActor, "1", nil, Accepted, Accepted)
}

// TestBeforeMigration covers a cluster in which some nodes do not support the tables yet.
func TestBeforeMigration(t *testing.T) {
	s := fsmtest.NewAt(t, Register, state.Versions{Commands: state.CommandSetFirstRelease})
	f, ctx := New(s, s), t.Context()
	if all, total, err := f.Followers(ctx, Filter{}); len(all) != 0 || total != 0 || err != nil {
		t.Errorf("%+v, %d, %v", all, total, err)
	}
	if all, err := f.Audience(ctx); len(all) != 0 || err != nil {
		t.Errorf("%+v, %v", all, err)
	}
	if in, out, err := f.Count(ctx, localActor); in != 0 || out != 0 || err != nil {
		t.Errorf("%d, %d, %v", in, out, err)
	}
	if _, err := f.Followed(ctx, instance("a.example"), localActor, "1", Accepted); !errors.Is(err, state.ErrNotYet) {
		t.Errorf("%v", err)
	}
	if err := f.RecordDomain(ctx, "live.example"); !errors.Is(err, state.ErrNotYet) {
		t.Errorf("%v", err)
	}
}

func TestWhetherWeFollow(t *testing.T) {
	f, _ := open(t)
	followed := instance("one.example")
	_, err := f.Follow(t.Context(), followed, localActor)
	assert.NoError(t, err)
	account := person("two.example", "ann")
	_, err = f.Follow(t.Context(), account, localActor)
	assert.NoError(t, err)
	check := func(want bool, host string, actors ...string) {
		t.Helper()
		if got, err := f.Follows(t.Context(), host, actors...); err != nil || got != want {
			t.Errorf("%s, %v: %v, %v", host, actors, got, err)
		}
	}
	check(true, "one.example")
	check(true, "one.example", "https://one.example/accounts/bob")
	check(false, "two.example")
	check(true, "two.example", "https://two.example/users/bob", account.URL)
	check(false, "three.example", "https://three.example/accounts/ann")
	assert.NoError(t, f.Answered(t.Context(), followed.URL, localActor, Rejected))
	check(false, "one.example")
}

func TestRelated(t *testing.T) {
	f, _ := open(t)
	ann, followed := person("two.example", "ann"), instance("one.example")
	check := func(want bool, host string) {
		t.Helper()
		if got, err := f.Related(t.Context(), host); err != nil || got != want {
			t.Errorf("%s: %v, %v", host, got, err)
		}
	}
	_, err := f.Followed(t.Context(), ann, localActor, "1", Accepted)
	assert.NoError(t, err)
	_, err = f.Follow(t.Context(), followed, localActor)
	assert.NoError(t, err)
	check(true, "two.example")
	check(false, "one.example")
	assert.NoError(t, f.Answered(t.Context(), followed.URL, localActor, Accepted))
	check(true, "one.example")
	check(false, "three.example")
}
