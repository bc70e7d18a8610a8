package remarks

import (
	"context"
	"fmt"
	"strconv"
	"strings"
	"time"
	"unicode"

	"shoal/cluster/state"
)

// MaxText is how long a comment may be, in characters: a page of a book. One from elsewhere is cut.
const MaxText = 3000

// Bounds. What strangers say is kept on every node: rows of some 400 bytes, of 13,000 at most. The commands count by them, so that
// other bounds, once these are released, are other commands. Nobody's share is so large that others find no room.
const (
	maxURL           = 2000  // characters, as in the field's validators
	maxName          = 500   // of name@host
	maxDisplay       = 120   // of what somebody is called
	mostOfVideo      = 5_000 // comments
	mostOfOthers     = 4_000 // places among them that comments from elsewhere can take: who speaks for many hosts silences nobody here
	mostOfAuthor     = 200   // of one on a video
	mostOfHostHere   = 1_000 // of one host on a video
	mostOfHost       = 20_000
	mostDeleted      = 10_000  // deleted ones, which the others do not count, whose places are kept; beside them those that answers hang on
	sweepEach        = 1_000   // comments from one sweep of the deleted ones to the next
	mostRatings      = 100_000 // of a video
	mostRatingsThere = 50_000  // of one host
	mostRatingsInAll = 500_000
	// maxLetter is how long an activity is that is passed on as it came, and letters how many are kept for that: who asks later
	// finds the comment in the video's collection.
	maxLetter = 32 << 10
	letters   = 1_000
	// What was taken back before it came is remembered for a while: so much in all, and of one host.
	undoneFor    = time.Hour
	mostUndone   = 5_000
	undoneOfHost = 100
)

// mostForeign must be the same on every node. It is a variable only so that tests can lower it.
var mostForeign = 50_000 // from elsewhere, on all videos

// What is refused. errors.Is compares their codes.
var (
	ErrNotFound = &state.Refusal{Code: "comment_not_found", Text: "Comment not found. Reload the page."}
	ErrInvalid  = &state.Refusal{Code: "comment_invalid", Text: fmt.Sprintf("A comment must be 1 to %d characters long.", MaxText)}
	ErrFull     = &state.Refusal{Code: "comments_full", Text: "The comment limit has been reached. Delete some comments first."}
	// ErrUndone refuses what was taken back before it came.
	ErrUndone = &state.Refusal{Code: "comment_undone", Text: "This comment has already been deleted."}
	ErrVideo  = &state.Refusal{Code: "comment_video", Text: "This video no longer exists."}
)

// State is how a comment stands.
type State int

// The states.
const (
	Seen    State = iota // by whoever may see the video
	Held                 // until it is approved
	Deleted              // a place that answers hang on
)

// Author is who said something.
type Author struct {
	// Name is that of an account here, or "name@host".
	Name string
	// URL is the id of an actor of another instance, "" for ours.
	URL string
	// Display is what it calls itself. For an account here it is read, as is ID, but not written: the catalog has both.
	Display string
	ID      int64
}

// who is what authors are told apart by.
func (a Author) who() string {
	if a.URL != "" {
		return a.URL
	}
	return a.Name
}

// host is that of an actor of another instance, "" for ours.
func (a Author) host() string {
	_, host, _ := strings.Cut(a.Name, "@")
	return host
}

func (a Author) valid() bool {
	return a.Name != "" && len(a.Name) <= maxName && len(a.URL) <= maxURL && (a.URL == "") == (a.host() == "")
}

// Comment is what somebody said of a video, or answered to a comment.
type Comment struct {
	ID      int64
	Video   string // UUID
	Thread  int64  // the comment that it all began with; ID if it is that
	ReplyTo int64  // the comment that is answered, 0 for none
	Author  Author // empty if State is Deleted
	URL     string // its id, for one of another instance
	State   State
	Text    string // as it was typed; never HTML
	// Approval is the id of the activity by which the video's instance approved one of ours; "" if there is none.
	Approval string
	Created  time.Time
	Updated  time.Time // likewise; when it was deleted, if it is
	// Replies are how many comments of its thread can be seen beside it, if it has begun it, OwnerReplies those of the video's account.
	Replies      int
	OwnerReplies int
}

// Subject is the name of a comment among the news.
func (c *Comment) Subject() string { return c.Video + subject + strconv.FormatInt(c.ID, 10) }

const subject = "/comments/"

// ParseSubject takes a Subject apart; false for other news.
func ParseSubject(s string) (video string, id int64, ok bool) {
	video, number, ok := strings.Cut(s, subject)
	if !ok {
		return "", 0, false
	}
	id, err := strconv.ParseInt(number, 10, 64)
	return video, id, err == nil
}

// Remarks changes and reads what is said. It is safe for concurrent use.
type Remarks struct {
	proposer state.Proposer
	reader   state.Reader
}

// New makes it over the state.
func New(p state.Proposer, r state.Reader) *Remarks { return &Remarks{p, r} }

// propose brings a command into the log, if the tables are there.
func propose[R any](ctx context.Context, r *Remarks, c state.Command) (R, error) {
	var none R
	there := false
	if err := r.read(ctx, func(state.Querier) error { there = true; return nil }); err != nil {
		return none, err
	}
	if !there {
		return none, state.ErrNotYet
	}
	return state.Do[R](ctx, r.proposer, c)
}

// read runs queries, unless the tables are not there yet: in a cluster that is upgraded they come when all nodes know them.
func (r *Remarks) read(ctx context.Context, do func(state.Querier) error) error {
	return r.reader.Read(ctx, func(q state.Querier) error {
		there, err := state.HasTable(ctx, q, "remark")
		if err != nil || !there {
			return err
		}
		return do(q)
	})
}

// Tidy brings a text into the form in which comments are kept: no control characters, no space around, no rows of empty lines, and
// not longer than it may be.
func Tidy(text string) string {
	text = strings.Map(func(r rune) rune {
		if r != '\n' && r != '\t' && unicode.IsControl(r) || unicode.Is(unicode.Bidi_Control, r) {
			return -1
		}
		return r
	}, strings.ToValidUTF8(strings.ReplaceAll(text, "\r\n", "\n"), "\uFFFD"))
	text = strings.TrimSpace(text)
	for strings.Contains(text, "\n\n\n") {
		text = strings.ReplaceAll(text, "\n\n\n", "\n\n")
	}
	return cut(text, MaxText)
}

// cut shortens a text to so many characters.
func cut(text string, most int) string {
	n := 0
	for i := range text {
		if n++; n > most {
			return strings.TrimSpace(text[:i])
		}
	}
	return text
}
