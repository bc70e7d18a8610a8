package follows

import (
	"context"
	"time"

	"shoal/cluster/state"
	"shoal/federation/activitypub"
)

// Bounds. What strangers ask for is kept on every node: rows of some 500 bytes, and of 2,500 at most. The commands count by them,
// so that other bounds, once these are released, are other commands.
const (
	maxURL       = 500    // characters; those in use have some 100
	maxName      = 255    // characters
	mostOurs     = 2_000  // that an admin has us follow
	mostQuiet    = 10_000 // that we follow for subscribers
	mostUndone   = 5_000  // remembered Undos
	undoneOfHost = 100    // likewise, of one host
	undoneFor    = time.Hour
)

// Follower limits must be the same on every node. They are variables only so that tests can lower them.
var (
	mostOfLocal = 20_000  // followers of the instance, of an account, of a channel; see putFollower.room
	mostOfHost  = 5_000   // followers from one host
	mostTheirs  = 100_000 // followers of all of ours: there may be many accounts and channels
)

// What is refused. errors.Is compares their codes.
var (
	ErrNotFound = &state.Refusal{Code: "not_found", Text: "Follow not found. Reload the list."}
	ErrInvalid  = &state.Refusal{Code: "invalid", Text: "The remote instance sent invalid actor information."}
	ErrFull     = &state.Refusal{Code: "follows_full", Text: "The follow limit has been reached. Remove some follows first."}
	// ErrUndone refuses a follow that was taken back before it came.
	ErrUndone = &state.Refusal{Code: "follow_undone", Text: "This follow has already been canceled."}
	ErrDomain = &state.Refusal{Code: "domain_known", Text: "This instance already federates under a different hostname."}
)

// State is how far a follow has come.
type State int

// The states.
const (
	Pending State = iota
	Accepted
	Rejected
)

// Actor is an actor of another instance.
type Actor struct {
	URL  string // its id
	Type string // activitypub.TypeApplication for an instance
	Name string
	// Host is that of URL, lower-case and with its port if it has one. It is made of URL, whatever it says here.
	Host        string
	Inbox       string
	SharedInbox string // "" if it has none
}

// ActorOf takes what is kept of an actor from its document.
func ActorOf(a *activitypub.Actor) Actor {
	r := Actor{URL: a.ID, Type: a.Type, Name: a.PreferredUsername, Host: activitypub.HostOf(a.ID), Inbox: a.Inbox}
	if a.Endpoints != nil {
		r.SharedInbox = a.Endpoints.SharedInbox
	}
	return r
}

// Handle is "name@host".
func (a *Actor) Handle() string { return a.Name + "@" + a.Host }

// tidy makes an actor of one that somebody has described. Its inboxes are of its own host: nobody has news sent to others.
func (a Actor) tidy() (Actor, error) {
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

// Follow is that one actor follows another.
type Follow struct {
	ID     int64
	Remote Actor
	Local  string // name of our account or channel; activitypub.InstanceName for the instance
	// Activity is the id of the Follow as the follower made it. Of one that we made it is what comes last in it, as
	// activitypub.FollowID takes it.
	Activity string
	State    State
	Created  time.Time
	// Quiet says that we follow somebody only since users here have subscribed to them: that is nobody else's business.
	Quiet bool
}

// Follows changes and reads who follows whom. It is safe for concurrent use.
type Follows struct {
	proposer state.Proposer
	reader   state.Reader
}

// New makes it over the state.
func New(p state.Proposer, r state.Reader) *Follows { return &Follows{p, r} }

// Register adds the tables and commands.
func Register(reg *state.Registry) {
	reg.AddSchema(state.Schema{Package: "follows", Steps: []string{tables}})
	reg.Add(putFollower{}, undoFollower{}, judgeFollower{}, putFollowing{}, answerFollowing{}, dropFollowing{}, forgetActor{}, settleDomain{}, doubtDomain{})
}

// tables are version 1.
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

// propose brings a command into the log, if the tables are there.
func propose[R any](ctx context.Context, f *Follows, c state.Command) (R, error) {
	var none R
	there := false
	if err := f.read(ctx, func(state.Querier) error { there = true; return nil }); err != nil {
		return none, err
	}
	if !there {
		return none, state.ErrNotYet
	}
	return state.Do[R](ctx, f.proposer, c)
}

// read runs queries, unless the tables are not there yet: in a cluster that is upgraded they come when all nodes know them.
func (f *Follows) read(ctx context.Context, do func(state.Querier) error) error {
	return f.reader.Read(ctx, func(q state.Querier) error {
		if there, err := state.HasTable(ctx, q, "follow"); err != nil || !there {
			return err
		}
		return do(q)
	})
}
