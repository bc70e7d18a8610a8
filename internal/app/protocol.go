package app

import (
	"cmp"
	"context"
	"slices"

	"shoal/federation/rest"
	"shoal/ingest/limit"
)

// A protocol opens its sockets and returns the function that attaches it to the finished node. A
// protocol that is disabled returns nil, nil.
type protocol func(ctx context.Context, n *core) (attachFunc, error)

// An attachFunc mounts routes on n.mux, and registers servers with n.serve and cleanups
// with n.onClose.
type attachFunc func(n *site) error

// protocols are attached in this order and stopped in reverse. Sources stop first, so that the
// media they have received is still segmented, recorded and served. To add an output protocol, list
// it before closeBroadcastsOnStop. If the API or the pages refer to the output, build it in
// newOutputs instead.
var protocols = []protocol{
	withoutSocket(closeBroadcastsOnStop),
	listenRTMP,
	listenIcecast,
	listenSRT,
	withoutSocket(attachWHIP),
	listenRTSP,
}

// withoutSocket makes a protocol that has no listener of its own.
func withoutSocket(attach attachFunc) protocol {
	return func(context.Context, *core) (attachFunc, error) { return attach, nil }
}

// closeBroadcastsOnStop flushes the broadcasts after the sources have stopped and before the
// outputs stop.
func closeBroadcastsOnStop(n *site) error {
	// Without quorum this takes the whole stopTimeout, and the next start finishes the work.
	n.serve(onSlowStop("running broadcasts", n.closeBroadcasts))
	return nil
}

// limiter returns n.publish wrapped in a protocol's connection limits and metrics.
func (n *features) limiter(protocol string) *limit.Limiter {
	return limit.NewWith(protocol, n.cfg.Ingest, n.publish, n.log, n.metrics, limit.Options{Mistakes: &n.mistakes})
}

// advertise lists a protocol's connection details on the studio page, where users set up their
// encoder. The listener argument is the name that was passed to listenTCP or listenUDP, or "" for a
// protocol that runs over HTTP.
func (n *core) advertise(protocol, listener string, fields ...rest.Field) {
	e := rest.Endpoint{Protocol: protocol, Listener: n.addrPort(listener), Fields: fields}
	// A protocol's source and output are attached separately, and share one entry.
	if i := slices.IndexFunc(n.endpoints, func(o rest.Endpoint) bool { return o.Protocol == protocol }); i >= 0 {
		e.Listener = cmp.Or(e.Listener, n.endpoints[i].Listener)
		e.Fields = slices.Concat(fields, n.endpoints[i].Fields)
		n.endpoints[i] = e
		return
	}
	n.endpoints = append(n.endpoints, e)
}
