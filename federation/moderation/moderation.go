package moderation

import (
	"context"
	"strings"
	"unicode"
	"unicode/utf8"

	"shoal/cluster/state"
	"shoal/internal/sys/memo"
)

// Errors returned by this package. errors.Is compares their codes.
var (
	ErrNotFound = &state.Refusal{Code: "not_found", Text: "Item not found. Reload the list."}
	ErrInvalid  = &state.Refusal{Code: "invalid", Text: "A required field is empty or too long."}
	ErrFull     = &state.Refusal{
		Code: "moderation_full",
		Text: "The limit for these entries has been reached. Try again after a moderator has cleared some.",
	}
	ErrTaken = &state.Refusal{Code: "name_taken", Text: "This username has already been requested. Choose another one."}
)

// State is the review state of a report, registration request or host. The values match PeerTube's
// API (packages/models/src/moderation/abuse/abuse-state.model.ts).
type State int

// The states.
const (
	Pending  State = 1
	Rejected State = 2
	Accepted State = 3
)

// Maximum text lengths in characters, as in PeerTube.
const (
	maxText = 3000
	maxLine = 250
	maxURL  = 1000 // bytes; also applies to names
)

// Moderation reads and changes the moderation state. It is safe for concurrent use.
type Moderation struct {
	proposer state.Proposer
	reader   state.Reader
	rules    memo.Cache[struct{}, Rules]
}

// New returns a Moderation backed by the replicated state. All of the package's tables are created
// together, so the check that moderation_log exists covers them all.
func New(p state.Proposer, r state.Reader) *Moderation {
	return &Moderation{
		proposer: state.TableProposer(p, r, "moderation_log"),
		reader:   state.TableReader(r, "moderation_log"),
		rules:    memo.New[struct{}, Rules](1),
	}
}

// Register adds the tables and commands.
func Register(reg *state.Registry) {
	reg.AddSchema(state.Schema{Package: "moderation", Steps: []string{tables}})
	reg.Add(putReport{}, decideReport{}, forwardReport{}, dropReport{}, putMessage{}, dropMessage{},
		putBlock{}, dropBlock{}, deleteMutes{}, putRequest{}, decideRequest{}, dropRequest{},
		setRules{}, queueHost{}, decideHost{}, addLogEntry{})
	reg.AddSince(state.CommandSet030, putRequestV2{}, addLogEntryV2{})
}

// tables is schema version 1. In moderation_report, "origin" is the reporter's host, or "@" and the
// name of a local reporter, and "passed" is when the report was forwarded. The moderation_log table
// is the audit log, in which "deed" is the action.
const tables = `
CREATE TABLE moderation_report (
	id INTEGER PRIMARY KEY,
	state INTEGER NOT NULL,
	reporter TEXT NOT NULL, -- name, or name@host
	origin TEXT NOT NULL, -- the reporter's host, or '@' and the name of one of ours
	activity TEXT NOT NULL, -- '' for one of ours
	text TEXT NOT NULL,
	categories TEXT NOT NULL, -- by commas
	kind INTEGER NOT NULL,
	ref TEXT NOT NULL,
	title TEXT NOT NULL,
	account TEXT NOT NULL,
	video TEXT NOT NULL,
	url TEXT NOT NULL,
	start INTEGER NOT NULL, -- seconds; -1 for none
	until INTEGER NOT NULL,
	note TEXT NOT NULL,
	passed INTEGER NOT NULL, -- 0: it was not
	created INTEGER NOT NULL, -- Unix milliseconds, as all times
	updated INTEGER NOT NULL
) STRICT;
CREATE INDEX moderation_report_origin ON moderation_report (origin, state, id);
CREATE INDEX moderation_report_state ON moderation_report (state, id);
CREATE UNIQUE INDEX moderation_report_activity ON moderation_report (activity) WHERE activity <> '';

CREATE TABLE moderation_message (
	id INTEGER PRIMARY KEY,
	report_id INTEGER NOT NULL REFERENCES moderation_report ON DELETE CASCADE,
	writer TEXT NOT NULL,
	moderator INTEGER NOT NULL,
	text TEXT NOT NULL,
	created INTEGER NOT NULL
) STRICT;
CREATE INDEX moderation_message_report ON moderation_message (report_id, id);

CREATE TABLE moderation_block (
	id INTEGER PRIMARY KEY,
	owner INTEGER NOT NULL, -- a user; 0 for the instance
	account TEXT NOT NULL COLLATE NOCASE, -- one of both is ''
	host TEXT NOT NULL,
	reason TEXT NOT NULL,
	setter TEXT NOT NULL,
	created INTEGER NOT NULL,
	UNIQUE (owner, account, host)
) STRICT;

CREATE TABLE moderation_request (
	id INTEGER PRIMARY KEY,
	state INTEGER NOT NULL,
	name TEXT NOT NULL,
	display TEXT NOT NULL,
	email TEXT NOT NULL,
	password TEXT NOT NULL, -- a hash; '' when it is decided
	text TEXT NOT NULL,
	answer TEXT NOT NULL,
	created INTEGER NOT NULL,
	updated INTEGER NOT NULL
) STRICT;
CREATE INDEX moderation_request_state ON moderation_request (state, id);

CREATE TABLE moderation_host (
	host TEXT PRIMARY KEY,
	state INTEGER NOT NULL,
	created INTEGER NOT NULL
) STRICT, WITHOUT ROWID;

CREATE TABLE moderation_rules (
	one INTEGER PRIMARY KEY CHECK (one = 1),
	body TEXT NOT NULL
) STRICT;

-- What moderators and admins did. No command changes a row, and none deletes one but for its age.
CREATE TABLE moderation_log (
	id INTEGER PRIMARY KEY,
	at INTEGER NOT NULL,
	who TEXT NOT NULL,
	deed TEXT NOT NULL,
	about TEXT NOT NULL,
	account TEXT NOT NULL, -- whose that was; '' if it is nobody's
	text TEXT NOT NULL
) STRICT;
CREATE INDEX moderation_log_about ON moderation_log (about, id);
`

