package cluster

import (
	"context"
	"errors"
	"log/slog"
	"math"
	"net"
	"sync"
	"time"

	"github.com/hashicorp/raft"
)

// This file adapts Raft's network transport. It uses three helpers from other files. The pacer delays
// heartbeats and other idle messages until the next beat of a shared timer, to save CPU time. The
// rpcFilter keeps a node with a damaged log out of elections. guardedLog wraps Raft's log store, and
// ends the calling goroutine after a disk error on which Raft would panic.

// Link connects a node to its peers, which are addressed by node ID. It must be safe for concurrent
// use.
type Link interface {
	// RaftLayer carries Raft's connections. Its address is this node's ID.
	RaftLayer() raft.StreamLayer
	// Sever closes all Raft connections and rejects new connections, so that peers treat this node
	// as down.
	Sever()
	// Restore undoes Sever.
	Restore()
	// Open opens a stream to a service on another node.
	Open(ctx context.Context, node, service string) (net.Conn, error)
	// Handle registers a service. The handler must close the stream.
	Handle(service string, f func(node string, c net.Conn))
}

// Timing names a set of Raft timeouts.
type Timing string

// Timings for a wired local network, a wireless one and the Internet.
const (
	LAN  Timing = "lan"
	WiFi Timing = "wifi"
	WAN  Timing = "wan"
)

// timeouts holds Raft's timeouts for each Timing. The lease is how long a node remains the leader
// without hearing from a majority. It must be at least twice the time between heartbeats (see
// pacer).
var timeouts = map[Timing]struct{ heartbeat, lease time.Duration }{
	LAN:  {500 * time.Millisecond, 500 * time.Millisecond},
	WiFi: {time.Second, 500 * time.Millisecond},
	WAN:  {3 * time.Second, 1500 * time.Millisecond},
}

// rpcTimeout is the timeout for one Raft RPC. Snapshot transfers get a longer timeout, depending on
// their size.
const rpcTimeout = 5 * time.Second

// raftTransport is Raft's transport over a Link. It also lets the node inject RPCs into its own
// Raft instance. That is needed because Raft has no API for starting an election at once.
type raftTransport struct {
	*raft.NetworkTransport
	pacer      *pacer
	filter     *rpcFilter
	heartbeats sync.Map      // maps a raft.ServerID to the time.Time of the last heartbeat to it
	rpcs       chan raft.RPC // received and injected RPCs, which Raft consumes
	stop       chan struct{}
	done       chan struct{}
}

func newRaftTransport(layer raft.StreamLayer, pacer *pacer, filter *rpcFilter, log *slog.Logger) *raftTransport {
	t := &raftTransport{
		NetworkTransport: raft.NewNetworkTransportWithConfig(&raft.NetworkTransportConfig{
			Stream: layer, MaxPool: 3, Timeout: rpcTimeout, Logger: raftLogger(log),
		}),
		pacer: pacer, filter: filter, rpcs: make(chan raft.RPC), stop: make(chan struct{}), done: make(chan struct{}),
	}
	go t.forward()
	return t
}

// forward passes RPCs from other nodes to Raft.
func (t *raftTransport) forward() {
	defer close(t.done)
	for {
		select {
		case rpc := <-t.NetworkTransport.Consumer():
			if t.filter.reject(rpc) {
				continue
			}
			select {
			case t.rpcs <- rpc:
			case <-t.stop:
				return
			}
		case <-t.stop:
			return
		}
	}
}

// SetHeartbeatHandler implements raft.Transport. Heartbeats bypass Consumer.
func (t *raftTransport) SetHeartbeatHandler(handle func(raft.RPC)) {
	t.NetworkTransport.SetHeartbeatHandler(func(rpc raft.RPC) {
		if !t.filter.reject(rpc) {
			handle(rpc)
		}
	})
}

// Consumer implements raft.Transport.
func (t *raftTransport) Consumer() <-chan raft.RPC { return t.rpcs }

// AppendEntries implements raft.Transport. It delays heartbeats until the pacer's next beat.
func (t *raftTransport) AppendEntries(
	id raft.ServerID,
	to raft.ServerAddress,
	req *raft.AppendEntriesRequest,
	resp *raft.AppendEntriesResponse,
) error {
	isHeartbeat := len(req.Entries) == 0 && req.PrevLogEntry == 0 && req.LeaderCommitIndex == 0
	if isHeartbeat {
		if previous, ok := t.heartbeats.Load(id); ok {
			// With the highest possible index, new log entries do not end the wait early.
			t.pacer.wait(previous.(time.Time), beatInterval, math.MaxUint64)
		}
		t.heartbeats.Store(id, time.Now())
	}
	return t.NetworkTransport.AppendEntries(id, to, req, resp)
}

// TimeoutNow implements raft.Transport. A request to this node's own address is injected into the
// local Raft instance, which then starts an election (see campaign).
func (t *raftTransport) TimeoutNow(
	id raft.ServerID,
	to raft.ServerAddress,
	req *raft.TimeoutNowRequest,
	resp *raft.TimeoutNowResponse,
) error {
	if to != t.LocalAddr() {
		return t.NetworkTransport.TimeoutNow(id, to, req, resp)
	}
	response := make(chan raft.RPCResponse, 1)
	select {
	case t.rpcs <- raft.RPC{Command: req, RespChan: response}:
	case <-time.After(rpcTimeout):
		return errors.New("timed out delivering a request to Raft")
	}
	select {
	case r := <-response:
		return r.Error
	case <-time.After(rpcTimeout):
		return errors.New("timed out waiting for a Raft response")
	}
}

