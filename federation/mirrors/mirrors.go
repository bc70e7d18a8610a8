package mirrors

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

	"shoal/cluster/state"
)

// Bounds. What strangers offer is kept on every node: rows of some 500 bytes, and their letters. The commands count by them, so that
// other bounds, once these are released, are other commands.
const (
	maxURL      = 500 // bytes
	maxName     = 500 // bytes of name@host
	maxLetter   = 16 << 10
	mostOfVideo = 16 // a player chooses one for each segment: more do not make it faster
	mostOfHost  = 500
	mostAtAll   = 5_000
	mostHosts   = 100 // that are chosen
)

// What is refused. errors.Is compares their codes.
var (
	ErrNotFound = &state.Refusal{Code: "mirror_not_found", Text: "Mirror not found."}
	ErrInvalid  = &state.Refusal{Code: "mirror_invalid", Text: "A mirror must have a unique URL on its own instance."}
	ErrFull     = &state.Refusal{Code: "mirrors_full", Text: "The mirror limit has been reached."}
	ErrVideo    = &state.Refusal{Code: "mirror_video", Text: "The video cannot be mirrored because it does not exist or the stream is offline."}
	ErrRules    = &state.Refusal{Code: "mirror_rules", Text: fmt.Sprintf("Enter up to %d valid hostnames, such as peertube.example.org.", mostHosts)}
)

// Mirror is a copy of a video's files on another instance.
type Mirror struct {
	URL     string // its id
	Video   string // UUID
	Actor   string // URL of who offers it
	Name    string // of it: name@host
	Base    string // where the files are; without a slash at the end
	Expires time.Time
}

// Host is that of who offers it.
func (m *Mirror) Host() string {
	_, host, _ := strings.Cut(m.Name, "@")
	return host
}

// subject is what stands between a video and a place of its letters in the names of news.
const subject = "/mirrors/"

// parseSubject takes the name of news apart; false for other news.
func parseSubject(s string) (video string, place int, ok bool) {
	video, number, ok := strings.Cut(s, subject)
	if !ok {
		return "", 0, false
	}
	place, err := strconv.Atoi(number)
	return video, place, err == nil
}

// Mirrors changes and reads them. Safe for concurrent use.
type Mirrors struct {
	proposer state.Proposer
	reader   state.Reader
	now      func() time.Time
	shelf    shelf
}

// New makes it over the state. now is the time by which mirrors expire.
func New(p state.Proposer, r state.Reader, now func() time.Time) *Mirrors {
	return &Mirrors{proposer: p, reader: r, now: now}
}

// propose brings a command into the log, if the tables are there.
func propose[R any](ctx context.Context, m *Mirrors, c state.Command) (R, error) {
	var none R
	there := false
	if err := m.read(ctx, func(state.Querier) error { there = true; return nil }); err != nil {
		return none, err
	}
	if !there {
		return none, state.ErrNotYet
	}
	return state.Do[R](ctx, m.proposer, c)
}

// read runs queries, unless the tables are not there yet: in a cluster that is upgraded they come when all nodes know them.
func (m *Mirrors) read(ctx context.Context, do func(state.Querier) error) error {
	return m.reader.Read(ctx, func(q state.Querier) error {
		there, err := state.HasTable(ctx, q, "mirror")
		if err != nil || !there {
			return err
		}
		return do(q)
	})
}

// value reads one value.
func value[T any](ctx context.Context, q state.Querier, query string, args ...any) (v T, err error) {
	if err = q.QueryRowContext(ctx, query, args...).Scan(&v); err != nil {
		err = fmt.Errorf("read mirrors: %w", err)
	}
	return v, err
}

const columns = `url, video, actor, name, base, expires`

func scan(r state.Row) (m Mirror, err error) {
	var expires int64
	err = r.Scan(&m.URL, &m.Video, &m.Actor, &m.Name, &m.Base, &expires)
	if expires != 0 {
		m.Expires = time.UnixMilli(expires).UTC()
	}
	return m, err
}

// Of lists the folders where a video's files are, too, by its UUID.
func (m *Mirrors) Of(ctx context.Context, video string) (bases []string, err error) {
	err = m.read(ctx, func(q state.Querier) (err error) {
		bases, err = state.List(ctx, q, "mirrors", func(r state.Row) (base string, err error) {
			err = r.Scan(&base)
			return base, err
		}, `SELECT base FROM mirror WHERE video = ? AND (expires = 0 OR expires > ?) ORDER BY url`, video, m.now().UnixMilli())
		return err
	})
	return bases, err
}

// get reads one by its id. ErrNotFound.
func (m *Mirrors) get(ctx context.Context, url string) (found Mirror, err error) {
	err = ErrNotFound
	if e := m.read(ctx, func(q state.Querier) error {
		found, err = scan(q.QueryRowContext(ctx, `SELECT `+columns+` FROM mirror WHERE url = ?`, url))
		return nil
	}); e != nil {
		return found, e
	}
	if errors.Is(err, sql.ErrNoRows) {
		err = ErrNotFound
	}
	return found, err
}

func millis(t time.Time) int64 {
	if t.IsZero() {
		return 0
	}
	return t.UnixMilli()
}
