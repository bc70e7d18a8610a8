package webhooks

import (
	"errors"
	"flag"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"shoal/cluster/fsm/fsmtest"
	"shoal/cluster/state"
	"shoal/federation/moderation"
	"shoal/internal/catalog"
	"shoal/internal/catalog/catalogtest"
)

var updateCorpus = flag.Bool("update", false, "record scripts that have no corpus file yet")

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

func register(reg *state.Registry) {
	catalogtest.Register(reg, moderation.Register)
	Register(reg)
}

// queued returns the events that were queued since the last call, as "type data".
func queued(t *testing.T, s *Store) func(want ...string) {
	seen := 0
	return func(want ...string) {
		t.Helper()
		all := must(query(t.Context(), s, scanString, `SELECT event || ' ' || data FROM webhook_delivery ORDER BY id`))
		if got := all[seen:]; !slices.EqualFunc(got, want, matches) {
			t.Fatalf("queued %q, want %q", got, want)
		}
		seen = len(all)
	}
}

func matches(got, words string) bool {
	return !slices.ContainsFunc(strings.Fields(words), func(w string) bool { return !strings.Contains(got, w) })
}

func TestCorpus(t *testing.T) {
	fsmtest.Corpus(t, "testdata", *updateCorpus, register, fsmtest.Script{Name: "webhooks-1", Run: script})
}

func TestCommands(t *testing.T) { script(t, fsmtest.New(t, register)) }

func script(t *testing.T, db *fsmtest.State) {
	ctx, s := t.Context(), New(db, db)
	expect := queued(t, s)
	do := func(c state.Command) { must(db.Propose(ctx, c)) }
	do(catalogtest.User(1, "alice"))
	do(catalogtest.Video(1, "stream", 1))
	index := db.Index()
	if must(0, s.ReportDeadAir(ctx, "stream", "silence")); db.Index() != index {
		t.Fatal("dead air was written without a subscriber")
	}
	do(createWebhook{ID: "a", Name: "All", URL: "https://user:token@example.org/token?token", Secret: "whsec_dG9rZW4=", Events: strings.Join(Events, " ")})
	do(createWebhook{ID: "b", Name: "Reports", URL: "https://example.org", Events: ReportCreated})

	must(0, s.ReportDeadAir(ctx, "stream", "silence"))
	must(0, s.ReportDeadAir(ctx, "stream", "silence"))
	expect(`stream.dead_air "uuid":"stream" "reason":"silence"`)
	db.Advance(2 * deadAirInterval)
	must(0, s.ReportDeadAir(ctx, "stream", "silence"))
	expect(DeadAir)

	for _, lost := range []bool{true, true, false, true} {
		do(setNodeState{"n2", "Attic", lost})
	}
	expect(`node.lost "name":"Attic"`, NodeLost)

	report := catalogtest.SQLCommand{SQL: `INSERT INTO moderation_report VALUES
		(NULL, 1, 'bob', '@bob', '', 'complaint', '', 1, 'stream', 'Title', '', '', '', -1, -1, '', 0, 5, 5)`}
	do(report)
	expect(`report.created "title":"Title" "video":"stream"`, ReportCreated)
	must(0, s.Update(ctx, "b", Change{Enabled: new(false)}))
	do(report)
	must(0, s.SendTest(ctx, "b"))
	expect(ReportCreated, `webhook.test "name":"Reports"`)

	do(attempt{Delivery: 1, Number: 1, At: 1, State: Pending, Next: 99, Status: 500})
	do(attempt{Delivery: 1, Number: 1, At: 1, State: Failed})
	all := must(s.List(ctx))
	if d := all[0].Deliveries[len(all[0].Deliveries)-1]; d.State != Pending || d.Status != 500 || !d.Next.Equal(time.UnixMilli(99)) {
		t.Errorf("after a repeated attempt command: %+v", d)
	}
	if d := all[1].Deliveries[1]; d.State != Failed || d.Reason != "disabled" {
		t.Errorf("after disabling: %+v", d)
	}
	if listed := fmt.Sprint(all); strings.Contains(listed, "token") || strings.Contains(listed, "whsec") {
		t.Errorf("List reveals a secret: %s", listed)
	}
	must(0, s.Delete(ctx, "a"))
	if err := s.SendTest(ctx, "a"); !errors.Is(err, catalog.ErrNotFound) {
		t.Errorf("SendTest after Delete = %v", err)
	}
}

