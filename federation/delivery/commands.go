package delivery

import (
	"fmt"

	"shoal/cluster/state"
)

// Limits on direct activities, which are queued for a single inbox. A response to a Follow is about
// 1.5 kB.
const (
	maxDirectSize    = 16 << 10 // bytes
	maxDirectPerHost = 300      // queued for one host
	maxDirectTotal   = 3000
)

// Errors returned by Post.
var (
	ErrInvalid = &state.Refusal{
		Code: "letter_invalid",
		Text: "The activity cannot be sent because it is too large or its inbox URL is invalid.",
	}
	ErrFull = &state.Refusal{Code: "letter_full", Text: "The delivery queue for this instance is full. Try again later."}
)

// Register adds the tables and commands of delivery.
//
// The delivery_inbox table holds each inbox's position (see cursor) in the change log, which lists
// the local changes that all followers are sent. The delivery_letter table queues direct
// activities, each of which goes to a single inbox. The delivery_trouble table holds the failing
// hosts and inboxes (see failureRecord).
func Register(reg *state.Registry) {
	reg.AddSchema(state.Schema{Package: "delivery", Steps: []string{
		`CREATE TABLE delivery_inbox (
			url  TEXT PRIMARY KEY,
			seen INTEGER NOT NULL, -- the last of our news that it had
			even INTEGER NOT NULL -- the same, when it last had all that there was
		) STRICT, WITHOUT ROWID;
		CREATE TABLE delivery_letter (
			id    INTEGER PRIMARY KEY,
			host  TEXT NOT NULL,
			inbox TEXT NOT NULL,
			actor TEXT NOT NULL, -- who signs it
			body  BLOB NOT NULL
		) STRICT;
		CREATE INDEX delivery_letter_host ON delivery_letter (host, id);
		-- What does not work now: an inbox by its URL, or a host as a whole.
		CREATE TABLE delivery_trouble (
			subject  TEXT PRIMARY KEY,
			failures INTEGER NOT NULL,
			since    INTEGER NOT NULL, -- Unix milliseconds of the cluster's time
			next     INTEGER NOT NULL, -- likewise: when it is tried again
			error    TEXT NOT NULL
		) STRICT, WITHOUT ROWID;`,
	}})
	reg.Add(queueDirect{}, checkpoint{})
	reg.AddSince(state.CommandSet030, retryHost{})
}

// queueDirect is the command that queues a direct activity.
type queueDirect struct {
	Host  string `json:"host"`
	Inbox string `json:"inbox"`
	Actor string `json:"actor"`
	Body  []byte `json:"body"`
}

func (queueDirect) Kind() string { return "delivery.letter.post/1" }

func (d queueDirect) Apply(tx *state.Tx) (any, error) {
	if d.Host == "" || len(d.Inbox) > maxURL || len(d.Actor) > maxURL || len(d.Body) > maxDirectSize {
		return nil, ErrInvalid
	}
	var hostCount, total int
	query := `SELECT (SELECT count(*) FROM delivery_letter WHERE host = ?), (SELECT count(*) FROM delivery_letter)`
	err := tx.QueryRow(query, d.Host).Scan(&hostCount, &total)
	switch {
	case err != nil:
		return nil, fmt.Errorf("count queued activities: %w", err)
	case hostCount >= maxDirectPerHost:
		return nil, ErrFull
	case total >= maxDirectTotal:
		// Drop the oldest direct activity. Its host is evidently unreachable, because activities
		// for reachable hosts are sent within seconds.
		if _, err := tx.Exec(`DELETE FROM delivery_letter WHERE id = (SELECT min(id) FROM delivery_letter)`); err != nil {
			return nil, err
		}
	}
	id, err := tx.NextID("delivery_letter")
	if err != nil {
		return nil, err
	}
	_, err = tx.Exec(`INSERT INTO delivery_letter (id, host, inbox, actor, body) VALUES (?, ?, ?, ?, ?)`,
		id, d.Host, d.Inbox, d.Actor, d.Body)
	return nil, err
}

// checkpoint is the command that records delivery progress. It is safe to repeat, even from a
// former leader, because a cursor never moves backwards.
type checkpoint struct {
	Left    []string        `json:"left,omitempty"`    // inboxes that no longer get public changes
	Seen    []cursor        `json:"seen,omitempty"`    // new and advanced cursors
	Letters []int64         `json:"letters,omitempty"` // delivered or abandoned direct activities
	Well    []string        `json:"well,omitempty"`    // hosts and inboxes that no longer fail
	Failing []failureRecord `json:"failing,omitempty"`
}

// cursor is an inbox's position in the change log. Seen is the sequence number of the last entry
// that the inbox received. Even is the value that Seen had when the inbox was last fully caught up.
type cursor struct {
	URL  string `json:"url"`
	Seen int64  `json:"seen"`
	Even int64  `json:"even"`
}

// failureRecord is the stored form of a failureState. Subject is a host name or inbox URL. Lasted
// is how long the subject has been failing, and Wait is the time until the next attempt. Both are
// durations, which checkpoint.Apply converts to times of the cluster's clock, so that the clocks of
// different nodes are never compared.
type failureRecord struct {
	Subject  string `json:"subject"`
	Failures int    `json:"failures"`
	Lasted   int64  `json:"lasted"` // milliseconds
	Wait     int64  `json:"wait"`   // milliseconds
	Error    string `json:"error"`
}

func (checkpoint) Kind() string { return "delivery.outcome.note/1" }

func (cp checkpoint) Apply(tx *state.Tx) (any, error) {
	for _, url := range cp.Left {
		if _, err := tx.Exec(`DELETE FROM delivery_inbox WHERE url = ?`, url); err != nil {
			return nil, err
		}
	}
	for _, c := range cp.Seen {
		if _, err := tx.Exec(`INSERT INTO delivery_inbox (url, seen, even) VALUES (?, ?, ?)
			ON CONFLICT (url) DO UPDATE SET seen = max(seen, excluded.seen), even = max(even, excluded.even)`,
			c.URL, c.Seen, c.Even); err != nil {
			return nil, err
		}
	}
	for _, id := range cp.Letters {
		if _, err := tx.Exec(`DELETE FROM delivery_letter WHERE id = ?`, id); err != nil {
			return nil, err
		}
	}
	now := tx.Now().UnixMilli()
	for _, subject := range cp.Well {
		if _, err := tx.Exec(`DELETE FROM delivery_trouble WHERE subject = ?`, subject); err != nil {
			return nil, err
		}
	}
	for _, f := range cp.Failing {
		if _, err := tx.Exec(`INSERT INTO delivery_trouble (subject, failures, since, next, error) VALUES (?, ?, ?, ?, ?)
			ON CONFLICT (subject) DO UPDATE SET failures = excluded.failures,
			since = excluded.since, next = excluded.next, error = excluded.error`,
			f.Subject, f.Failures, now-f.Lasted, now+f.Wait, f.Error); err != nil {
			return nil, err
		}
	}
	return nil, nil
}
