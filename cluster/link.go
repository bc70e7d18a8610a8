package cluster

import (
	"context"
	"errors"
	"log/slog"
	"net"
	"sync"
	"time"

	"github.com/hashicorp/raft"
)

// Link is how a node speaks with the others. The address of a node is its ID. Safe for concurrent use.
type Link interface {
	// RaftLayer carries raft's connections. Its address is this node's ID.
	RaftLayer() raft.StreamLayer
	// Sever cuts all of raft's connections and refuses new ones until Restore: others must not take this node for one that
	// works.
	Sever()
	Restore()
	// Open opens a stream to a service of another node; Handle serves one, and owns its streams.
	Open(ctx context.Context, node, service string) (net.Conn, error)
	Handle(service string, f func(node string, c net.Conn))
}

// Timing is how patient nodes are with each other.
type Timing string

// The timings: one local network by cable, one by radio, and the Internet.
const (
	LAN  Timing = "lan"
	WiFi Timing = "wifi"
	WAN  Timing = "wan"
)

// timeouts are raft's, by timing: half of what a follower waits for its leader is how long a leader believes that it leads
// without hearing from a majority.
var timeouts = map[Timing]struct{ heartbeat, lease time.Duration }{
	LAN:  {500 * time.Millisecond, 250 * time.Millisecond},
	WiFi: {time.Second, 500 * time.Millisecond},
	WAN:  {3 * time.Second, 1500 * time.Millisecond},
}

// roundTrip bounds one exchange of raft's with another node, apart from snapshots, which have more by their size.
const roundTrip = 5 * time.Second

// wire is raft's transport over a Link, with a door for what this node says to itself: raft elects a node at once when it is
// told to, and tells nobody how to tell it.
type wire struct {
	*raft.NetworkTransport
	rpcs chan raft.RPC
	stop chan struct{}
	done chan struct{}
}

func newWire(layer raft.StreamLayer, log *slog.Logger) *wire {
	w := &wire{
		NetworkTransport: raft.NewNetworkTransportWithConfig(&raft.NetworkTransportConfig{
			Stream: layer, MaxPool: 3, Timeout: roundTrip, Logger: raftLogger(log),
		}),
		rpcs: make(chan raft.RPC), stop: make(chan struct{}), done: make(chan struct{}),
	}
	go w.forward()
	return w
}

// forward hands on what comes from the others.
func (w *wire) forward() {
	defer close(w.done)
	for {
		select {
		case rpc := <-w.NetworkTransport.Consumer():
			select {
			case w.rpcs <- rpc:
			case <-w.stop:
				return
			}
		case <-w.stop:
			return
		}
	}
}

// Consumer implements raft.Transport.
func (w *wire) Consumer() <-chan raft.RPC { return w.rpcs }

// TimeoutNow implements raft.Transport.
func (w *wire) TimeoutNow(id raft.ServerID, to raft.ServerAddress, q *raft.TimeoutNowRequest, a *raft.TimeoutNowResponse) error {
	if to != w.LocalAddr() {
		return w.NetworkTransport.TimeoutNow(id, to, q, a)
	}
	answer := make(chan raft.RPCResponse, 1)
	select {
	case w.rpcs <- raft.RPC{Command: q, RespChan: answer}:
	case <-time.After(roundTrip):
		return errors.New("timed out delivering a request to Raft")
	}
	select {
	case r := <-answer:
		return r.Error
	case <-time.After(roundTrip):
		return errors.New("timed out waiting for a Raft response")
	}
}

// committed passes on the word of a term's leader that it has committed an entry of that term, in the form that its own message
// would have. Raft's leader sends that with the next entry, or when there has been none for up to 100 ms: as long as that, who
// has changed something on another node would wait. Raft holds the entry here against the term before it believes.
func (w *wire) committed(ctx context.Context, leader string, term, index uint64) {
	q := &raft.AppendEntriesRequest{
		RPCHeader: raft.RPCHeader{ProtocolVersion: raft.ProtocolVersionMax, ID: []byte(leader), Addr: []byte(leader)},
		Term:      term, PrevLogEntry: index, PrevLogTerm: term, LeaderCommitIndex: index,
	}
	select {
	case w.rpcs <- raft.RPC{Command: q, RespChan: make(chan raft.RPCResponse, 1)}:
	case <-ctx.Done():
	case <-w.stop:
	}
}

// AppendEntriesPipeline implements raft.Transport.
func (w *wire) AppendEntriesPipeline(id raft.ServerID, to raft.ServerAddress) (raft.AppendPipeline, error) {
	p, err := w.NetworkTransport.AppendEntriesPipeline(id, to)
	if err != nil {
		return nil, err
	}
	return newPipeline(p), nil
}

// pipeline is one of raft's, whose reader hears of its end. Raft tells the reader by other means, but not when the goroutine that
// would tell was ended by a log that is broken (see guardedLog): then the reader, and raft with it, would never stop.
type pipeline struct {
	raft.AppendPipeline
	answers chan raft.AppendFuture // has room for the last one
	end     func()
	ended   chan struct{}
}

func newPipeline(of raft.AppendPipeline) *pipeline {
	p := &pipeline{AppendPipeline: of, answers: make(chan raft.AppendFuture, 1), ended: make(chan struct{})}
	p.end = sync.OnceFunc(func() { close(p.ended) })
	go p.forward()
	return p
}

// forward hands on what comes, and then that no more does.
func (p *pipeline) forward() {
	from := p.AppendPipeline.Consumer()
	for {
		select {
		case a := <-from:
			select {
			case p.answers <- a:
				continue
			case <-p.ended:
			}
		case <-p.ended:
		}
		break
	}
	select {
	case <-p.answers: // it will not be missed
	default:
	}
	p.answers <- notAppended{}
}

// Consumer implements raft.AppendPipeline.
func (p *pipeline) Consumer() <-chan raft.AppendFuture { return p.answers }

// Close implements raft.AppendPipeline.
func (p *pipeline) Close() error {
	p.end()
	return p.AppendPipeline.Close()
}

// notAppended is the answer of a pipeline that was closed: to it, raft stops reading.
type notAppended struct{}

func (notAppended) Error() error                          { return raft.ErrPipelineShutdown }
func (notAppended) Start() time.Time                      { return time.Now() }
func (notAppended) Request() *raft.AppendEntriesRequest   { return &raft.AppendEntriesRequest{} }
func (notAppended) Response() *raft.AppendEntriesResponse { return &raft.AppendEntriesResponse{} }

// Close ends it.
func (w *wire) Close() error {
	select {
	case <-w.stop:
		return nil
	default:
	}
	close(w.stop)
	<-w.done
	return w.NetworkTransport.Close()
}
