package comments

import (
	"fmt"
	"strconv"
	"strings"
	"time"
	"unicode"

	"shoal/cluster/state"
	"shoal/internal/sys/memo"
)

// MaxTextLength is the maximum length of a comment, in characters. Longer remote comments are
// truncated.
const MaxTextLength = 3000

// Limits. Remote comments are stored on every node, in rows of typically 400 bytes and at most
// 13,000 bytes. The limits keep any one author or host from using up all the space. Raft commands
// enforce these values and must behave the same in every release, so changing a value requires a
// new command.
const (
	maxURL      = 2000  // characters, as in other ActivityPub servers
	maxName     = 500   // of name@host
	maxDisplay  = 120   // of a display name
	maxPerVideo = 5_000 // comments per video
	// Remote comments are refused once a video has this many comments, so that someone who controls
	// many hosts cannot crowd out local users.
	remoteCutoffPerVideo = 4_000
	maxPerAuthor         = 200   // per author and video
	maxPerHostAndVideo   = 1_000 // per host and video
	maxPerHost           = 20_000
	// maxTombstones is the number of tombstones to keep, in addition to tombstones that have
	// replies. Tombstones do not count towards the other limits.
	maxTombstones     = 10_000
	commentsPerSweep  = 1_000   // comments between two sweeps of tombstones
	maxRatings        = 100_000 // per video
	maxRatingsPerHost = 50_000  // per host
	maxRatingsTotal   = 500_000
	// maxActivitySize is the maximum size of an activity that is stored for forwarding, and
	// maxStoredActivities is how many of the latest comments keep their activity. An instance that
	// misses a forwarded activity can find the comment in the video's collection.
	maxActivitySize     = 32 << 10
	maxStoredActivities = 1_000
	// A deletion that arrives before its comment or rating is remembered for undoneTTL. The other
	// two values limit such records in total and per host.
	undoneTTL        = time.Hour
	maxUndone        = 5_000
	maxUndonePerHost = 100
)

// maxRemoteComments must be the same on every node. It is a variable only so that tests can lower
// it.
var maxRemoteComments = 50_000 // remote comments on all videos

// Errors. errors.Is compares their codes.
var (
	ErrNotFound = &state.Refusal{Code: "comment_not_found", Text: "Comment not found. Reload the page."}
	ErrInvalid  = &state.Refusal{Code: "comment_invalid", Text: fmt.Sprintf("A comment must be 1 to %d characters long.", MaxTextLength)}
	ErrFull     = &state.Refusal{Code: "comments_full", Text: "The comment limit has been reached. Delete some comments first."}
	// ErrAlreadyDeleted rejects a comment whose deletion arrived first.
	ErrAlreadyDeleted = &state.Refusal{Code: "comment_undone", Text: "This comment has already been deleted."}
	ErrVideoNotFound  = &state.Refusal{Code: "comment_video", Text: "This video no longer exists."}
)

// State is a comment's moderation state.
type State int

// The states.
const (
	Visible State = iota // visible to everyone who may see the video
	Held                 // awaiting approval
	Deleted              // a tombstone, kept as the parent of its replies
)

// Author is the author of a comment or rating.
type Author struct {
	// Name is a local account's name, or "name@host".
	Name string
	// URL is the ActivityPub ID of a remote actor, or "" for a local account.
	URL string
	// Display is the display name. For a local account, Display and ID are read from the catalog,
	// and any stored value is ignored.
	Display string
	ID      int64
}

// key returns the key that identifies an author: a remote actor's URL or a local account's name.
func (a Author) key() string {
	if a.URL != "" {
		return a.URL
	}
	return a.Name
}

// host returns a remote actor's host, or "" for a local account.
func (a Author) host() string {
	_, host, _ := strings.Cut(a.Name, "@")
	return host
}

// valid checks the lengths, and that an author has a URL if and only if the name has a host.
func (a Author) valid() bool {
	return a.Name != "" && len(a.Name) <= maxName && len(a.URL) <= maxURL && (a.URL == "") == (a.host() == "")
}

// Comment is a comment on a video, or a reply to another comment.
type Comment struct {
	ID      int64
	Video   string // UUID
	Thread  int64  // ID of the top-level comment, which may be this one
	ReplyTo int64  // ID of the parent comment; 0 for none
	Author  Author // empty if State is Deleted
	URL     string // ActivityPub ID, if remote
	State   State
	Text    string // as typed; never HTML
	// Approval is the ID of the activity with which a remote video's instance approved a local
	// comment, or "" if there is none.
	Approval string
	Created  time.Time
	Updated  time.Time // time of the last edit, or of the deletion
	// For a top-level comment, Replies counts the visible replies in its thread, and OwnerReplies
	// counts the visible replies by the video's owner.
	Replies      int
	OwnerReplies int
}

const keySeparator = "/comments/"

// ParseChangeKey parses a comment's key in the change log (see catalog.News), which has the form
// VIDEO/comments/ID. It returns false for other keys.
func ParseChangeKey(s string) (video string, id int64, ok bool) {
	video, number, ok := strings.Cut(s, keySeparator)
	if !ok {
		return "", 0, false
	}
	id, err := strconv.ParseInt(number, 10, 64)
	return video, id, err == nil
}

// Store stores comments and ratings. It is safe for concurrent use.
type Store struct {
	proposer state.Proposer
	reader   state.Reader
	tallies  memo.Cache[string, map[string]Tally]
	threads  memo.Cache[threadsQuery, threadsPage]
}

// cachedVideos is the capacity of the caches, which serve the videos that a crowd is watching.
const cachedVideos = 32

// New returns a Store for the replicated state.
func New(p state.Proposer, r state.Reader) *Store {
	return &Store{
		proposer: state.TableProposer(p, r, "remark"),
		reader:   state.TableReader(r, "remark"),
		tallies:  memo.New[string, map[string]Tally](cachedVideos),
		threads:  memo.New[threadsQuery, threadsPage](cachedVideos),
	}
}

// Sanitize normalizes a comment's text. It removes control characters, surrounding space and
// repeated blank lines, and truncates the text to MaxTextLength.
func Sanitize(text string) string {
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
	return truncate(text, MaxTextLength)
}

// truncate truncates text to at most the given number of characters.
func truncate(text string, limit int) string {
	n := 0
	for i := range text {
		if n++; n > limit {
			return strings.TrimSpace(text[:i])
		}
	}
	return text
}
