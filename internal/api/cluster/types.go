package cluster

import "time"

// Nodes is the cluster as seen by the responding node.
type Nodes struct {
	Self       string      `json:"self" doc:"ID of the responding node."`
	Leader     string      `json:"leader" doc:"The current leader; empty if there is none."`
	Quorum     bool        `json:"quorum" doc:"Whether the node can reach a quorum and accept writes."`
	Generation uint64      `json:"generation" doc:"Number of times the cluster was manually recovered from a single node."`
	Commands   int         `json:"commands" doc:"The active command set version, supported by every node; 0 if unknown."`
	Clustered  bool        `json:"clustered" doc:"Whether clustering is enabled, so that other nodes can join."`
	Nodes      []NodeState `json:"nodes"`
	Links      []NodeLink  `json:"links" doc:"Connections from the responding node to each other node."`
	Lives      []NodeLive  `json:"lives"`
	Tokens     []JoinToken `json:"tokens" doc:"Join tokens that are still valid."`
}

// NodeState is the status of one node.
type NodeState struct {
	ID        string     `json:"id"`
	Name      string     `json:"name"`
	Role      string     `json:"role" enum:"media,witness"`
	Vote      string     `json:"vote" enum:"voter,standby,none"`
	Leader    bool       `json:"leader"`
	Alive     bool       `json:"alive"`
	LastHeard *time.Time `json:"lastHeard" doc:"Time of last contact; null for the responding node and for nodes never contacted."`
	Draining  bool       `json:"draining" doc:"Whether the node is draining. No encoders or viewers are routed to a draining node."`
	Joined    *time.Time `json:"joined"`
	Site      string     `json:"site"`
	URL       string     `json:"url" doc:"The node's URL for viewers; empty if it has none."`
	RTMP      []string   `json:"rtmp" doc:"The node's RTMP URL for encoders."`
	Addresses []string   `json:"addresses" doc:"The node's addresses for cluster traffic."`
	Version   string     `json:"version"`
	Commands  int        `json:"commands" doc:"The highest command set version the node supports; 0 if unknown."`
	Load      *NodeLoad  `json:"load" doc:"The last reported load, even if the node is down; null before the first report."`
}

// NodeLoad is the load that a node reports.
type NodeLoad struct {
	CPU         float64    `json:"cpu" doc:"One-minute load average per CPU core; 1 means fully loaded."`
	Cores       int        `json:"cores"`
	Temperature *float64   `json:"temperature" doc:"Highest sensor temperature in degrees Celsius; null if there is no sensor."`
	MemoryFree  int64      `json:"memoryFree" doc:"Bytes. All memory and disk figures are 0 if unknown."`
	MemoryTotal int64      `json:"memoryTotal"`
	DiskFree    int64      `json:"diskFree"`
	DiskTotal   int64      `json:"diskTotal"`
	DiskLow     bool       `json:"diskLow" doc:"Whether recording is suspended because disk space is low."`
	Started     *time.Time `json:"started"`
	RTMPPort    int        `json:"rtmpPort" doc:"0 if disabled."`
	HTTPPort    int        `json:"httpPort" doc:"0 if disabled."`
	HTTPSPort   int        `json:"httpsPort" doc:"0 if disabled."`
	Viewers     int        `json:"viewers" doc:"Number of viewers served by the node."`
	Owned       int        `json:"owned" doc:"Live streams that the node ingests."`
	Followed    int        `json:"followed" doc:"Live streams that the node relays from another node."`

	Traffic *NodeTraffic `json:"traffic,omitempty" doc:"Absent if the node runs a release that does not report it."`
}

// NodeLink is the connection from the responding node to another node.
type NodeLink struct {
	Node      string     `json:"node"`
	Alive     bool       `json:"alive"`
	Since     *time.Time `json:"since" doc:"When the value of alive last changed."`
	LastHeard *time.Time `json:"lastHeard"`
	Address   string     `json:"address" doc:"The peer's address; empty if disconnected."`
	RTT       float64    `json:"rtt" doc:"Round-trip time in seconds; 0 if unknown."`
	Sent      float64    `json:"sent" doc:"Recent throughput in bytes per second."`
	Received  float64    `json:"received" doc:"Recent throughput in bytes per second."`
}

// NodeLive is a stream that at least one node holds in memory.
type NodeLive struct {
	UUID      string   `json:"uuid" format:"uuid"`
	Name      string   `json:"name" doc:"The stream's title; empty if the stream is unknown or deleted."`
	Owner     string   `json:"owner" doc:"The node that ingests the stream; empty if there is none."`
	Shadow    string   `json:"shadow" doc:"The backup node that also receives the stream, for failover; empty if there is none."`
	Followers []string `json:"followers" doc:"Nodes that relay the stream from another node."`
	Viewers   int      `json:"viewers" doc:"Number of viewers across all nodes."`

	Holders []NodeHolder `json:"holders" doc:"Nodes that hold the stream in memory, with their upstream nodes and viewer counts."`
}

// NodeHolder is a node that holds a stream in memory.
type NodeHolder struct {
	Node    string `json:"node"`
	From    string `json:"from" doc:"The upstream node; empty if this node ingests the stream or the upstream is unknown."`
	Viewers int    `json:"viewers" doc:"Number of viewers served by the node."`
}

// NewJoinToken is the request to create a cluster join token.
type NewJoinToken struct {
	Role string `json:"role" rule:"required" enum:"media,witness"`
	TTL  int64  `json:"ttl" rule:"required,min=60,max=2592000" doc:"Token lifetime in seconds."`
	Uses *int64 `json:"uses" rule:"min=1,max=64" doc:"Number of nodes that can join with the token. Defaults to 1."`
}

// JoinToken is a cluster join token without its secret.
type JoinToken struct {
	ID      string    `json:"id"`
	Role    string    `json:"role" enum:"media,witness"`
	Expires time.Time `json:"expires"`
	Uses    int       `json:"uses" doc:"Remaining uses."`
}

// CreatedJoinToken is a new join token with its secret, which is returned only once.
type CreatedJoinToken struct {
	JoinToken
	Token string `json:"token" doc:"The secret token. Anyone who has it can add a node to the cluster."`
	QR    string `json:"qr" doc:"The token as a QR code, in a PNG data URI."`
}

// Servers describes the responding node and lists the nodes that a player can use.
type Servers struct {
	Node    string   `json:"node" doc:"ID of the node that replied."`
	Full    bool     `json:"full" doc:"Whether it refuses new viewers."`
	Servers []Server `json:"servers" doc:"Online nodes, possibly including this one, that have a URL for this viewer."`
}

// Server is a node of the cluster, as viewers know it.
type Server struct {
	Node         string `json:"node"`
	URL          string `json:"url" doc:"Scheme, host and port."`
	OtherVersion bool   `json:"otherVersion,omitempty" doc:"Whether it runs a different version, which may lack this route."`
}

// ServerRequest is a player's request to be assigned a node.
type ServerRequest struct {
	Current   *string  `json:"current" rule:"line,max=36" doc:"ID of the node that the player already plays from."`
	Reachable []string `json:"reachable" rule:"required,max=64" item:"line,min=1,max=36" doc:"IDs of the nodes that have replied to the player."`
}

// ServerChoice names the node that the player should use.
type ServerChoice struct {
	Node string `json:"node" doc:"One of the reachable nodes, or empty if none of them is online."`
}
