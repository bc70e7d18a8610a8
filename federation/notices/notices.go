package notices

import (
	"context"
	"time"

	"shoal/cluster/state"
)

// Kind is the type of a notification. The values match PeerTube's API
// (packages/models/src/users/user-notification.model.ts).
type Kind int

// The supported kinds.
const (
	NewVideo    Kind = 1  // in a subscribed channel
	NewLive     Kind = 21 // a subscribed channel is live
	NewComment  Kind = 2  // on the user's video; it may await approval
	Answer      Kind = 11 // a reply to the user's comment, or a mention
	NewFollower Kind = 10 // of the user's account or channel
	Ready       Kind = 6  // the user's upload or replay is playable
	Failed      Kind = 8  // processing the upload or replay failed
	// Removed means that a moderator deleted the user's video. PeerTube uses it for a blocked
	// video.
	Removed       Kind = 4
	ReportJudged  Kind = 15 // the user's report was accepted or rejected
	ReportMessage Kind = 16 // a new message about a report, for the reporter or the moderators

	// For moderators only.
	NewReport    Kind = 3
	NewRequest   Kind = 20  // a registration request
	NewUser      Kind = 9   // a user has registered
	NewInstance  Kind = 13  // a remote instance follows this instance
	FollowedBack Kind = 14  // this instance followed back automatically
	HostWaiting  Kind = 100 // a host awaits review; PeerTube's clients ignore this kind
)

// Kinds lists all kinds.
var Kinds = []Kind{
	NewVideo, NewLive, NewComment, Answer, NewFollower, Ready, Failed, Removed, ReportJudged, ReportMessage,
	NewReport, NewRequest, NewUser, NewInstance, FollowedBack, HostWaiting,
	NoSource, Silence, RungDropped, LinksReplaced, PullUnlisted, Suspended, TrackLeftOut,
}

// Reader identifies the user whose notifications are read.
type Reader struct {
	User      int64  // user ID
	Name      string // username
	Moderates bool   // the user is a moderator or admin
}

// Notice is a notification.
type Notice struct {
	ID   int64
	Kind Kind
	Read bool
	At   time.Time
	Who  string // the causing account, as name or name@host; "" for the instance and its moderators
	// Ref is the ID of the comment, follow, report, request, user, video or audit log entry.
	Ref   int64
	State int    // state of the row that Ref identifies, as defined by its package
	Video string // UUID of the related video; for the kind Removed, that video no longer exists
	// Thread is the ID of the comment's thread, if the notification is about a comment.
	Thread int64
	// Name depends on the kind. It is the followed local actor, the registering user, the host
	// awaiting review, the title of the removed video or the channel of a new video.
	Name string
}

// Notices lists users' notifications and tracks which are read. It is safe for concurrent use.
type Notices struct {
	proposer state.Proposer
	reader   state.Reader
	now      func() time.Time
}

// New returns a Notices backed by the replicated state. now returns the cluster's time.
func New(p state.Proposer, r state.Reader, now func() time.Time) *Notices {
	return &Notices{state.TableProposer(p, r, "notice"), state.TableReader(r, "notice"), now}
}

func (n *Notices) propose(ctx context.Context, c state.Command) error {
	_, err := n.proposer.Propose(ctx, c)
	return err
}