// sanitize makes user input safe to display: it repairs UTF-8, removes control characters other
// than newline and tab, and truncates it to limit characters.
func sanitize(text string, limit int) string {
	text = strings.TrimSpace(strings.Map(func(r rune) rune {
		if unicode.IsControl(r) && r != '\n' && r != '\t' {
			return -1
		}
		return r
	}, strings.ToValidUTF8(text, "\uFFFD")))
	if utf8.RuneCountInString(text) > limit {
		text = strings.TrimSpace(string([]rune(text)[:limit]))
	}
	return text
}

type scanner = state.Row

// queryOne reads a single row, or returns ErrNotFound.
func queryOne[T any](ctx context.Context, q state.Querier, scan func(scanner) (T, error), query string, args ...any) (T, error) {
	return state.One(ctx, q, "moderation data", ErrNotFound, scan, query, args...)
}

func queryMany[T any](ctx context.Context, q state.Querier, scan func(scanner) (T, error), query string, args ...any) ([]T, error) {
	return state.List(ctx, q, "moderation records", scan, query, args...)
}

// Part selects a page of a list.
type Part struct {
	Start int // number of items to skip
	Count int // at most 100 (maxCount), which is also the default
}

const maxCount = 100

// filter collects the conditions of a WHERE clause.
type filter struct {
	where []string
	args  []any
}

// add appends a condition and its arguments. It does nothing if the first argument is false.
func (f *filter) add(applies bool, condition string, args ...any) {
	if applies {
		f.where, f.args = append(f.where, condition), append(f.args, args...)
	}
}

// listPage returns a page of a table, newest first, and the total number of matches.
func listPage[T any](
	ctx context.Context,
	m *Moderation,
	scan func(scanner) (T, error),
	columns, table string,
	f filter,
	p Part,
) (all []T, total int, err error) {
	from := ` FROM ` + table
	if len(f.where) > 0 {
		from += ` WHERE ` + strings.Join(f.where, " AND ")
	}
	if p.Count <= 0 || p.Count > maxCount {
		p.Count = maxCount
	}
	err = m.reader.Read(ctx, func(q state.Querier) (err error) {
		if total, err = state.Value[int](ctx, q, "moderation data", `SELECT count(*)`+from, f.args...); err != nil {
			return err
		}
		query := `SELECT ` + columns + from + ` ORDER BY id DESC LIMIT ? OFFSET ?`
		all, err = queryMany(ctx, q, scan, query, append(f.args, p.Count, max(p.Start, 0))...)
		return err
	})
	return all, total, err
}

// getByID reads a row by ID.
func getByID[T any](ctx context.Context, m *Moderation, scan func(scanner) (T, error), columns, table string, id int64) (T, error) {
	return state.Find(ctx, m.reader, ErrNotFound, func(q state.Querier) (T, error) {
		return queryOne(ctx, q, scan, `SELECT `+columns+` FROM `+table+` WHERE id = ?`, id)
	})
}
