package agent

import (
	"os"

	"shoal/cluster/members"
	"shoal/cluster/state"
	"shoal/cluster/transport"
	"shoal/internal/network/listen"
)

// minCommandSet is the oldest command set version that this program supports.
const minCommandSet = state.CommandSetFirstRelease

// WithVersions returns n with the program, wire, command and schema versions of this build.
func WithVersions(n members.Node, reg *state.Registry) members.Node {
	supported := reg.Versions()
	n.Version, n.Wire = reg.Program, [2]int{transport.WireMin, transport.WireMax}
	n.Command, n.Schemas = [2]int{minCommandSet, supported.Commands}, supported.Schemas
	return n
}

// Name returns the node's display name.
func (a *Agent) Name() string {
	if a.Standalone() {
		return "this node"
	}
	if a.opts.Name != "" {
		return a.opts.Name
	}
	if h, err := os.Hostname(); err == nil && len(h) > 0 && len(h) < 64 {
		return h
	}
	// Without a usable host name (a name has at most 63 bytes), use the start of the node's UUID.
	return a.id[:8]
}

// selfRecord returns the record that this node announces to the cluster.
func (a *Agent) selfRecord() members.Node {
	n := members.Node{
		ID: a.id, Name: a.Name(), Role: members.Media, Addresses: a.addresses(), Site: a.opts.Site, URL: a.opts.URL,
	}
	if a.opts.RTMP != nil {
		n.RTMP = a.opts.RTMP()
	}
	n = WithVersions(n, a.opts.Registry)
	// WithVersions has filled in everything that this build supports. While Options.HoldVersions
	// postpones migrations, the node must announce lower versions. SupportedVersions takes that
	// into account, so use it for the highest command set (Command[1]) and the schemas.
	supported := a.node.SupportedVersions()
	n.Command[1], n.Schemas = supported.Commands, supported.Schemas
	return n
}

// addresses returns the addresses at which other nodes can reach this node.
func (a *Agent) addresses() []string {
	if len(a.opts.Advertise) > 0 {
		return a.opts.Advertise
	}
	// List first the address that a member dialed to add this node, if any. Behind NAT, that address
	// is not among the socket's own.
	return prependAddress(a.Credentials().Address, listen.ReachableAddrs(a.Addr().IP, a.Addr().Port))
}
