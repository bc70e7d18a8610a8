package moderation

import (
	"errors"
	"flag"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"go.uber.org/goleak"

	"shoal/cluster/fsm/fsmtest"
	"shoal/cluster/state"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

var update = flag.Bool("update", false, "record missing corpus files")

// TestCorpus replays commands recorded by earlier versions. Never change a released script; add a
// new one.
func TestCorpus(t *testing.T) {
	fsmtest.Corpus(t, "testdata", *update, Register, fsmtest.Script{Name: "moderation-1", Run: script},
		fsmtest.Script{Name: "moderation-7", Run: clockJumpScript})
}

func open(t *testing.T, more ...func(*state.Registry)) (fixture, *fsmtest.State) {
	s := fsmtest.New(t, func(r *state.Registry) {
		Register(r)
		for _, f := range more {
			f(r)
		}
	})
	return fixture{t, New(s, s)}, s
}

type fixture struct {
	*testing.T
	*Moderation
}

func (s fixture) ok(err error) { s.wantErr(err, nil) }

func (s fixture) wantErr(err, want error) {
	s.Helper()
	if !errors.Is(err, want) || want == nil && err != nil {
		s.Fatalf("%v; want %v", err, want)
	}
}

// report returns a report about bob's video.
func report(by, text string) Report {
	return Report{Reporter: by, Text: text, Start: -1, Until: -1, About: Subject{Kind: OfVideo, Ref: "6b1f3a52-9c1d-4e0a-8f5e-2f6a1c0d9e11", Title: "A song", Account: "bob"}}
}

func (s fixture) reports(by ReportFilter) string {
	s.Helper()
	all, total, err := s.Reports(s.Context(), by)
	s.ok(err)
	text := fmt.Sprint(total)
	for _, r := range all {
		text += fmt.Sprintf(" %d:%s", r.ID, r.Reporter)
	}
	return text
}

func (s fixture) checkEqual(got, want string) {
	s.Helper()
	if got != want {
		s.Errorf("got %q; want %q", got, want)
	}
}

// script exercises every command.
func script(t *testing.T, db *fsmtest.State) {
	s, ctx := fixture{t, New(db, db)}, t.Context()

	// Reports.
	first := report("alice", "  This is no\x00 song ")
	first.Categories, first.Start, first.Until = []string{"rights", "nonsense", "spamOrMisleading"}, 2, 5
	first, err := s.Report(ctx, first)
	s.ok(err)
	if first.Text != "This is no song" || !slices.Equal(first.Categories, []string{"spamOrMisleading", "rights"}) || first.State != Pending || first.Start != 2 {
		t.Errorf("%+v", first)
	}
	flag := report("eve@a.example", "Spam")
	flag.Activity = "https://a.example/admin/abuses/1"
	second, err := s.Report(ctx, flag)
	s.ok(err)
	again, err := s.Report(ctx, flag)
	s.ok(err)
	if again.ID != second.ID || second.Host() != "a.example" {
		t.Errorf("the same activity created a second report: %+v, %+v", second, again)
	}
	_, err = s.Report(ctx, report("alice", "x"))
	s.wantErr(err, ErrInvalid)
	db.Advance(time.Minute)
	accepted, record := Accepted, "He is right"
	decided, err := s.Judge(ctx, first.ID, &accepted, &record)
	s.ok(err)
	if decided.State != Accepted || decided.Note != record || !decided.Updated.After(decided.Created) {
		t.Errorf("%+v", decided)
	}
	_, err = s.Judge(ctx, 99, &accepted, nil)
	s.wantErr(err, ErrNotFound)
	forwarded, err := s.Passed(ctx, second.ID)
	s.ok(err)
	if forwarded.Passed.IsZero() {
		t.Errorf("%+v", forwarded)
	}
	for _, one := range []struct {
		by   ReportFilter
		want string
	}{
		{ReportFilter{}, "2 2:eve@a.example 1:alice"},
		{ReportFilter{State: Accepted}, "1 1:alice"},
		{ReportFilter{Reporter: "alice"}, "1 1:alice"},
		{ReportFilter{Category: "rights"}, "1 1:alice"},
		{ReportFilter{Category: "right"}, "0"},
		{ReportFilter{Search: "SPAM"}, "1 2:eve@a.example"},
		{ReportFilter{Search: "alice"}, "1 1:alice"},
		{ReportFilter{Reporter: "alice", Search: "alice"}, "0"},
		{ReportFilter{Reporter: "alice", Search: "song"}, "1 1:alice"},
		{ReportFilter{Kind: OfComment}, "0"},
		{ReportFilter{Part: Part{Start: 1, Count: 1}}, "2 1:alice"},
	} {
		s.checkEqual(s.reports(one.by), one.want)
	}
	if n, err := s.Counts(ctx, &first); err != nil || n != (Counts{Same: 2, Nth: 1, Reporter: 1, Account: 2}) {
		t.Errorf("%+v, %v", n, err)
	}

	// Messages about a report.
	hello, err := s.Say(ctx, first.ID, Message{Writer: "root", Moderator: true, Text: "What is wrong with it?"})
	s.ok(err)
	_, err = s.Say(ctx, first.ID, Message{Writer: "alice", Text: "It is a speech."})
	s.ok(err)
	_, err = s.Say(ctx, 99, Message{Writer: "alice", Text: "Hello"})
	s.wantErr(err, ErrNotFound)
	s.ok(s.DropMessage(ctx, first.ID, hello.ID))
	s.wantErr(s.DropMessage(ctx, second.ID, hello.ID+1), ErrNotFound)
	if all, err := s.Messages(ctx, first.ID); err != nil || len(all) != 1 || all[0].Writer != "alice" || all[0].Moderator {
		t.Errorf("%+v, %v", all, err)
	}
	s.ok(s.DropReport(ctx, first.ID))
	s.wantErr(s.DropReport(ctx, first.ID), ErrNotFound)
	if all, err := s.Messages(ctx, first.ID); err != nil || len(all) != 0 {
		t.Errorf("%+v, %v", all, err)
	}

	// Blocks and mutes.
	for _, b := range []Block{{Host: "Bad.example ", Reason: "Spam", Setter: "root"}, {Account: "@Eve@A.example", Setter: "root"}, {Owner: 7, Account: "bob"}, {Owner: 7, Host: "b.example"}} {
		_, err := s.Block(ctx, b)
		s.ok(err)
	}
	_, err = s.Block(ctx, Block{Host: "bad.example", Reason: "Much spam", Setter: "mod"})
	s.ok(err)
	_, err = s.Block(ctx, Block{})
	s.wantErr(err, ErrInvalid)
	if all, total, err := s.Blocks(ctx, BlockFilter{Hosts: true}); err != nil || total != 1 || all[0].Host != "bad.example" || all[0].Reason != "Much spam" || all[0].Setter != "mod" {
		t.Errorf("%+v, %v", all, err)
	}
	s.muted(true, "bad.example")
	s.muted(true, "a.example", "eve@a.example")
	s.muted(false, "a.example", "bob@a.example")
	s.muted(false, "", "bob")
	s.muted(false, "b.example")
	if accounts, hosts, err := s.Mutes(ctx, 7); err != nil || !slices.Equal(accounts, []string{"bob"}) || !slices.Equal(hosts, []string{"b.example"}) {
		t.Errorf("%q, %q, %v", accounts, hosts, err)
	}
	s.ok(s.Unblock(ctx, Block{Host: "bad.example"}))
	s.wantErr(s.Unblock(ctx, Block{Host: "bad.example"}), ErrNotFound)
	s.muted(false, "bad.example")
	s.ok(s.Forget(ctx, 7))
	s.ok(s.Forget(ctx, 7))

	// Registration requests.
	request := Request{Name: "carol", Display: "Carol", Email: "carol@example.org", Password: "a hash", Text: "I sing."}
	carol, err := s.Request(ctx, request)
	s.ok(err)
	_, err = s.Request(ctx, request)
	s.wantErr(err, ErrTaken)
	carol, err = s.Decide(ctx, carol.ID, Rejected, "Not here")
	s.ok(err)
	if carol.Password != "" || carol.State != Rejected || carol.Answer != "Not here" {
		t.Errorf("%+v", carol)
	}
	_, err = s.Decide(ctx, carol.ID, Accepted, "")
	s.wantErr(err, ErrNotFound)
	_, err = s.Request(ctx, request)
	s.ok(err)
	if all, total, err := s.Requests(ctx, RequestFilter{State: Pending, Search: "SING"}); err != nil || total != 1 || all[0].Password != "a hash" {
		t.Errorf("%+v, %v", all, err)
	}
	s.ok(s.DropRequest(ctx, carol.ID))

	// Rules and new hosts.
	rules, err := s.Rules(ctx)
	s.ok(err)
	if rules != DefaultRules {
		t.Errorf("%+v", rules)
	}
	s.admits(true, "c.example")
	s.wantErr(s.SetRules(ctx, Rules{Registration: "perhaps"}), ErrInvalid)
	s.ok(s.SetRules(ctx, Rules{Registration: Approval, MostUsers: 7, NewHosts: true}))
	s.admits(false, "C.example")
	s.admits(false, "c.example")
	s.ok(s.Admit(ctx, "c.example", Accepted))
	s.admits(true, "c.example")
	if all, err := s.Hosts(ctx, Accepted); err != nil || len(all) != 1 || all[0].Host != "c.example" {
		t.Errorf("%+v, %v", all, err)
	}

	// The audit log.
	s.ok(s.Note(ctx, AuditEntry{Who: "root", Deed: "blockServer", About: "instance bad.example", Text: "Spam"}))
	s.ok(s.Note(ctx, AuditEntry{Who: "mod", Deed: "judgeReport", About: "report 1"}))
	if all, total, err := s.AuditLog(ctx, AuditFilter{}); err != nil || total != 2 || all[0].Who != "mod" || all[1].Text != "Spam" || all[1].At.IsZero() {
		t.Errorf("%+v, %v", all, err)
	}
	if _, total, err := s.AuditLog(ctx, AuditFilter{Who: "mod", About: "report 1", Search: "judge"}); err != nil || total != 1 {
		t.Errorf("%d, %v", total, err)
	}
}

func (s fixture) muted(want bool, host string, accounts ...string) {
	s.Helper()
	if got, err := s.Muted(s.Context(), host, accounts...); err != nil || got != want {
		s.Errorf("%s, %s: %v, %v", host, accounts, got, err)
	}
}

func (s fixture) admits(want bool, host string) {
	s.Helper()
	if got, err := s.Admits(s.Context(), host); err != nil || got != want {
		s.Errorf("%s: %v, %v", host, got, err)
	}
}

// fill is a test-only command that adds many reports.
type fill struct {
	From, To int64
	Origin   string // a trailing dot gives each report its own host
}

func (fill) Kind() string { return "test.reports.fill/1" }

func (f fill) Apply(tx *state.Tx) (any, error) {
	_, err := tx.Exec(`WITH RECURSIVE n (i) AS (SELECT ?1 UNION ALL SELECT i + 1 FROM n WHERE i < ?2)
		INSERT INTO moderation_report SELECT 1000000 + i, 1, 'x', CASE ?4 WHEN 1 THEN ?3 || i ELSE ?3 END, '', 'Spam', '', 1, 'x', '', '', '', '', -1, -1, '', 0, 0, 0 FROM n`,
		f.From, f.To, f.Origin, strings.HasSuffix(f.Origin, "."))
	return true, err
}

func TestReportLimits(t *testing.T) {
	s, db := open(t, func(r *state.Registry) { r.Add(fill{}) })
	full := func(f fill) {
		t.Helper()
		_, err := db.Propose(t.Context(), f)
		s.ok(err)
	}
	quiet, err := s.Report(t.Context(), report("eve@quiet.example", "Spam"))
	s.ok(err)
	full(fill{1, maxPerOrigin, "loud.example"})
	_, err = s.Report(t.Context(), report("eve@loud.example", "Spam"))
	s.wantErr(err, ErrFull)
	done := Rejected
	_, err = s.Judge(t.Context(), 1000001, &done, nil)
	s.ok(err)
	_, err = s.Report(t.Context(), report("eve@loud.example", "Spam"))
	s.ok(err)
	_, err = s.ReportByID(t.Context(), 1000001)
	s.wantErr(err, ErrNotFound)

	// At the limit for remote reports, only the host with the most reports loses one.
	full(fill{maxPerOrigin + 1, maxRemoteReports - 1, "host."})
	_, err = s.Report(t.Context(), report("eve@other.example", "Spam"))
	s.ok(err)
	if _, loud, err := s.Reports(t.Context(), ReportFilter{Reporter: "eve@loud.example"}); err != nil || loud != 0 { // its host's lowest ID
		t.Errorf("%d, %v", loud, err)
	}
	_, err = s.ReportByID(t.Context(), quiet.ID)
	s.ok(err)
	_, err = s.Report(t.Context(), report("alice", "Spam"))
	s.ok(err)
	if _, total, err := s.Reports(t.Context(), ReportFilter{}); err != nil || total != maxRemoteReports+1 {
		t.Errorf("%d reports, %v", total, err)
	}
}

// TestLogAge covers a cluster with older nodes, whose command deletes a few old entries at a time.
func TestLogAge(t *testing.T) {
	db := fsmtest.NewAt(t, Register, state.Versions{Commands: state.CommandSetSecondRelease, Schemas: map[string]int{"moderation": 1}})
	s := fixture{t, New(db, db)}
	record := func(what string) { t.Helper(); s.ok(s.Note(t.Context(), AuditEntry{Who: "root", Deed: what})) }
	for i := range 5 {
		record(fmt.Sprint(i))
	}
	db.Advance(logRetention - time.Hour)
	record("5")
	if _, total, err := s.AuditLog(t.Context(), AuditFilter{}); err != nil || total != 6 {
		t.Errorf("%d, %v", total, err)
	}
	db.Advance(2 * time.Hour)
	record("6")
	if _, total, err := s.AuditLog(t.Context(), AuditFilter{}); err != nil || total != 7-expireBatchSize {
		t.Errorf("%d, %v", total, err)
	}
}

// clockJumpScript checks that a date far in the future deletes nothing.
func clockJumpScript(t *testing.T, db *fsmtest.State) {
	s := fixture{t, New(db, db)}
	var first Request
	for i, name := range []string{"carol", "dave"} {
		r, err := s.Request(t.Context(), Request{Name: name})
		s.ok(err)
		if i == 0 {
			first = r
		}
		s.ok(s.Note(t.Context(), AuditEntry{Who: "root", Deed: name}))
		db.Advance(2 * logRetention)
	}
	if _, total, err := s.AuditLog(t.Context(), AuditFilter{}); err != nil || total != 2 {
		t.Errorf("%d log entries, %v", total, err)
	}
	_, err := s.Decide(t.Context(), first.ID, Accepted, "")
	s.ok(err)
}

func TestClockJump(t *testing.T) { clockJumpScript(t, fsmtest.New(t, Register)) }

// TestBeforeMigration covers a cluster in which some nodes do not support the tables yet.
func TestBeforeMigration(t *testing.T) {
	db := fsmtest.NewAt(t, Register, state.Versions{Commands: state.CommandSetFirstRelease})
	s := fixture{t, New(db, db)}
	s.checkEqual(s.reports(ReportFilter{}), "0")
	s.muted(false, "bad.example", "eve@bad.example")
	s.admits(true, "new.example")
	_, err := s.ReportByID(t.Context(), 1)
	s.wantErr(err, ErrNotFound)
	_, err = s.Block(t.Context(), Block{Host: "bad.example"})
	s.wantErr(err, state.ErrNotYet)
}
