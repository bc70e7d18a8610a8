package effect

import "shoal/cluster/state"

// Offline says how a command waits for quorum in the queue of a board, which is a venue's node. When
// the board reaches the cluster again, its queued commands are applied there. That is the merge.
//
// The command is refused at the merge if the cluster has changed its user or its subject meanwhile.
// A merge cannot roll back a single command. Whoever writes a command must therefore make all of its
// checks before it makes anything visible to more people.
type Offline struct {
	Target Target
	// Label names a refused command to users. It is empty if they need not know.
	Label string
	// EditedSession is set for an edit of a timeline, which is proposed without its user. If the
	// merge refuses the edit, the refusal is still reported, for the stream of this session.
	EditedSession string
	// ReplayName is the title of the replay that the command creates, unless that is the default.
	ReplayName string
	// Find reports whether this command withdraws something from the given state. If it is nil, the
	// answer follows from Declaration.Withdraws. Find need not report a narrower audience or a trim,
	// because package offline detects those from the state before and after the command.
	Find func(state.Querier) (Finding, error)

	Creates     bool // the target does not exist before the command
	Unguarded   bool // cannot widen an audience, so a change to its user or stream does not refuse it
	MayWiden    bool // may publish a video that the cluster knows, because it detects every conflict itself
	Automatic   bool // is also proposed without a user
	AnyCluster  bool // is queued on any node, not only on a board
	Since040    bool // is also queued while the cluster has nodes that run Shoal 0.4.0
	Bulky       bool // is the first to be refused when the queue fills up
	HasDeadline bool // is valid only for a while after a broadcast ends; time in the queue does not count
}

// TimelineLabel is the Label of an edit of a timeline, which a refusal does not undo.
const TimelineLabel = "timeline"

// Target names the video that a command changes. It is zero if the command cannot conflict with
// anything. A merge writes through the pointers, because the cluster may know the video by another
// UUID or ID than the board.
type Target struct {
	UUID *string
	ID   *int64
	// IDField is the name of ID in the command's encoding, unless it is "video". Shoal 0.5.0 needs it.
	IDField string
	// Session names the video by a session that it has broadcast or, for a Trim, by its recording.
	Session string
	// Setting and Value are the name and the new JSON of a StreamSetting.
	Setting, Value string
}

// Finding says what one command withdraws.
type Finding int

const (
	// NothingWithdrawn is an ordinary change.
	NothingWithdrawn Finding = iota
	// AlreadyWithdrawn only repeats a withdrawal, so a full queue can confirm it without storing it.
	AlreadyWithdrawn
	// Withdrawn takes something away, and perhaps makes other changes too.
	Withdrawn
)

// A Restrictor is a command with a part that withdraws something. A merge applies that part even if
// it refuses the command.
type Restrictor interface {
	// Restrict applies that part. It is a step of a Raft command, so it must never change.
	Restrict(*state.Tx) error
}

// A Multiple is a command that changes or creates more videos than its Target. If a merge refuses it,
// no later command of that queue may make any of them more public.
type Multiple interface {
	// Videos returns their UUIDs, as the board knows them.
	Videos() []string
}
