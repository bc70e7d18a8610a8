package mirrors

import (
	"context"
	"fmt"
	"strconv"
	"strings"
	"time"

	"shoal/cluster/state"
)

// Limits on the mirrors that remote instances offer. Every node stores each mirror in a row of
// about 500 bytes, plus its activity. Raft commands enforce the counts, so changing a released
// limit requires a new command.
const (
	maxURL          = 500 // bytes
	maxName         = 500 // bytes of name@host
	maxActivitySize = 16 << 10
	maxPerVideo     = 16 // a player picks one mirror per segment, so more mirrors would not help
	maxPerHost      = 500
	maxTotal        = 5_000
	maxHosts        = 100 // in Rules.Hosts
)

// Errors returned by this package. errors.Is compares their codes.
var (
	ErrNotFound = &state.Refusal{Code: "mirror_not_found", Text: "Mirror not found."}
	ErrInvalid  = &state.Refusal{Code: "mirror_invalid", Text: "A mirror must have a unique URL on its own instance."}
	ErrFull     = &state.Refusal{Code: "mirrors_full", Text: "The mirror limit has been reached."}
	ErrVideo    = &state.Refusal{
		Code: "mirror_video",
		Text: "The video cannot be mirrored because it does not exist or the stream is offline.",
	}
	ErrRules = &state.Refusal{
		Code: "mirror_rules",
		Text: fmt.Sprintf("Enter up to %d valid hostnames, such as peertube.example.org.", maxHosts),
	}
)

// Mirror is a copy of a video's files on another instance.
type Mirror struct {
	URL     string    // ID of the CacheFile
	Video   string    // UUID
	Actor   string    // URL of the offering actor
	Name    string    // that actor's name@host
	Base    string    // base URL of the files, without a trailing slash
	Expires time.Time // zero for never
}

// Host returns the offering actor's host.
func (m *Mirror) Host() string {
	_, host, _ := strings.Cut(m.Name, "@")
	return host
}

// Activities about the mirrors of a video are stored in numbered slots, so that they can be
// forwarded to followers (see storeActivity). Each slot has an entry in the change log, whose key
// (its subject) is "UUID/mirrors/SLOT". subjectSeparator is the middle part of that key.
const subjectSeparator = "/mirrors/"

// parseSubject parses the subject of a change log entry. The ok result is false if the entry is not
// about a mirror.
func parseSubject(s string) (video string, slot int, ok bool) {
	video, number, ok := strings.Cut(s, subjectSeparator)
	if !ok {
		return "", 0, false
	}
	slot, err := strconv.Atoi(number)
	return video, slot, err == nil
}

// Mirrors reads and changes the mirror state. It is safe for concurrent use.
type Mirrors struct {
	proposer state.Proposer
	reader   state.Reader
	// These access the tables of this instance's own mirror offers. Those tables were added in
	// schema version 2, so their existence is checked separately.
	offerProposer state.Proposer
	offerReader   state.Reader

	now   func() time.Time
	cache mirrorCache
}

// New returns a Mirrors backed by the replicated state. now is the clock used for expiry.
func New(p state.Proposer, r state.Reader, now func() time.Time) *Mirrors {
	return &Mirrors{
		proposer: state.TableProposer(p, r, "mirror"), reader: state.TableReader(r, "mirror"),
		offerProposer: state.TableProposer(p, r, "mirror_offer"), offerReader: state.TableReader(r, "mirror_offer"),
		now: now,
	}
}

const columns = `url, video, actor, name, base, expires`

func scanMirror(r state.Row) (m Mirror, err error) {
	var expires int64
	err = r.Scan(&m.URL, &m.Video, &m.Actor, &m.Name, &m.Base, &expires)
	m.Expires = state.Time(expires)
	return m, err
}

// Of returns the base URLs of the unexpired mirrors of the video with the given UUID.
func (m *Mirrors) Of(ctx context.Context, video string) ([]string, error) {
	return state.Get(ctx, m.reader, func(q state.Querier) ([]string, error) {
		query := `SELECT base FROM mirror WHERE video = ? AND (expires = 0 OR expires > ?) ORDER BY url`
		return state.List(ctx, q, "mirrors", state.ScanColumn[string], query, video, m.now().UnixMilli())
	})
}

// get returns a mirror by ID, or ErrNotFound.
func (m *Mirrors) get(ctx context.Context, url string) (Mirror, error) {
	return state.Find(ctx, m.reader, ErrNotFound, func(q state.Querier) (Mirror, error) {
		return state.One(ctx, q, "mirror", ErrNotFound, scanMirror, `SELECT `+columns+` FROM mirror WHERE url = ?`, url)
	})
}
