package moderation

import (
	"context"
	"time"

	"shoal/cluster/state"
)

const (
	// logRetention is the retention period of the audit log.
	logRetention = 5 * 365 * 24 * time.Hour
	// expireBatchSize limits the expired entries deleted per new entry, so that a clock that
	// briefly jumps years ahead cannot erase the log.
	expireBatchSize = 2
)

// AuditEntry records an action by a moderator or admin.
type AuditEntry struct {
	ID      int64
	At      time.Time // time of the action
	Who     string    // name of the user who acted
	Deed    string    // machine-readable action, such as "blockUser"
	About   string    // target, such as "user alice" or "video 6b1f3a52-…"
	Account string    // the owner, if the target is a video
	Text    string    // the reason or the new value
}

// addLogEntry appends an audit log entry.
type addLogEntry struct {
	Who     string `json:"who"`
	Deed    string `json:"deed"`
	About   string `json:"about,omitempty"`
	Account string `json:"account,omitempty"`
	Text    string `json:"text,omitempty"`
}

func (addLogEntry) Kind() string { return "moderation.log.note/1" }

// Note appends an entry to the audit log. It ignores the entry's ID and At fields. Entries cannot
// be changed, and are deleted only when they expire.
func (m *Moderation) Note(ctx context.Context, entry AuditEntry) error {
	cmd := addLogEntry{
		Who:     entry.Who,
		Deed:    entry.Deed,
		About:   sanitize(entry.About, maxLine),
		Account: sanitize(entry.Account, maxURL),
		Text:    sanitize(entry.Text, maxText),
	}
	// Use version 2 of the command, or version 1 while some nodes do not support it.
	_, err := state.Newest(ctx, m.proposer, addLogEntryV2(cmd), cmd)
	return err
}

func (n addLogEntry) Apply(tx *state.Tx) (any, error) {
	if _, err := tx.Exec(`DELETE FROM moderation_log WHERE id IN (SELECT id FROM moderation_log ORDER BY id LIMIT ?) AND at < ?`,
		expireBatchSize, tx.Now().Add(-logRetention).UnixMilli()); err != nil {
		return nil, err
	}
	return addLogEntryV2(n).Apply(tx)
}

// addLogEntryV2 is like addLogEntry but deletes no old entries, because the clock may be wrong.
// Package expiry deletes them.
type addLogEntryV2 addLogEntry

func (addLogEntryV2) Kind() string { return "moderation.log.note/2" }

func (n addLogEntryV2) Apply(tx *state.Tx) (any, error) {
	id, err := tx.NextID("moderation log")
	if err != nil {
		return nil, err
	}
	_, err = tx.Exec(`INSERT INTO moderation_log (id, at, who, deed, about, account, text) VALUES (?, ?, ?, ?, ?, ?, ?)`,
		id, tx.Now().UnixMilli(), n.Who, n.Deed, n.About, n.Account, n.Text)
	return id, err
}

// AuditFilter selects the audit log entries to list.
type AuditFilter struct {
	Part
	Who    string
	About  string // exact match
	Search string
}

// AuditLog returns a page of the audit log, newest first, and the total number of matches.
func (m *Moderation) AuditLog(ctx context.Context, query AuditFilter) ([]AuditEntry, int, error) {
	var f filter
	f.add(query.Who != "", "who = ?", query.Who)
	f.add(query.About != "", "about = ?", query.About)
	f.add(query.Search != "", "instr(search_fold(who || ' ' || deed || ' ' || about || ' ' || text), search_fold(?)) > 0", query.Search)
	return listPage(ctx, m, func(s scanner) (d AuditEntry, err error) {
		var at int64
		err = s.Scan(&d.ID, &at, &d.Who, &d.Deed, &d.About, &d.Account, &d.Text)
		d.At = state.Time(at)
		return d, err
	}, "id, at, who, deed, about, account, text", "moderation_log", f, query.Part)
}
