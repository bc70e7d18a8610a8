package api

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"strings"

	"shoal/cluster/state"
	"shoal/internal/catalog/grants"
	"shoal/internal/sys/effect/precondition"
)

// This file makes an edit fail if its resource has changed since the client read it. A GET returns
// the resource's revision as its ETag, and a PUT or DELETE may send that in If-Match (RFC 9110,
// section 13.1.1).

var (
	errEditConflict = CodeErrorf(http.StatusPreconditionFailed, CodeEditConflict,
		"Someone else has changed this since you loaded it, so nothing was saved. Load it again, and repeat your change.")
	errNoRevisions = Errorf(http.StatusPreconditionFailed, "This endpoint has no revisions. Send the request without If-Match.")
)

// Resource returns the parts of the replicated state that an edit can overwrite. It runs after the
// operation's Subject has been loaded.
type Resource func(*Call) []Rows

// Rows selects a part of a table. A table that does not exist yet has no rows.
type Rows struct {
	Table   string
	Columns string // separated by spaces
	// Where, if set, names the column that must equal Value.
	Where string
	Value any
	Name  string // if set, the column "name" must also equal it
}

// Table returns the Resource that consists of some columns of a whole table.
func Table(name, columns string) Resource {
	return func(*Call) []Rows { return []Rows{{Table: name, Columns: columns}} }
}

// SiteSettingResource returns the Resource of a value in package siteconfig.
func SiteSettingResource(name string) Resource {
	return func(*Call) []Rows {
		return []Rows{{Table: "site_config", Columns: "value", Where: "name", Value: name}}
	}
}

// StreamSettingResource returns the Resource of a value in package streamconfig.
func StreamSettingResource(name string) Resource {
	return func(c *Call) []Rows {
		return []Rows{{Table: "stream_config", Columns: "name value", Where: "video_id", Value: c.Video.ID, Name: name}}
	}
}

// VideoResource is the Resource of a video's details, thumbnail and audience.
func VideoResource(c *Call) []Rows {
	const columns = "channel_id privacy nsfw original category licence language comments download poster name tags support description"
	return []Rows{
		{Table: "video", Columns: columns, Where: "id", Value: c.Video.ID},
		{Table: "video_password", Columns: "position hash", Where: "video_id", Value: c.Video.ID},
		{Table: "event_name", Columns: "name", Where: "video_id", Value: c.Video.ID},
	}
}

// guard returns the rows whose checksum a command carries. They may include more than r, because a
// change of the others only repeats the check.
func (r Rows) guard() precondition.Rows {
	guard := precondition.Rows{Table: r.Table, Columns: strings.Fields(r.Columns), Where: r.Where}
	if r.Where != "" {
		guard.Value = fmt.Sprint(r.Value)
	}
	return guard
}

// read returns the rows as text, in the same order on every node.
func (r Rows) read(ctx context.Context, q state.Querier) (string, error) {
	exists, err := state.HasTable(ctx, q, r.Table)
	if err != nil {
		return "", err
	}
	if !exists {
		return "", nil
	}
	row := "quote(`" + strings.Join(strings.Fields(r.Columns), "`) || ',' || quote(`") + "`)"
	query := "SELECT " + row + " AS line FROM `" + r.Table + "` WHERE true"
	var args []any
	if r.Where != "" {
		query += " AND `" + r.Where + "` = ?"
		args = append(args, r.Value)
	}
	if r.Name != "" {
		query += " AND name = ?"
		args = append(args, r.Name)
	}
	lines, err := state.List(ctx, q, "table "+r.Table, state.ScanColumn[string], query+" ORDER BY line", args...)
	return strings.Join(lines, "\n"), err
}

// readRevision returns a checksum of some rows. It is keyed, because they can hold passwords that
// the caller may not read.
func readRevision(ctx context.Context, q state.Querier, all []Rows) (string, error) {
	key, err := grants.ReadSiteKey(ctx, q)
	if err != nil {
		return "", err
	}
	fields := []string{"revision"}
	for _, rows := range all {
		text, err := rows.read(ctx, q)
		if err != nil {
			return "", err
		}
		fields = append(fields, text)
	}
	return key.Fingerprint(fields...), nil
}

// resourceOf returns the Resource that an operation reads or edits, or nil if it has no revisions.
func (s *Server) resourceOf(op *Operation) Resource {
	if op.Resource != nil || op.Method == http.MethodPost {
		return op.Resource
	}
	return s.resources[op.Path]
}

// resourceRows returns the rows of the request's resource. A guest or a viewer gets none, so their
// requests cost nothing more.
func (c *Call) resourceRows() []Rows {
	resource := c.Server.resourceOf(c.Op)
	isViewer := c.User == nil || c.Video.ID != 0 && !c.CanManage(&c.Video)
	if resource == nil || isViewer {
		return nil
	}
	return resource(c)
}

// loadRevision reads the revision for the reply to a GET. It must run before the handler. A change
// in between then makes the client's edit fail, instead of being overwritten by it.
func (c *Call) loadRevision() (err error) {
	rows := c.resourceRows()
	if rows == nil {
		return nil
	}
	c.revision, err = state.Get(c.Context(), c.Server.Catalog, func(q state.Querier) (string, error) {
		return readRevision(c.Context(), q, rows)
	})
	return err
}

// HasRevision reports whether the request says which revision it is based on. Its commands then
// fail unless that is the current one.
func (c *Call) HasRevision() bool { return cmp.Or(c.ifMatch(), "*") != "*" }

func (c *Call) ifMatch() string { return strings.Join(c.Request.Header.Values("If-Match"), ",") }

// requireRevision checks If-Match, and makes the request's Raft commands depend on that check until
// release is called. Of two edits of the same revision on any nodes, only one is therefore applied.
func (c *Call) requireRevision() (release func(), err error) {
	rows, expected := c.resourceRows(), c.ifMatch()
	if rows == nil {
		return nil, errNoRevisions
	}
	check := func(ctx context.Context, q state.Querier) (guards []precondition.Rows, err error) {
		revision, err := readRevision(ctx, q, rows)
		if err != nil {
			return nil, err
		}
		// A proxy that compresses a reply weakens its ETag, or appends the encoding to it.
		if !strings.Contains(expected, revision) {
			return nil, errEditConflict
		}
		for _, r := range rows {
			guards = append(guards, r.guard())
		}
		return guards, nil
	}
	// A handler may do something before its first command, such as storing a thumbnail.
	if err := c.Server.Catalog.Read(c.Context(), func(q state.Querier) error {
		_, err := check(c.Context(), q)
		return err
	}); err != nil {
		return nil, err
	}
	ctx, release := precondition.Require(c.Request.Context(), check)
	c.Request = c.Request.WithContext(ctx)
	return release, nil
}
