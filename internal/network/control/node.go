package control

import (
	"context"
	"io"
	"time"
)

// Node is the set of operations that a running node offers to the CLI. Error texts are shown to the
// user unchanged.
type Node interface {
	// Status returns this node's view of the cluster. If hash is set, it also computes a checksum,
	// which requires reading the whole state.
	Status(ctx context.Context, hash bool) (Status, error)
	// Token creates a join token. The first call also creates the cluster's certificate authority.
	Token(context.Context, TokenRequest) (Token, error)
	// Join abandons the node's own state and joins another cluster. The node then restarts.
	Join(context.Context, JoinRequest) error
	// Pair is like Join, but returns a pairing code. A member of the other cluster passes that code
	// to Add.
	Pair(ctx context.Context, discard bool) (Pairing, error)
	// Add dials a node that has a pairing code and adds it to this node's cluster.
	Add(context.Context, AddRequest) error
	// Promote makes a node a voter.
	Promote(ctx context.Context, node string) error
	// PromoteAlone makes this node the only voter in a new generation of the cluster, and restarts
	// it. It is for a non-voting node after the cluster's voter has been permanently lost.
	PromoteAlone(context.Context) error
	// Remove permanently removes a node from the cluster, unless it has the only copy of a video.
	Remove(ctx context.Context, node string) error
	// ForceRemove is like Remove, but gives up those copies.
	ForceRemove(ctx context.Context, node string) error
	// Revoke removes stolen nodes and replaces the secrets that they held.
	Revoke(context.Context, RevokeRequest) (RevokeResult, error)
	// Drain moves all streams and recordings off a node and returns when the node is empty. Passing
	// false ends the drain, so that the node accepts streams and recordings again.
	Drain(ctx context.Context, node string, on bool) error
	// Password sets a user's password and ends the user's sessions. If no password is given, it
	// generates and returns one.
	Password(context.Context, Password) (Password, error)
	// Backup writes the instance's state and its music to w, and optionally all recordings.
	Backup(ctx context.Context, w io.Writer, recordings bool) error
	// BackupState writes a backup without any media.
	BackupState(ctx context.Context, w io.Writer) error
}

// TokenRequest holds the parameters of a new join token.
type TokenRequest struct {
	Role string        `json:"role"` // "media" or "witness"
	TTL  time.Duration `json:"ttl"`  // in nanoseconds; 0 means one hour
	Uses int           `json:"uses"` // how many nodes may join with it; 0 means 1
}

// Token is a join token.
type Token struct {
	Token     string    `json:"token"`
	Expires   time.Time `json:"expires"`
	Addresses []string  `json:"addresses"` // host:port addresses to join through
}

// JoinRequest is a request to join a cluster.
type JoinRequest struct {
	Token     string   `json:"token"`
	Addresses []string `json:"addresses"` // host:port; empty for discovery
	// Discard moves the node's existing data aside. Without it, a node that has data cannot join.
	Discard bool `json:"discard"`
}

// Pairing is a node's offer to be added to a cluster.
type Pairing struct {
	Code      string    `json:"code"`
	Expires   time.Time `json:"expires"`
	Addresses []string  `json:"addresses"` // the offering node's addresses, as host:port
}

// AddRequest is a request to add a node that has a pairing code.
type AddRequest struct {
	Code    string `json:"code"`
	Address string `json:"address"` // host with an optional port; empty for discovery
	Role    string `json:"role"`    // "media", "witness" or "" for media
}

// RevokeRequest is a request to remove stolen nodes and replace the cluster's secrets.
type RevokeRequest struct {
	Nodes []string `json:"nodes"` // IDs; may be empty
	// Force also removes the nodes that cannot get new credentials now.
	Force          bool `json:"force"`
	KeepStreamKeys bool `json:"keep_stream_keys"`
}

// RevokeResult is the result of a revocation.
type RevokeResult struct {
	Pending   bool            `json:"pending"` // the revocation is still in progress
	Removed   []string        `json:"removed"` // names of the removed nodes
	Kept      []string        `json:"kept"`    // names of the remaining nodes
	Checklist []ChecklistItem `json:"checklist"`
}

// ChecklistItem is something that the administrator must change after a revocation.
type ChecklistItem struct {
	Name string `json:"name"`
	Text string `json:"text"`
}

// Password is a user's name and password.
type Password struct {
	User     string `json:"user"`
	Password string `json:"password"`
}

// Status is a cluster as one of its nodes sees it. Generation increases when the cluster is formed
// again by a restore or by PromoteAlone, so that nodes of the old cluster are rejected. The command
// set is the set of Raft log commands that nodes can apply.
type Status struct {
	Node       string   `json:"node"`
	Leader     string   `json:"leader"` // "" while there is none
	Quorum     bool     `json:"quorum"` // this node is in contact with a majority
	Term       uint64   `json:"term"`
	Applied    uint64   `json:"applied"`        // index of the last applied Raft log entry
	Hash       string   `json:"hash,omitempty"` // checksum of the state, if requested
	Generation uint64   `json:"generation"`
	Commands   int      `json:"commands"` // active command set version
	Error      string   `json:"error,omitempty"`
	Advice     string   `json:"advice,omitempty"` // what is needed to survive the loss of a node
	Nodes      []Member `json:"nodes"`

	ChosenVoter string      `json:"chosen_voter,omitempty"` // ID of the node that is to be the only voter
	FloatingIP  *FloatingIP `json:"floating_ip,omitempty"`
}

// FloatingIP is the state of the cluster's shared address.
type FloatingIP struct {
	Address  string              `json:"address"`
	Name     string              `json:"name"`   // its mDNS name
	Holder   string              `json:"holder"` // the node's name; "" if no node holds it
	Problems []FloatingIPProblem `json:"problems,omitempty"`
}

// FloatingIPProblem is why a node cannot hold the floating IP.
type FloatingIPProblem struct {
	Node string `json:"node"` // the node's name
	Code string `json:"code"`
	Text string `json:"text"`
}

// Member is a node of the cluster. Its Role is "media", or "witness" for a node that votes but
// stores no media.
type Member struct {
	ID       string   `json:"id"`
	Name     string   `json:"name"`
	Role     string   `json:"role"`
	Voter    bool     `json:"voter"`
	Alive    bool     `json:"alive"`
	Draining bool     `json:"draining"`
	Version  string   `json:"version"`
	Site     string   `json:"site"`
	URL      string   `json:"url"`
	RTMP     []string `json:"rtmp"`
	Address  string   `json:"address"` // the remote address of the current connection
	RTT      float64  `json:"rtt_ms"`
	Commands int      `json:"commands"`           // highest command set version that it supports
	Expected bool     `json:"expected,omitempty"` // admitted, but not seen yet
}