// TestStreamEvents uses the catalog's own commands, on whose statements the triggers depend.
func TestStreamEvents(t *testing.T) {
	db := fsmtest.New(t, func(reg *state.Registry) {
		catalog.Register(reg)
		moderation.Register(reg)
		Register(reg)
		reg.Add(catalogtest.SQLCommand{})
	})
	ctx, s, c := t.Context(), New(db, db), catalog.New(db, db)
	expect := queued(t, s)
	must(db.Propose(ctx, catalogtest.User(1, "alice")))
	must(db.Propose(ctx, catalogtest.SQLCommand{SQL: `UPDATE user SET quota = -1, daily_quota = -1`}))
	must(db.Propose(ctx, createWebhook{ID: "a", Events: strings.Join(Events, " ")}))
	recording := catalog.Recording{Duration: 90 * time.Second, Bytes: 1, HasAudio: true}
	begin := func(permanent bool) (catalog.Video, catalog.Session) {
		v := must(c.CreateLive(ctx, catalog.NewLive{
			ChannelID: 1, Name: "Concert", Privacy: catalog.Unlisted, Permanent: permanent, SaveReplay: true,
		}))
		expect()
		n := catalog.NewSession{Video: v.UUID, At: db.Now(), MaxLives: catalog.Unlimited, MaxUser: catalog.Unlimited}
		must(c.BeginSession(ctx, n))
		session := must(c.BeginSession(ctx, n)) // a reconnect
		expect(`stream.started "name":"Concert" "channel":"alice_channel" "privacy":"unlisted" ` + v.UUID)
		return v, session
	}

	v, session := begin(false)
	for range 2 {
		must(c.EndSession(ctx, catalog.EndSession{UUID: session.UUID, At: db.Now(), Recording: &recording}))
	}
	expect("stream.ended "+v.UUID, `replay.ready "duration":90 "uuid":"`+v.UUID)

	v, session = begin(true)
	const next = "6b1f3a52-9c1d-4e0a-8f5e-2f6a1c0d9e11"
	part := must(c.RollOver(ctx, catalog.Rollover{Session: session.UUID, Next: next, At: db.Now(), Recording: recording}))
	expect(`replay.ready "uuid":"` + part.UUID + ` "stream":"` + v.UUID)
	must(c.EndSession(ctx, catalog.EndSession{UUID: next, At: db.Now()}))
	expect(StreamEnded)

	v, _ = begin(true)
	must(db.Propose(ctx, catalogtest.SQLCommand{SQL: `DELETE FROM video WHERE uuid = '` + v.UUID + `'`}))
	expect("stream.ended " + v.UUID)
}

func TestCreateRefusals(t *testing.T) {
	db := fsmtest.New(t, register)
	s := New(db, db)
	try := func(url string, events []string, want error) {
		t.Helper()
		if _, _, err := s.Create(t.Context(), "x", url, events, ""); !errors.Is(err, want) {
			t.Errorf("Create(%q, %q) = %v, want %v", url, events, err, want)
		}
	}
	for _, url := range []string{"", "example.org/hook", "ftp://example.org", "https://", "http://example.org:99999", "http://a b"} {
		try(url, Events, ErrURL)
	}
	try("https://example.org", nil, ErrEvents)
	try("https://example.org", []string{"stream.begun"}, ErrEvents)
	for range maxWebhooks {
		try(" HTTPS://example.org/hook\n", Events, nil)
	}
	try("https://example.org", Events, ErrLimit)
}
