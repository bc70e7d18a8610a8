package redate

import (
	"context"
	"fmt"
	"strings"
	"time"

	"shoal/cluster/state"
)

// Register adds the package's commands.
func Register(reg *state.Registry) {
	reg.AddSince(state.CommandSet030, shift{})
	reg.AddSince(state.CommandSet050, shiftV2{})
}

// shift is the command that corrects dates after a clock step. It adds the offset By to every date
// in the range [From, To], and to the start of every running broadcast. Times are Unix
// milliseconds.
type shift struct {
	From int64 `json:"from"`
	To   int64 `json:"to"`
	By   int64 `json:"by"`
	// Now, if not 0, is the time to which the cluster's clock is set back.
	Now int64 `json:"now,omitempty"`
}

func (shift) Kind() string { return "redate.shift/1" }

const (
	// SQL conditions for the entries of updates. ?1 and ?2 are shift.From and shift.To. localVideo
	// excludes remote videos, whose dates come from other instances. sessionInRange also matches a
	// running session (end_at = 0) that started before the range.
	inRange        = ` BETWEEN ?1 AND ?2`
	localVideo     = ` AND id NOT IN (SELECT video_id FROM elsewhere_video)`
	sessionInRange = `(start_at` + inRange + ` OR end_at = 0 AND start_at <= ?2)`
)

// updates lists the SET and WHERE clauses of the shift command. Adding a table requires a new
// version of the command. ?1 to ?4 are From, To, By and Now. Dividing by 60000 converts
// milliseconds to minutes. A "remark" is a comment, and an empty host marks a local one. In
// session_continuation, first_start is the start of a broadcast that has several sessions.
var updates = []struct{ table, change string }{
	{"video", `created = created + ?3 WHERE created` + inRange + localVideo},
	{"video", `updated = updated + ?3 WHERE updated` + inRange + localVideo},
	{"video", `published = published + ?3 WHERE (published` + inRange + ` OR published <= ?2
		AND id IN (SELECT video_id FROM session WHERE end_at = 0))` + localVideo},
	{"session_continuation", `first_start = first_start + ?3 WHERE first_start` + inRange + ` OR first_start <= ?2
		AND first IN (SELECT k.first FROM session_continuation k JOIN session s ON s.uuid = k.session WHERE s.end_at = 0)`},
	// The minute is in the primary key, so moving a row could collide with a row that has not moved
	// yet. The first update therefore stores the new minutes as negative numbers, and the second
	// update makes them positive again.
	{"attendance", `minute = -(minute + ?3 / 60000) - 1 WHERE minute <= ?2 / 60000
		AND session IN (SELECT uuid FROM session WHERE ` + sessionInRange + `)`},
	{"attendance", `minute = -minute - 1 WHERE minute < 0`},
	{"session", `start_at = start_at + ?3 WHERE ` + sessionInRange},
	{"session", `end_at = end_at + ?3 WHERE end_at` + inRange},
	{"recording", `made = made + ?3 WHERE made` + inRange},
	{"token", `created = created + ?3, access_expires = access_expires + ?3,
		refresh_expires = refresh_expires + ?3 WHERE created` + inRange},
	// A join token has no creation date, so its expiry is moved only when the cluster's clock is
	// set back. A token's lifetime is thus never extended.
	{"member_token", `expires = expires + ?3 WHERE ?4 <> 0`},
	{"member", `joined = joined + ?3 WHERE joined` + inRange},
	{"remark", `created = created + ?3 WHERE host = '' AND created` + inRange},
	{"remark", `updated = updated + ?3 WHERE host = '' AND updated` + inRange},
	{"notice", `at = at + ?3 WHERE at` + inRange},
	{"notice_reader", `at = at + ?3 WHERE at` + inRange},
	{"notice_read", `at = at + ?3 WHERE at` + inRange},
	{"moderation_log", `at = at + ?3 WHERE at` + inRange},
	{"moderation_request", `created = created + ?3 WHERE created` + inRange},
	{"moderation_request", `updated = updated + ?3 WHERE updated` + inRange},
	{"copy_gone", `at = at + ?3 WHERE at` + inRange},
	{"play", `at = at + ?3 WHERE at` + inRange},
}

func (c shift) Apply(tx *state.Tx) (any, error) {
	c.From = max(c.From, 1) // 0 means no date
	if err := c.renameReplays(tx); err != nil {
		return nil, err
	}
	for _, u := range updates {
		ok, err := state.HasTable(context.Background(), tx, u.table)
		if ok {
			verb := `UPDATE `
			// A moved minute can land on one that is already stored, and then replaces it.
			if u.table == "attendance" {
				verb = `UPDATE OR REPLACE `
			}
			_, err = tx.Exec(verb+u.table+` SET `+u.change, c.From, c.To, c.By, c.Now)
		}
		if err != nil {
			return nil, fmt.Errorf("move dates of %s: %w", u.table, err)
		}
	}
	if c.Now != 0 {
		tx.SetNow(time.UnixMilli(c.Now).UTC())
	}
	return nil, nil
}

// renameReplays corrects the date in the default names of permanent streams' replays.
func (c shift) renameReplays(tx *state.Tx) error {
	type replay struct {
		id, start int64
		name      string
	}
	replays, err := state.List(context.Background(), tx, "replays", func(row state.Row) (r replay, err error) {
		err = row.Scan(&r.id, &r.start, &r.name)
		return r, err
	}, `SELECT v.id, s.start_at, v.name FROM session s JOIN video v ON v.uuid = s.replay
		WHERE s.start_at`+inRange+` ORDER BY s.id`,
		c.From, c.To)
	if err != nil {
		return err
	}
	suffix := func(start int64) string { return time.UnixMilli(start).UTC().Format(" - 2006-01-02 15:04 UTC") }
	for _, r := range replays {
		if name, ok := strings.CutSuffix(r.name, suffix(r.start)); ok {
			if _, err := tx.Exec(`UPDATE video SET name = ? WHERE id = ?`, name+suffix(r.start+c.By), r.id); err != nil {
				return err
			}
		}
	}
	return nil
}
