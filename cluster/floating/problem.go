package floating

import (
	"errors"
	"io/fs"
)

// These are the values of Problem.Code.
const (
	InUse       = "in_use"       // another device has the address; Detail is its MAC address
	NoSubnet    = "no_subnet"    // no connected interface is in the address's subnet
	NoPrivilege = "no_privilege" // the node has neither the capabilities nor the helper
	Listener    = "listener"     // HTTP or RTMP listens on one address only
	Ports       = "ports"        // the node's ports differ from the holder's
	Witness     = "witness"      // the node carries no media
	Removed     = "removed"      // the cluster no longer accepts the node
	NoStatus    = "no_status"    // the node is offline or runs an older version
	Failed      = "failed"       // Detail is the error
)

// Problem is the reason why a node cannot hold the address. The zero value means none.
type Problem struct {
	Code   string `json:"code,omitempty"`
	Detail string `json:"detail,omitempty"`
}

func (p Problem) Error() string {
	switch p.Code {
	case InUse:
		return "another device (" + p.Detail + ") uses the address"
	case NoSubnet:
		return "the address is not a host address of any network that the node is connected to"
	case NoPrivilege:
		return "the node has no permission to add an address"
	case Listener:
		return "the node does not listen for HTTP and RTMP on all addresses"
	case Ports:
		return "the node's ports differ from those of the node that holds the address"
	case Witness:
		return "the node is a witness"
	case Removed:
		return "the node is no longer a member of the cluster"
	case NoStatus:
		return "the node is offline or needs an upgrade"
	}
	return p.Detail
}

// problemOf converts an error to a Problem, and nil to the zero Problem.
func problemOf(err error) Problem {
	if p, ok := errors.AsType[Problem](err); ok || err == nil {
		return p
	}
	if errors.Is(err, fs.ErrPermission) {
		return Problem{Code: NoPrivilege}
	}
	return Problem{Failed, err.Error()}
}
