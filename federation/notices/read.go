package notices

import (
	"context"
	"slices"

	"shoal/cluster/state"
)

// maxReadMarks limits how many notifications a user can mark as read individually. It exceeds the
// number of notifications that can be listed at once. A Raft command enforces it, so changing it
// requires a new command.
const maxReadMarks = 1000

// Read marks notifications as read by ID. It ignores notifications that are already read or belong
// to other users.
func (n *Notices) Read(ctx context.Context, user Reader, ids ...int64) error {
	all, err := n.listAll(ctx, user)
	if err != nil {
		return err
	}
	var unread []int64
	for i := range all {
		if !all[i].Read && slices.Contains(ids, all[i].ID) {
			unread = append(unread, all[i].ID)
		}
	}
	if len(unread) == 0 {
		return nil
	}
	return n.propose(ctx, markRead{user.User, unread})
}

// markRead marks some of a user's notifications as read.
type markRead struct {
	User int64   `json:"user"`
	IDs  []int64 `json:"ids"`
}

func (markRead) Kind() string { return "notices.notice.read/1" }

func (m markRead) Apply(tx *state.Tx) (any, error) {
	// Selecting from the user table makes the insert do nothing if the user has been deleted.
	for _, id := range m.IDs {
		if _, err := tx.Exec(`INSERT INTO notice_read (user, id, at) SELECT id, ?2, ?3 FROM user WHERE id = ?1
			ON CONFLICT (user, id) DO UPDATE SET at = excluded.at`, m.User, id, tx.Now().UnixMilli()); err != nil {
			return nil, err
		}
	}
	// Keep only the user's newest maxReadMarks marks.
	_, err := tx.Exec(`DELETE FROM notice_read WHERE user = ?1
		AND id IN (SELECT id FROM notice_read WHERE user = ?1 ORDER BY at DESC, id DESC LIMIT -1 OFFSET ?2)`, m.User, maxReadMarks)
	return nil, err
}

// ReadAll marks all of a user's notifications as read.
func (n *Notices) ReadAll(ctx context.Context, user Reader) error {
	unread := false
	_, total, err := n.List(ctx, user, Filter{Read: &unread})
	if err != nil {
		return err
	}
	if total == 0 {
		return nil
	}
	return n.propose(ctx, markAllRead{user.User})
}

// markAllRead marks all of a user's notifications as read.
type markAllRead struct {
	User int64 `json:"user"`
}

func (markAllRead) Kind() string { return "notices.reader.read/1" }

func (m markAllRead) Apply(tx *state.Tx) (any, error) {
	// Replace the individual marks (notice_read) with the time up to which the user has read
	// everything (notice_reader).
	if _, err := tx.Exec(`DELETE FROM notice_read WHERE user = ?`, m.User); err != nil {
		return nil, err
	}
	_, err := tx.Exec(`INSERT INTO notice_reader (user, at) SELECT id, ?2 FROM user WHERE id = ?1
		ON CONFLICT (user) DO UPDATE SET at = excluded.at`, m.User, tx.Now().UnixMilli())
	return nil, err
}

// Unwanted lists the notification kinds that a user has disabled.
func (n *Notices) Unwanted(ctx context.Context, user int64) ([]Kind, error) {
	return state.Get(ctx, n.reader, func(q state.Querier) ([]Kind, error) {
		query := `SELECT kind FROM notice_unwanted WHERE user = ? ORDER BY kind`
		return state.List(ctx, q, "notification types", state.ScanColumn[Kind], query, user)
	})
}

// SetUnwanted replaces the notification kinds that a user has disabled.
func (n *Notices) SetUnwanted(ctx context.Context, user int64, kinds []Kind) error {
	current, err := n.Unwanted(ctx, user)
	if err != nil {
		return err
	}
	kinds = slices.Clone(kinds)
	slices.Sort(kinds)
	kinds = slices.Compact(kinds)
	if slices.Equal(kinds, current) {
		return nil
	}
	return n.propose(ctx, setDisabledKinds{user, kinds})
}

// setDisabledKinds replaces a user's disabled kinds.
type setDisabledKinds struct {
	User  int64  `json:"user"`
	Kinds []Kind `json:"kinds"`
}

func (setDisabledKinds) Kind() string { return "notices.unwanted.set/1" }

func (s setDisabledKinds) Apply(tx *state.Tx) (any, error) {
	if _, err := tx.Exec(`DELETE FROM notice_unwanted WHERE user = ?`, s.User); err != nil {
		return nil, err
	}
	for _, k := range s.Kinds {
		if _, err := tx.Exec(`INSERT INTO notice_unwanted (user, kind) SELECT id, ?2 FROM user WHERE id = ?1`, s.User, k); err != nil {
			return nil, err
		}
	}
	return nil, nil
}
