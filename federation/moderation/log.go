package moderation

import (
	"context"
	"time"

	"shoal/cluster/state"
)

const (
	// loggedFor is how long a deed is remembered.
	loggedFor = 5 * 365 * 24 * time.Hour
	// agedAtOnce is how many old deeds go with a new one: a clock that is years ahead for a moment does not cost the log.
	agedAtOnce = 2
)

// Deed is what a moderator or an admin did.
type Deed struct {
	ID      int64
	At      time.Time
	Who     string // name
	Deed    string // what, for programs: "blockUser"
	About   string // to whom or what: "user alice", "video 6b1f3a52-…"
	Account string // whose that was, if it was a video
	Text    string // the reason, or what was set
}

// noteDeed writes a deed down.
type noteDeed struct {
	Who     string `json:"who"`
	Deed    string `json:"deed"`
	About   string `json:"about,omitempty"`
	Account string `json:"account,omitempty"`
	Text    string `json:"text,omitempty"`
}

func (noteDeed) Kind() string { return "moderation.log.note/1" }

// Note writes a deed into the log, by Who, Deed, About, Account and Text. There is no way to change or delete one.
func (m *Moderation) Note(ctx context.Context, d Deed) error {
	n := noteDeed{d.Who, d.Deed, clean(d.About, maxLine), clean(d.Account, maxURL), clean(d.Text, maxText)}
	_, err := propose[int64](ctx, m, noteDeedV2(n), n)
	return err
}

func (n noteDeed) Apply(tx *state.Tx) (any, error) {
	if _, err := tx.Exec(`DELETE FROM moderation_log WHERE id IN (SELECT id FROM moderation_log ORDER BY id LIMIT ?) AND at < ?`,
		agedAtOnce, tx.Now().Add(-loggedFor).UnixMilli()); err != nil {
		return nil, err
	}
	return noteDeedV2(n).Apply(tx)
}

// noteDeedV2 leaves old entries to package expiry, because a date may be wrong.
type noteDeedV2 noteDeed

func (noteDeedV2) Kind() string { return "moderation.log.note/2" }

func (n noteDeedV2) Apply(tx *state.Tx) (any, error) {
	id, err := tx.NextID("moderation log")
	if err != nil {
		return nil, err
	}
	_, err = tx.Exec(`INSERT INTO moderation_log (id, at, who, deed, about, account, text) VALUES (?, ?, ?, ?, ?, ?, ?)`,
		id, tx.Now().UnixMilli(), n.Who, n.Deed, n.About, n.Account, n.Text)
	return id, err
}

// DeedFilter says which deeds are listed, the newest first.
type DeedFilter struct {
	Part
	Who    string
	About  string // exactly
	Search string
}

// Deeds lists what was done, and counts what the filter lets through.
func (m *Moderation) Deeds(ctx context.Context, by DeedFilter) ([]Deed, int, error) {
	var f filter
	f.add(by.Who != "", "who = ?", by.Who)
	f.add(by.About != "", "about = ?", by.About)
	f.add(by.Search != "", "instr(search_fold(who || ' ' || deed || ' ' || about || ' ' || text), search_fold(?)) > 0", by.Search)
	return list(ctx, m, func(s scanner) (d Deed, err error) {
		var at int64
		err = s.Scan(&d.ID, &at, &d.Who, &d.Deed, &d.About, &d.Account, &d.Text)
		d.At = moment(at)
		return d, err
	}, "id, at, who, deed, about, account, text", "moderation_log", f, by.Part)
}
