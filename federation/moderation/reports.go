package moderation

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"
	"unicode/utf8"

	"shoal/cluster/state"
)

// Limits on reports. Each report is untrusted input and takes at most 10 kB. Raft commands enforce
// the counts, so changing a released limit requires a new command.
const (
	maxPerOrigin     = 200  // per remote host or local user
	maxRemoteReports = 2000 // from all remote hosts
	maxMessages      = 100  // per report
	minReport        = 2    // characters, as in PeerTube
)

// Kind is the type of a report's subject.
type Kind int

// The kinds.
const (
	OfVideo Kind = iota + 1
	OfComment
	OfAccount
)

// Categories are PeerTube's predefined report reasons
// (packages/models/src/moderation/abuse/abuse-reason.model.ts).
var Categories = []string{
	"violentOrRepulsive", "hatefulOrAbusive", "spamOrMisleading", "privacy", "rights", "serverRules", "thumbnails", "captions",
}

// Subject is a snapshot of the reported content, which may have been deleted since.
type Subject struct {
	Kind    Kind
	Ref     string // a video's UUID, a comment's number, an account's name
	Title   string // a video's name, a comment's text
	Account string // owner: name, or name@host
	Video   string // for a comment, its video's UUID
	URL     string // ActivityPub ID if remote; "" if local
}

// Report is an abuse report.
type Report struct {
	ID         int64
	State      State
	Reporter   string // name, or name@host
	Activity   string // ID of the Flag; "" for a local report
	Text       string
	Categories []string
	About      Subject   // the reported content
	Start      int64     // start of the reported part, in seconds; -1 for none
	Until      int64     // end of the reported part, in seconds; -1 for none
	Note       string    // internal note by the moderators
	Passed     time.Time // when it was forwarded to the subject's instance, or zero
	Messages   int       // number of messages
	Created    time.Time
	Updated    time.Time
}

// Host returns the reporter's host, or "" for a local reporter.
func (r *Report) Host() string {
	_, host, _ := strings.Cut(r.Reporter, "@")
	return host
}

// putReport adds a report.
type putReport struct {
	Reporter   string `json:"reporter"`
	Origin     string `json:"origin"`
	Activity   string `json:"activity,omitempty"`
	Text       string `json:"text"`
	Categories string `json:"categories,omitempty"`
	Of         Kind   `json:"of"`
	Ref        string `json:"ref"`
	Title      string `json:"title"`
	Account    string `json:"account"`
	Video      string `json:"video,omitempty"`
	URL        string `json:"url,omitempty"`
	Start      int64  `json:"start"`
	Until      int64  `json:"until"`
}

func (putReport) Kind() string { return "moderation.report.put/1" }

// Report stores a report and assigns its ID. If the activity is already stored, it returns the
// existing report. If the reporting host or user has reached the limit, its oldest resolved report
// is deleted. Report may return ErrInvalid or ErrFull.
func (m *Moderation) Report(ctx context.Context, r Report) (Report, error) {
	r.Text = sanitize(r.Text, maxText)
	// Only local reports need a reason, because some remote instances do not ask for one.
	missingReason := utf8.RuneCountInString(r.Text) < minReport && r.Activity == ""
	if missingReason || r.About.Ref == "" || r.Reporter == "" {
		return Report{}, ErrInvalid
	}
	for _, s := range []string{r.Reporter, r.Activity, r.About.Ref, r.About.Account, r.About.Video, r.About.URL} {
		if len(s) > maxURL {
			return Report{}, ErrInvalid
		}
	}
	var knownCategories []string
	for _, c := range Categories {
		if slices.Contains(r.Categories, c) {
			knownCategories = append(knownCategories, c)
		}
	}
	origin := r.Host()
	if origin == "" {
		// Reports are limited per origin. Each local user is a separate origin, and the @ keeps
		// user names apart from host names.
		origin = "@" + r.Reporter
	}
	return state.Do[Report](ctx, m.proposer, putReport{
		Reporter:   r.Reporter,
		Origin:     origin,
		Activity:   r.Activity,
		Text:       r.Text,
		Categories: strings.Join(knownCategories, ","),
		Of:         r.About.Kind,
		Ref:        r.About.Ref,
		Title:      sanitize(r.About.Title, maxLine),
		Account:    r.About.Account,
		Video:      r.About.Video,
		URL:        r.About.URL,
		Start:      max(r.Start, -1),
		Until:      max(r.Until, -1),
	})
}

