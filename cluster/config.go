package cluster

import (
	"errors"
	"fmt"
	"time"
)

const (
	// DefaultReserve is Config.Reserve for whoever has no opinion: 16 MiB.
	DefaultReserve = 16 << 20
	// DefaultStall is Config.Stall for whoever has no opinion. A good card takes some 20 ms for a write, a bad one half a
	// second now and then.
	DefaultStall = 5 * time.Second
	// DefaultCopyRate is Config.CopyRate for whoever has no opinion: 12 MiB/s. 100,000 videos are some 100 MB, a third of that
	// or less as it is sent, and a node that was wiped should have them, and have checked them, within ten seconds.
	DefaultCopyRate = 12 << 20
)

// Config says where a node keeps what the cluster agrees on.
type Config struct {
	// Data is the data folder, which must exist. One process at a time may use it.
	Data string
	// Reserve is the room, in bytes, below which only essential commands are accepted; 0 for DefaultReserve.
	Reserve int64
	// Link leads to the other nodes; nil for a node that will always be alone. The caller closes it after the node.
	Link Link
	// Timing is how patient nodes are with each other; "" for LAN. All nodes of a cluster should have the same.
	Timing Timing
	// Joined says that the node has been let into a cluster: if it has nothing yet, it waits until the others come to it,
	// instead of making a cluster of its own.
	Joined bool
	// Promote makes this node the only voter, in a new generation of the cluster, before it starts: for a standby whose voter
	// is lost for good. What that one had acknowledged and not sent is lost with it.
	Promote bool
	// Stall is how long a write to the disk may take before a node of several cuts itself off, so that the others go on
	// without it; 0 for DefaultStall. The only voter stays connected, because no other node could lead.
	Stall time.Duration
	// CopyRate bounds what a copy of the state for another node takes of the network, in bytes per second: media goes first.
	// 0 for DefaultCopyRate.
	CopyRate int64
	// HoldVersions, if set, reports whether the previous program must remain able to open the state.
	// While it does, the node neither migrates nor tells other nodes that it could. See Node.Can.
	HoldVersions func() bool
	// Reachable, if set, reports whether another node is connected. See Node.Isolated.
	Reachable func(node string) bool
	// Now is the system's wall clock; nil for time.Now.
	Now func() time.Time
}

// Validate reports all mistakes at once.
func (c Config) Validate() error {
	var all []error
	if c.Data == "" {
		all = append(all, errors.New("data directory is required"))
	}
	if c.Reserve < 0 {
		all = append(all, fmt.Errorf("invalid disk reserve of %d bytes", c.Reserve))
	}
	if c.Timing != "" && timeouts[c.Timing].heartbeat == 0 {
		all = append(all, fmt.Errorf("unknown timing profile %q", c.Timing))
	}
	if c.Stall < 0 {
		all = append(all, fmt.Errorf("invalid disk stall timeout %v", c.Stall))
	}
	if c.CopyRate < 0 {
		all = append(all, fmt.Errorf("invalid snapshot transfer rate of %d bytes per second", c.CopyRate))
	}
	return errors.Join(all...)
}
