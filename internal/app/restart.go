package app

import (
	"context"
	"net"
	"strconv"

	"shoal/internal/network/listen"
)

// Some changes, such as network settings or joining a cluster, take effect only when the node is
// built again. They use a restart within the process:
//
//  1. The feature prepares the change in the data directory, and calls requestRestart. An HTTP
//     request that triggers the restart still gets its reply.
//  2. Run stops the node in order and returns ErrRestart. Its caller calls New again, which
//     completes the change. If the power fails first, the next start completes it.
//  3. The web UI waits until GET /api/v1/shoal/boot changes; see ui/api/restart.ts.

// requestRestart makes Run return ErrRestart.
func (n *core) requestRestart() {
	select {
	case n.restart <- struct{}{}:
	default:
	}
}

// awaitRestart returns ErrRestart when a restart is requested, or nil when ctx ends.
func (n *core) awaitRestart(ctx context.Context) error {
	select {
	case <-n.restart:
		return ErrRestart
	case <-ctx.Done():
		return nil
	}
}

// savePorts records the listeners' ports. A listener that is configured with port 0 (any free port)
// can then reopen the same port after the restart.
func (n *core) savePorts() {
	if err := listen.SavePorts(n.cfg.Data, n.addrs.All()); err != nil {
		n.log.Warn("failed to save the ports for the restart", "error", err)
	}
}

// listenError is the failure to open a named listener.
type listenError struct {
	name string
	error
}

func (e listenError) Unwrap() error { return e.error }

// openPreferringLastPort opens a socket with the given function. If the address has port 0, it
// first tries the port that the listener had before a restart.
func openPreferringLastPort[T any](n *core, name, address string, open func(address string) (T, error)) (T, error) {
	if host, port, _ := net.SplitHostPort(address); port == "0" && n.previousPorts[name] != 0 {
		previous := net.JoinHostPort(host, strconv.Itoa(int(n.previousPorts[name])))
		delete(n.previousPorts, name)
		if socket, err := open(previous); err == nil {
			return socket, nil
		}
	}
	socket, err := open(address)
	if err != nil {
		err = listenError{name, err}
	}
	return socket, err
}
