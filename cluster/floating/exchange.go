package floating

import (
	"context"
	"net"
	"net/netip"
	"time"

	"shoal/internal/network/rpc"
)

// Service is the node-to-node service on which Keeper.Serve receives reports. A report is the
// status that each node sends to the others, so that they can elect the holder of the floating IP.
const Service = "floating-ip"

const (
	reportInterval = time.Second
	// reportLifetime is how long a report stays valid. Reports must expire because a node can stay
	// connected but stop reporting.
	reportLifetime = 5 * time.Second
	sendTimeout    = 100 * time.Millisecond // opening a stream needs no round trip
	maxMessageSize = 4 << 10
)

var (
	reportSender   = rpc.Service{Name: Service, Timeout: sendTimeout}
	reportReceiver = rpc.Service{Timeout: reportLifetime, MaxSize: maxMessageSize}
)

// message carries one report. Each message is sent on a separate stream, so messages can arrive out
// of order. Sequence lets the receiver discard stale messages.
type message struct {
	Sequence uint64 `json:"sequence"`
	report

	receivedAt time.Time
}

// Serve receives one report from a node.
func (k *Keeper) Serve(node string, c net.Conn) {
	var m message
	if reportReceiver.Accept(c, &m) != nil {
		return
	}
	m.receivedAt = time.Now()
	k.mu.Lock()
	previous := k.received[node]
	// A node restarts its sequence numbers when it reboots, so accept a lower number once the
	// previous message is older than reportInterval.
	if m.Sequence > previous.Sequence || m.receivedAt.Sub(previous.receivedAt) > reportInterval {
		k.received[node] = m
	}
	k.mu.Unlock()
	if m.report != previous.report {
		k.wake()
	}
}

// peerReports returns the reports about addr from the nodes that are reachable. It also removes
// expired reports and those of unreachable nodes from k.received.
func (k *Keeper) peerReports(addr netip.Addr) reports {
	peers := k.opts.Peers()
	k.mu.Lock()
	defer k.mu.Unlock()
	aboutAddr, unexpired := reports{}, map[string]message{}
	for _, id := range peers {
		if m, ok := k.received[id]; ok && time.Since(m.receivedAt) < reportLifetime {
			unexpired[id] = m
			if m.Address == addr {
				aboutAddr[id] = m.report
			}
		}
	}
	k.received = unexpired
	return aboutAddr
}

// send sends r to all peers, if it has changed or reportInterval has passed. It ignores errors,
// because the next report follows soon and because nodes with an older version do not provide the
// service.
func (k *Keeper) send(ctx context.Context, r report) {
	if r == k.sent && time.Since(k.sentAt) < reportInterval {
		return
	}
	k.sent, k.sentAt = r, time.Now()
	k.sequence++
	for _, id := range k.opts.Peers() {
		_ = reportSender.Call(ctx, k.opts.Open, id, message{Sequence: k.sequence, report: r}, nil)
	}
}