func (p putReport) Apply(tx *state.Tx) (any, error) {
	if p.Activity != "" {
		query := `SELECT ` + reportColumns + ` FROM moderation_report WHERE activity = ?`
		previous, err := queryOne(context.Background(), tx, scanReport, query, p.Activity)
		if err == nil {
			return previous, nil // this Flag is already stored
		}
		if !errors.Is(err, ErrNotFound) {
			return previous, err
		}
	}
	if err := p.makeRoom(tx); err != nil {
		return nil, err
	}
	id, err := tx.NextID("moderation report")
	if err != nil {
		return nil, err
	}
	now := tx.Now().UnixMilli()
	// A new report has an empty note and has not been forwarded (passed = 0).
	if _, err := tx.Exec(`INSERT INTO moderation_report
		(id, state, reporter, origin, activity, text, categories, kind, ref, title, account, video, url,
		start, until, note, passed, created, updated) VALUES (?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, '', 0, ?, ?)`,
		id, Pending, p.Reporter, p.Origin, p.Activity, p.Text, p.Categories,
		p.Of, p.Ref, p.Title, p.Account, p.Video, p.URL, p.Start, p.Until, now, now); err != nil {
		return nil, err
	}
	return reportByID(tx, id)
}

// makeRoom makes room for a report or returns ErrFull. A report's origin is the reporter's host, or
// "@name" for a local user. Two limits apply:
//
//   - If the origin has maxPerOrigin reports, its oldest resolved report is deleted.
//   - If all remote hosts together have maxRemoteReports, the oldest report of the host that has
//     the most reports is deleted. That way, a sender with many hosts cannot keep other reports
//     out.
func (p putReport) makeRoom(tx *state.Tx) error {
	ctx := context.Background()
	n, err := state.Value[int](ctx, tx, "moderation data", `SELECT count(*) FROM moderation_report WHERE origin = ?`, p.Origin)
	if err != nil {
		return err
	}
	if n >= maxPerOrigin {
		// Delete the origin's oldest resolved report, or return ErrFull if all are pending.
		return tx.Change(ErrFull, `DELETE FROM moderation_report WHERE id =
			(SELECT id FROM moderation_report WHERE origin = ? AND state <> ? ORDER BY id LIMIT 1)`, p.Origin, Pending)
	}
	if strings.HasPrefix(p.Origin, "@") { // local reports have no total limit
		return nil
	}
	// The range condition selects the remote origins. They are those that do not start with "@",
	// and 'A' is the character after '@'.
	n, err = state.Value[int](ctx, tx, "moderation data", `SELECT count(*) FROM moderation_report WHERE origin >= 'A' OR origin < '@'`)
	if err != nil {
		return err
	}
	if n < maxRemoteReports {
		return nil
	}
	_, err = tx.Exec(`DELETE FROM moderation_report WHERE id = (SELECT id FROM moderation_report WHERE origin =
		(SELECT origin FROM moderation_report WHERE origin >= 'A' OR origin < '@' GROUP BY origin ORDER BY count(*) DESC, origin LIMIT 1)
		ORDER BY id LIMIT 1)`)
	return err
}

// decideReport sets a report's state and note.
type decideReport struct {
	ID    int64   `json:"id"`
	State *State  `json:"state,omitempty"`
	Note  *string `json:"note,omitempty"`
}

func (decideReport) Kind() string { return "moderation.report.judge/1" }

// Judge sets a report's state and the moderators' note. A nil argument leaves the field unchanged.
// Judge returns ErrNotFound if there is no such report.
func (m *Moderation) Judge(ctx context.Context, id int64, s *State, note *string) (Report, error) {
	if note != nil {
		text := sanitize(*note, maxText)
		note = &text
	}
	return state.Do[Report](ctx, m.proposer, decideReport{id, s, note})
}

func (cmd decideReport) Apply(tx *state.Tx) (any, error) {
	if _, err := tx.Exec(`UPDATE moderation_report SET state = coalesce(?, state), note = coalesce(?, note), updated = ? WHERE id = ?`,
		cmd.State, cmd.Note, tx.Now().UnixMilli(), cmd.ID); err != nil {
		return nil, err
	}
	return reportByID(tx, cmd.ID)
}

// forwardReport marks a report as forwarded.
type forwardReport struct {
	ID int64 `json:"id"`
}

func (forwardReport) Kind() string { return "moderation.report.pass/1" }

// Passed marks a report as forwarded to its subject's instance, or returns ErrNotFound.
func (m *Moderation) Passed(ctx context.Context, id int64) (Report, error) {
	return state.Do[Report](ctx, m.proposer, forwardReport{id})
}

