package appliance

import "time"

// Updates is the update status of every node.
type Updates struct {
	Self      string         `json:"self" doc:"ID of the responding node."`
	Streaming bool           `json:"streaming" doc:"Whether any node has a broadcast."`
	MaxSize   int64          `json:"maxSize" doc:"Size limit of a bundle, in bytes."`
	Nodes     []UpdateNode   `json:"nodes" doc:"Empty on a standalone node that is not an appliance."`
	Rollout   *UpdateRollout `json:"rollout" doc:"The latest rollout; null if there has been none."`
}

// UpdateNode is one node's update status.
type UpdateNode struct {
	ID       string          `json:"id"`
	Name     string          `json:"name"`
	Status   string          `json:"status" enum:"ready,not_appliance,offline,helper_unavailable" doc:"The fields that follow are empty unless the node is ready."`
	Board    string          `json:"board"`
	Version  string          `json:"version" doc:"Version of the running image."`
	Slot     string          `json:"slot"`
	Trial    bool            `json:"trial" doc:"Whether the running image can still be rolled back."`
	URL      string          `json:"url" doc:"The configured URL of a bundle; empty if there is none."`
	Waiting  string          `json:"waiting" doc:"Why the rollout is paused at this node: stream, node_offline, not_ready or empty."`
	Bundle   *UpdateBundle   `json:"bundle" doc:"The bundle that the node stores."`
	Transfer *UpdateTransfer `json:"transfer" doc:"The active transfer of a bundle, or the last one if it failed."`
	Last     *UpdateAttempt  `json:"last" doc:"The node's latest update."`
}

// UpdateBundle is a verified bundle.
type UpdateBundle struct {
	Version string `json:"version"`
	Board   string `json:"board"`
	Size    int64  `json:"size"`
	SHA256  string `json:"sha256"`
}

// UpdateTransfer is the progress of a bundle's transfer to a node.
type UpdateTransfer struct {
	Source   string       `json:"source" enum:"upload,url,node"`
	Active   bool         `json:"active"`
	Received int64        `json:"received"`
	Size     int64        `json:"size" doc:"Bytes; 0 until the size is known."`
	Error    *UpdateError `json:"error"`
}

// UpdateAttempt is one installation on one node.
type UpdateAttempt struct {
	Version  string       `json:"version"`
	Previous string       `json:"previous" doc:"The version before the update; empty if unknown."`
	State    string       `json:"state" enum:"installing,installed,rebooting,trial,committed,rolled_back,interrupted,failed,canceled"`
	Percent  int          `json:"percent" doc:"Progress of the installation."`
	Time     time.Time    `json:"time" doc:"When the state was entered, by the node's clock."`
	Error    *UpdateError `json:"error"`
}

// UpdateError is the cause of a failure.
type UpdateError struct {
	Code    string `json:"code"`
	Message string `json:"message"`
}

// UpdateRollout is an update of a cluster, or of a single node.
type UpdateRollout struct {
	ID      string       `json:"id"`
	Version string       `json:"version"`
	Board   string       `json:"board"`
	State   string       `json:"state" enum:"running,succeeded,failed,canceled"`
	Force   bool         `json:"force"`
	Started time.Time    `json:"started"`
	Steps   []UpdateStep `json:"steps" doc:"In order. While the rollout runs, the first pending node is being updated."`
}

// UpdateStep is one node's part of a rollout.
type UpdateStep struct {
	Node  string       `json:"node"`
	Name  string       `json:"name"`
	State string       `json:"state" enum:"pending,updated,failed,not_appliance,other_board,up_to_date"`
	Error *UpdateError `json:"error"`
}

// NewRollout is the request that starts a rollout.
type NewRollout struct {
	SHA256    string `json:"sha256" rule:"required,line,max=64" doc:"Checksum of a bundle that some node stores."`
	Force     *bool  `json:"force" doc:"Update and reboot even while a stream is live."`
	Reinstall *bool  `json:"reinstall" doc:"Include nodes that already run the bundle's version."`
}