// announceCommit tells Raft that the leader has committed the entry at index in term, by injecting
// the AppendEntries request that the leader would send. The leader itself announces the commit only
// with the next entry or after up to 100 ms, so a proposer on a follower would otherwise have to
// wait that long. Raft checks the local entry's term before it accepts the request.
func (t *raftTransport) announceCommit(ctx context.Context, leader string, term, index uint64) {
	req := &raft.AppendEntriesRequest{
		RPCHeader: raft.RPCHeader{ProtocolVersion: raft.ProtocolVersionMax, ID: []byte(leader), Addr: []byte(leader)},
		Term:      term, PrevLogEntry: index, PrevLogTerm: term, LeaderCommitIndex: index,
	}
	select {
	case t.rpcs <- raft.RPC{Command: req, RespChan: make(chan raft.RPCResponse, 1)}:
	case <-ctx.Done():
	case <-t.stop:
	}
}

// AppendEntriesPipeline implements raft.Transport.
func (t *raftTransport) AppendEntriesPipeline(id raft.ServerID, to raft.ServerAddress) (raft.AppendPipeline, error) {
	p, err := t.NetworkTransport.AppendEntriesPipeline(id, to)
	if err != nil {
		return nil, err
	}
	return newPipeline(p, t.pacer), nil
}

// pipeline wraps a Raft pipeline so that its consumer learns when it is closed. Raft normally
// notifies the consumer itself, but it cannot do so if guardedLog has ended the notifying
// goroutine. The consumer would then never stop, and Raft could not shut down.
type pipeline struct {
	raft.AppendPipeline
	pacer        *pacer
	responses    chan raft.AppendFuture // buffered for the final closedPipelineFuture
	signalClosed func()
	closed       chan struct{}

	// idle is the latest request without entries, and idleAt is when it was sent. Only Raft's
	// sending goroutine uses these fields.
	idle   idleRequest
	idleAt time.Time
}

// idleRequest holds the meaningful fields of an AppendEntries request that has no entries.
// lastIndex is the last entry that has been sent to the follower.
type idleRequest struct{ term, lastIndex, commitIndex uint64 }

// AppendEntries implements raft.AppendPipeline. It drops most repetitions of a request without
// entries. Raft repeats its commit index about 13 times a second, which would be half of an idle
// cluster's traffic. Dropping a repetition is safe, because Raft tolerates lost messages. Failures
// are still detected, because heartbeats do not use the pipeline.
func (p *pipeline) AppendEntries(req *raft.AppendEntriesRequest, resp *raft.AppendEntriesResponse) (raft.AppendFuture, error) {
	if len(req.Entries) == 0 {
		request := idleRequest{req.Term, req.PrevLogEntry, req.LeaderCommitIndex}
		if request == p.idle && !p.awaitRepetition() {
			return nil, nil //nolint:nilnil // Raft takes futures only from Consumer
		}
		p.idle, p.idleAt = request, time.Now()
	}
	return p.AppendPipeline.AppendEntries(req, resp)
}

// awaitRepetition reports whether the request p.idle should be sent again now. While some entries are
// uncommitted, it returns at once, because a new commit index must be sent without delay. If the whole
// log is committed, only a new entry can change the request. In that case awaitRepetition blocks
// Raft's sending goroutine until the repetition is due or a new entry is stored.
func (p *pipeline) awaitRepetition() bool {
	if p.idle.commitIndex < p.idle.lastIndex {
		return time.Since(p.idleAt) >= idleRepeatInterval
	}
	// The pacer's wait ends at the last beat within the interval, or returns false if it is cut short.
	reachedBeat := p.pacer.wait(p.idleAt, idleRepeatInterval, p.idle.lastIndex)
	return reachedBeat || time.Since(p.idleAt) >= idleRepeatInterval
}

func newPipeline(inner raft.AppendPipeline, pacer *pacer) *pipeline {
	p := &pipeline{AppendPipeline: inner, pacer: pacer, responses: make(chan raft.AppendFuture, 1), closed: make(chan struct{})}
	p.signalClosed = sync.OnceFunc(func() { close(p.closed) })
	go p.forward()
	return p
}

// forward passes responses on, followed by closedPipelineFuture when the pipeline closes.
func (p *pipeline) forward() {
	inner := p.AppendPipeline.Consumer()
	for {
		select {
		case a := <-inner:
			select {
			case p.responses <- a:
				continue
			case <-p.closed:
			}
		case <-p.closed:
		}
		break // either select has found the pipeline closed
	}
	select {
	case <-p.responses: // make room; the response is no longer needed
	default:
	}
	p.responses <- closedPipelineFuture{}
}

// Consumer implements raft.AppendPipeline.
func (p *pipeline) Consumer() <-chan raft.AppendFuture { return p.responses }

// Close implements raft.AppendPipeline.
func (p *pipeline) Close() error {
	p.signalClosed()
	return p.AppendPipeline.Close()
}

// closedPipelineFuture is the last response of a closed pipeline. It makes Raft stop reading.
type closedPipelineFuture struct{}

func (closedPipelineFuture) Error() error                        { return raft.ErrPipelineShutdown }
func (closedPipelineFuture) Start() time.Time                    { return time.Now() }
func (closedPipelineFuture) Request() *raft.AppendEntriesRequest { return &raft.AppendEntriesRequest{} }

func (closedPipelineFuture) Response() *raft.AppendEntriesResponse {
	return &raft.AppendEntriesResponse{}
}

// Close closes the transport. Repeated calls do nothing.
func (t *raftTransport) Close() error {
	select {
	case <-t.stop:
		return nil
	default:
	}
	close(t.stop)
	<-t.done
	return t.NetworkTransport.Close()
}