func (p forwardReport) Apply(tx *state.Tx) (any, error) {
	if _, err := tx.Exec(`UPDATE moderation_report SET passed = ?1, updated = ?1 WHERE id = ?2`, tx.Now().UnixMilli(), p.ID); err != nil {
		return nil, err
	}
	return reportByID(tx, p.ID)
}

// dropReport deletes a report.
type dropReport struct {
	ID int64 `json:"id"`
}

func (dropReport) Kind() string { return "moderation.report.drop/1" }

// DropReport deletes a report and its messages, or returns ErrNotFound.
func (m *Moderation) DropReport(ctx context.Context, id int64) error {
	_, err := state.Do[bool](ctx, m.proposer, dropReport{id})
	return err
}

func (d dropReport) Apply(tx *state.Tx) (any, error) {
	return true, tx.Change(ErrNotFound, `DELETE FROM moderation_report WHERE id = ?`, d.ID)
}

// ReportFilter selects the reports to list.
type ReportFilter struct {
	Part
	ID       int64 // 0 for all
	State    State // 0 for all
	Kind     Kind
	Reporter string // a name
	Category string
	// Search matches the text, title, reporter and account. If Reporter is set it matches only the
	// text, because reporters may not see all of those fields.
	Search string
}

// Reports returns a page of reports, newest first, and the total number of matches.
func (m *Moderation) Reports(ctx context.Context, query ReportFilter) ([]Report, int, error) {
	var f filter
	f.add(query.ID != 0, "id = ?", query.ID)
	f.add(query.State != 0, "state = ?", query.State)
	f.add(query.Kind != 0, "kind = ?", query.Kind)
	f.add(query.Reporter != "", "reporter = ?", query.Reporter)
	// The categories are stored separated by commas. The added commas make only whole names match.
	f.add(query.Category != "", "instr(',' || categories || ',', ',' || ? || ',') > 0", query.Category)
	searched := "text"
	if query.Reporter == "" {
		searched = "text || ' ' || title || ' ' || reporter || ' ' || account"
	}
	f.add(query.Search != "", "instr(search_fold("+searched+"), search_fold(?)) > 0", query.Search)
	return listPage(ctx, m, scanReport, reportColumns, "moderation_report", f, query.Part)
}

// ReportByID returns a report, or ErrNotFound.
func (m *Moderation) ReportByID(ctx context.Context, id int64) (Report, error) {
	return getByID(ctx, m, scanReport, reportColumns, "moderation_report", id)
}

// Counts holds the numbers of reports related to one report.
type Counts struct {
	Same     int // about the same subject
	Nth      int // this report's position among the reports about that subject, from 1
	Reporter int // by the same reporter
	Account  int // about the same account or its content
}

// Counts counts the reports related to r.
func (m *Moderation) Counts(ctx context.Context, r *Report) (n Counts, err error) {
	err = m.reader.Read(ctx, func(q state.Querier) error {
		if err := q.QueryRowContext(ctx, `SELECT count(*) FILTER (WHERE kind = ?1 AND ref = ?2),
			count(*) FILTER (WHERE kind = ?1 AND ref = ?2 AND id <= ?3),
			count(*) FILTER (WHERE reporter = ?4), count(*) FILTER (WHERE account = ?5) FROM moderation_report`,
			r.About.Kind, r.About.Ref, r.ID, r.Reporter, r.About.Account).Scan(&n.Same, &n.Nth, &n.Reporter, &n.Account); err != nil {
			return fmt.Errorf("count reports: %w", err)
		}
		return nil
	})
	return n, err
}

func reportByID(tx *state.Tx, id int64) (Report, error) {
	return queryOne(context.Background(), tx, scanReport, `SELECT `+reportColumns+` FROM moderation_report WHERE id = ?`, id)
}

const reportColumns = `id, state, reporter, activity, text, categories, kind, ref, title, account, video, url,
	start, until, note, passed, created, updated,
	(SELECT count(*) FROM moderation_message WHERE report_id = moderation_report.id)`

func scanReport(s scanner) (r Report, err error) {
	var categories string
	var forwarded, created, updated int64
	err = s.Scan(&r.ID, &r.State, &r.Reporter, &r.Activity, &r.Text, &categories,
		&r.About.Kind, &r.About.Ref, &r.About.Title, &r.About.Account,
		&r.About.Video, &r.About.URL, &r.Start, &r.Until, &r.Note, &forwarded, &created, &updated, &r.Messages)
	if categories != "" {
		r.Categories = strings.Split(categories, ",")
	}
	r.Passed, r.Created, r.Updated = state.Time(forwarded), state.Time(created), state.Time(updated)
	return r, err
}
