package moderation

import (
	"context"
	"time"

	"shoal/cluster/state"
)

// Message is a message about a report, from the reporter or a moderator.
type Message struct {
	ID        int64
	Writer    string // the author's name
	Moderator bool   // written by a moderator, not by the reporter
	Text      string
	Created   time.Time
}

// putMessage adds a message.
type putMessage struct {
	Report    int64  `json:"report"`
	Writer    string `json:"writer"`
	Moderator bool   `json:"moderator,omitempty"`
	Text      string `json:"text"`
}

func (putMessage) Kind() string { return "moderation.message.put/1" }

// Say adds a message to a report. It may return ErrNotFound, ErrInvalid or ErrFull.
func (m *Moderation) Say(ctx context.Context, report int64, msg Message) (Message, error) {
	msg.Text = sanitize(msg.Text, maxText)
	if msg.Text == "" {
		return Message{}, ErrInvalid
	}
	return state.Do[Message](ctx, m.proposer, putMessage{report, msg.Writer, msg.Moderator, msg.Text})
}

func (p putMessage) Apply(tx *state.Tx) (any, error) {
	r, err := reportByID(tx, p.Report)
	if err != nil {
		return nil, err
	}
	if r.Messages >= maxMessages {
		return nil, ErrFull
	}
	id, err := tx.NextID("moderation message")
	if err != nil {
		return nil, err
	}
	if _, err := tx.Exec(`INSERT INTO moderation_message (id, report_id, writer, moderator, text, created) VALUES (?, ?, ?, ?, ?, ?)`,
		id, p.Report, p.Writer, p.Moderator, p.Text, tx.Now().UnixMilli()); err != nil {
		return nil, err
	}
	return queryOne(context.Background(), tx, scanMessage, `SELECT `+messageColumns+` FROM moderation_message WHERE id = ?`, id)
}

// dropMessage deletes a message.
type dropMessage struct {
	Report int64 `json:"report"`
	ID     int64 `json:"id"`
}

func (dropMessage) Kind() string { return "moderation.message.drop/1" }

// DropMessage deletes a message, or returns ErrNotFound.
func (m *Moderation) DropMessage(ctx context.Context, report, id int64) error {
	_, err := state.Do[bool](ctx, m.proposer, dropMessage{report, id})
	return err
}

func (d dropMessage) Apply(tx *state.Tx) (any, error) {
	return true, tx.Change(ErrNotFound, `DELETE FROM moderation_message WHERE id = ? AND report_id = ?`, d.ID, d.Report)
}

// Messages lists a report's messages, oldest first.
func (m *Moderation) Messages(ctx context.Context, report int64) ([]Message, error) {
	return state.Get(ctx, m.reader, func(q state.Querier) ([]Message, error) {
		return queryMany(ctx, q, scanMessage, `SELECT `+messageColumns+` FROM moderation_message WHERE report_id = ? ORDER BY id`, report)
	})
}

const messageColumns = `id, writer, moderator, text, created`

func scanMessage(s scanner) (m Message, err error) {
	var created int64
	err = s.Scan(&m.ID, &m.Writer, &m.Moderator, &m.Text, &created)
	m.Created = state.Time(created)
	return m, err
}
