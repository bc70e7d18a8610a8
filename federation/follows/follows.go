package follows

import (
	"time"

	"shoal/cluster/state"
	"shoal/federation/activitypub"
)

// Limits on remote input. Every node stores each follow in a row of typically 500 bytes and at most
// 2,500 bytes. Raft commands enforce the counts, so changing a released limit requires a new
// command.
const (
	maxURL               = 500    // bytes; typical URLs have about 100
	maxName              = 255    // bytes
	maxOutgoing          = 2_000  // outgoing follows added by admins
	maxSubscriberFollows = 10_000 // outgoing follows on behalf of subscribers
	maxUndone            = 5_000  // remembered Undos that arrived before their Follow
	maxUndonePerHost     = 100    // remembered Undos per host
	undoneTTL            = time.Hour
)

// Follower limits must be the same on every node. They are variables only so that tests can lower
// them.
var (
	maxPerLocalActor = 20_000  // followers of one local actor; see putFollower.checkLimits
	maxPerHost       = 5_000   // followers from one host
	maxIncoming      = 100_000 // followers of all local actors together
)

// Errors returned by this package. errors.Is compares their codes.
var (
	ErrNotFound = &state.Refusal{Code: "not_found", Text: "Follow not found. Reload the list."}
	ErrInvalid  = &state.Refusal{Code: "invalid", Text: "The remote instance sent invalid actor information."}
	ErrFull     = &state.Refusal{Code: "follows_full", Text: "The follow limit has been reached. Remove some follows first."}
	// ErrUndone rejects a Follow whose Undo arrived first.
	ErrUndone = &state.Refusal{Code: "follow_undone", Text: "This follow has already been canceled."}
	ErrDomain = &state.Refusal{Code: "domain_known", Text: "This instance already federates under a different hostname."}
)

// State is a follow's approval state.
type State int

// The states.
const (
	Pending State = iota
	Accepted
	Rejected
)

// Actor is a remote actor.
type Actor struct {
	URL  string // its ID
	Type string // activitypub.TypeApplication for an instance
	Name string
	// Host is URL's lower-case host, including any port. Methods that accept an Actor ignore this
	// field and derive it from URL.
	Host        string
	Inbox       string
	SharedInbox string // "" if it has none
}

// ActorOf extracts the stored fields from an actor document.
func ActorOf(a *activitypub.Actor) Actor {
	actor := Actor{URL: a.ID, Type: a.Type, Name: a.PreferredUsername, Host: activitypub.HostOf(a.ID), Inbox: a.Inbox}
	if a.Endpoints != nil {
		actor.SharedInbox = a.Endpoints.SharedInbox
	}
	return actor
}

// Handle returns "name@host".
func (a *Actor) Handle() string { return a.Name + "@" + a.Host }

// normalize validates a and sets Host. The inboxes must be on the actor's own host, so that it
// cannot direct deliveries at a third party.
func (a Actor) normalize() (Actor, error) {
	a.Host = activitypub.HostOf(a.URL)
	if a.Host == "" || a.Name == "" || len(a.Name) > maxName || len(a.Type) > maxName {
		return a, ErrInvalid
	}
	for _, u := range []string{a.URL, a.Inbox, a.SharedInbox} {
		if len(u) > maxURL || u != "" && activitypub.HostOf(u) != a.Host {
			return a, ErrInvalid
		}
	}
	if a.Inbox == "" {
		return a, ErrInvalid
	}
	return a, nil
}

// Follow is a follow relationship between a local and a remote actor, in either direction.
type Follow struct {
	ID     int64
	Remote Actor
	Local  string // local account or channel name; activitypub.InstanceName for the instance
	// Activity is the ID of the Follow activity. For an outgoing follow it is only the last path
	// segment, as passed to activitypub.FollowID.
	Activity string
	State    State
	Created  time.Time
	// Quiet marks an outgoing follow that exists only for local subscribers. It is not shown
	// publicly.
	Quiet bool
}

// Follows reads and changes follow relationships. It is safe for concurrent use.
type Follows struct {
	proposer state.Proposer
	reader   state.Reader
}

// New returns a Follows backed by the replicated state.
func New(p state.Proposer, r state.Reader) *Follows {
	return &Follows{state.TableProposer(p, r, "follow"), state.TableReader(r, "follow")}
}

// Register adds the tables and commands.
func Register(reg *state.Registry) {
	reg.AddSchema(state.Schema{Package: "follows", Steps: []string{tables}})
	reg.Add(putFollower{}, undoFollower{}, decideFollower{},
		putFollowing{}, answerFollowing{}, dropFollowing{}, forgetActor{},
		setDomain{}, markDomainUnconfirmed{})
}

// tables is schema version 1. In the follow table, "ours" is the direction (see incoming and
// outgoing), and "via" is the inbox that receives deliveries. The follow_undone table remembers
// Undos that arrived before their Follow. In follow_domain, "doubtful" marks an unconfirmed domain
// (see UnconfirmDomain).
const tables = `
CREATE TABLE follow (
	id INTEGER PRIMARY KEY,
	ours INTEGER NOT NULL, -- 1: the local actor follows the remote one; 0: the other way round
	remote TEXT NOT NULL, -- URL
	type TEXT NOT NULL,
	name TEXT NOT NULL,
	host TEXT NOT NULL,
	inbox TEXT NOT NULL,
	shared TEXT NOT NULL, -- inbox; '' for none
	via TEXT AS (CASE shared WHEN '' THEN inbox ELSE shared END) VIRTUAL,
	local TEXT NOT NULL,
	activity TEXT NOT NULL,
	previous TEXT NOT NULL, -- the activity before this one
	state INTEGER NOT NULL,
	created INTEGER NOT NULL, -- Unix milliseconds
	quiet INTEGER NOT NULL DEFAULT 0, -- 1: for subscribers alone
	UNIQUE (remote, local, ours)
) STRICT;
CREATE INDEX follow_local ON follow (ours, local, state);
CREATE INDEX follow_host ON follow (ours, host, local);
CREATE INDEX follow_via ON follow (ours, state, via, local, host);

-- Activities that were undone before they came.
CREATE TABLE follow_undone (
	id INTEGER PRIMARY KEY,
	host TEXT NOT NULL, -- of who undid it
	activity TEXT NOT NULL,
	at INTEGER NOT NULL,
	UNIQUE (host, activity)
) STRICT;
CREATE INDEX follow_undone_host ON follow_undone (host, id);

CREATE TABLE follow_domain (
	one INTEGER PRIMARY KEY CHECK (one = 1),
	host TEXT NOT NULL,
	doubtful INTEGER NOT NULL -- 1 from a restored backup until a configuration gives the name again
) STRICT;
`
