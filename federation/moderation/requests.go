package moderation

import (
	"context"
	"time"

	"shoal/cluster/state"
)

const (
	maxRequests = 500                 // pending requests
	maxDecided  = 1000                // decided requests that are kept
	requestTTL  = 90 * 24 * time.Hour // lifetime of a pending request
)

// Request is a registration request.
type Request struct {
	ID       int64
	State    State
	Name     string // the requested username
	Display  string // display name
	Email    string
	Password string `json:"-"` // the password's hash; "" once the request is decided
	Text     string // the applicant's reason for registering
	Answer   string // the moderator's response
	Created  time.Time
	Updated  time.Time
}

// putRequest adds a registration request.
type putRequest struct {
	Name     string `json:"name"`
	Display  string `json:"display"`
	Email    string `json:"email,omitempty"`
	Password string `json:"password"`
	Text     string `json:"text,omitempty"`
}

func (putRequest) Kind() string { return "moderation.request.put/1" }

// Request stores a registration request from r's Name, Display, Email, Password and Text, which the
// caller must have validated. It returns ErrTaken if a pending request has the same name, or
// ErrFull.
func (m *Moderation) Request(ctx context.Context, r Request) (Request, error) {
	p := putRequest{r.Name, r.Display, r.Email, r.Password, sanitize(r.Text, maxText)}
	// Use version 2 of the command, or version 1 while some nodes do not support it.
	v, err := state.Newest(ctx, m.proposer, putRequestV2(p), p)
	request, _ := v.(Request)
	return request, err
}

// Apply deletes the expired pending requests, and then adds the new request as version 2 of the
// command does.
func (p putRequest) Apply(tx *state.Tx) (any, error) {
	cutoff := tx.Now().Add(-requestTTL).UnixMilli()
	if _, err := tx.Exec(`DELETE FROM moderation_request WHERE state = ? AND created < ?`, Pending, cutoff); err != nil {
		return nil, err
	}
	return putRequestV2(p).Apply(tx)
}

// putRequestV2 is like putRequest, but does not delete expired requests. If the clock were wrong,
// that would delete requests that are still recent. Package expiry deletes them instead.
type putRequestV2 putRequest

func (putRequestV2) Kind() string { return "moderation.request.put/2" }

func (p putRequestV2) Apply(tx *state.Tx) (any, error) {
	ctx, now := context.Background(), tx.Now()
	query := `SELECT EXISTS (SELECT 1 FROM moderation_request WHERE state = ? AND name = ?)`
	taken, err := state.Value[bool](ctx, tx, "moderation data", query, Pending, p.Name)
	if err != nil {
		return nil, err
	}
	if taken {
		return nil, ErrTaken
	}
	n, err := state.Value[int](ctx, tx, "moderation data", `SELECT count(*) FROM moderation_request WHERE state = ?`, Pending)
	if err != nil {
		return nil, err
	}
	if n >= maxRequests {
		return nil, ErrFull
	}
	id, err := tx.NextID("moderation request")
	if err != nil {
		return nil, err
	}
	if _, err := tx.Exec(`INSERT INTO moderation_request (id, state, name, display, email, password, text, answer, created, updated)
		VALUES (?, ?, ?, ?, ?, ?, ?, '', ?8, ?8)`,
		id, Pending, p.Name, p.Display, p.Email, p.Password, p.Text, now.UnixMilli()); err != nil {
		return nil, err
	}
	return requestByID(tx, id)
}

// decideRequest accepts or rejects a registration request.
type decideRequest struct {
	ID     int64  `json:"id"`
	State  State  `json:"state"`
	Answer string `json:"answer,omitempty"`
}

func (decideRequest) Kind() string { return "moderation.request.judge/1" }

// Decide accepts or rejects a request and erases its password hash, so the caller must create the
// user first. It returns ErrNotFound unless the request is pending.
func (m *Moderation) Decide(ctx context.Context, id int64, s State, answer string) (Request, error) {
	return state.Do[Request](ctx, m.proposer, decideRequest{id, s, sanitize(answer, maxText)})
}

func (cmd decideRequest) Apply(tx *state.Tx) (any, error) {
	if err := tx.Change(ErrNotFound, `UPDATE moderation_request SET state = ?, answer = ?, password = '', updated = ?
		WHERE id = ? AND state = ?`,
		cmd.State, cmd.Answer, tx.Now().UnixMilli(), cmd.ID, Pending); err != nil {
		return nil, err
	}
	// Keep only the newest maxDecided of the decided requests.
	if _, err := tx.Exec(`DELETE FROM moderation_request WHERE id IN
		(SELECT id FROM moderation_request WHERE state <> ? ORDER BY id DESC LIMIT -1 OFFSET ?)`,
		Pending, maxDecided); err != nil {
		return nil, err
	}
	return requestByID(tx, cmd.ID)
}

// dropRequest deletes a registration request.
type dropRequest struct {
	ID int64 `json:"id"`
}

func (dropRequest) Kind() string { return "moderation.request.drop/1" }

// DropRequest deletes a registration request, or returns ErrNotFound.
func (m *Moderation) DropRequest(ctx context.Context, id int64) error {
	_, err := state.Do[bool](ctx, m.proposer, dropRequest{id})
	return err
}

func (d dropRequest) Apply(tx *state.Tx) (any, error) {
	return true, tx.Change(ErrNotFound, `DELETE FROM moderation_request WHERE id = ?`, d.ID)
}

// RequestFilter selects the registration requests to list.
type RequestFilter struct {
	Part
	State  State // 0 for all
	Search string
}

// Requests returns a page of registration requests, newest first, and the total number of matches.
func (m *Moderation) Requests(ctx context.Context, query RequestFilter) ([]Request, int, error) {
	var f filter
	f.add(query.State != 0, "state = ?", query.State)
	f.add(query.Search != "", "instr(search_fold(name || ' ' || email || ' ' || text), search_fold(?)) > 0", query.Search)
	return listPage(ctx, m, scanRequest, requestColumns, "moderation_request", f, query.Part)
}

// RequestByID returns a registration request, or ErrNotFound.
func (m *Moderation) RequestByID(ctx context.Context, id int64) (Request, error) {
	return getByID(ctx, m, scanRequest, requestColumns, "moderation_request", id)
}

func requestByID(tx *state.Tx, id int64) (Request, error) {
	return queryOne(context.Background(), tx, scanRequest, `SELECT `+requestColumns+` FROM moderation_request WHERE id = ?`, id)
}

const requestColumns = `id, state, name, display, email, password, text, answer, created, updated`

func scanRequest(s scanner) (r Request, err error) {
	var created, updated int64
	err = s.Scan(&r.ID, &r.State, &r.Name, &r.Display, &r.Email, &r.Password, &r.Text, &r.Answer, &created, &updated)
	r.Created, r.Updated = state.Time(created), state.Time(updated)
	return r, err
}
