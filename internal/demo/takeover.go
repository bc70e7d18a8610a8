package demo

import (
	"context"
	"net"

	"shoal/internal/sys/retry"
)

// takeOver lets the running nodes answer at a stopped node's HTTP address until ctx ends, as they
// would at a floating IP. The visitor's page, login, links and QR code all depend on that address.
func (d *demo) takeOver(ctx context.Context, address string) {
	if !d.ready.Load() { // the other nodes may not have joined yet
		return
	}
	// serveAt returns if the address is still in use or the serving node stops, so keep trying.
	for range retry.Poll(ctx, pollInterval) {
		err := d.serveAt(ctx, address)
		d.opts.Log.Debug("no demo node answers for a stopped one", "address", address, "error", err)
	}
}

// serveAt serves an address from one node, until that node stops or ctx ends.
func (d *demo) serveAt(ctx context.Context, address string) error {
	n, err := d.anyNode()
	if err != nil {
		return err
	}
	l, err := net.Listen("tcp", address)
	if err != nil {
		return err
	}
	defer l.Close()
	stop := context.AfterFunc(ctx, func() { _ = l.Close() })
	defer stop()
	return n.ServeListener(borrowedListener{Listener: l, ctx: ctx})
}

// borrowedListener closes its connections when ctx ends. Otherwise a browser would reach two nodes
// at one address after the stopped node has returned.
type borrowedListener struct {
	net.Listener
	ctx context.Context
}

func (l borrowedListener) Accept() (net.Conn, error) {
	conn, err := l.Listener.Accept()
	if err == nil {
		context.AfterFunc(l.ctx, func() { _ = conn.Close() })
	}
	return conn, err
}
