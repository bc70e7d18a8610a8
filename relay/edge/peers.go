package edge

import (
	"context"
	"errors"
	"io"
	"net"
	"sync"
	"time"

	"shoal/internal/network/rendezvous"
	"shoal/internal/network/rpc"
)

const (
	// Service is the name of the node-to-node service that Proxy.ServePeer implements.
	Service = "edge"

	peerTimeout = 2 * time.Second // to open a stream, or to get totals
)

// The RPC settings for fetching blocks and totals. The largest message is a reply with totals,
// which can hold a Problem of up to 35 kB for each origin.
var (
	blockService  = rpc.Service{Timeout: fetchTimeout + peerTimeout, MaxSize: maxWholeFileSize, NoNewline: true}
	totalsService = rpc.Service{Name: Service, Timeout: peerTimeout, MaxSize: maxWholeFileSize, NoNewline: true}
)

// Cluster connects a Proxy to the proxies of the other nodes.
type Cluster interface {
	Self() string
	// Online returns the reachable nodes that carry media, which may include this one.
	Online() []string
	Open(ctx context.Context, node, service string) (net.Conn, error)
}

// peerRequest asks for a block, or for the node's totals if Route is empty.
type peerRequest struct {
	Route string // identifies the origin; see Origin.route
	Block block
	Have  version // the caller's version; the reply omits the data if it is still current
}

// peerReply is the reply to a peerRequest. On the wire, Length bytes of the object's data follow
// it.
type peerReply struct {
	Object object
	Length int
	Totals []Totals
}

// owner returns the node that is responsible for fetching a block from the origin. All blocks of
// one stream have the same owner. The result is "" if this node is the owner.
func (p *Proxy) owner(u *upstream, b block) string {
	ranked := rendezvous.Rank(u.Base()+b.stream(), p.opts.Cluster.Online())
	if len(ranked) == 0 || ranked[0] == p.opts.Cluster.Self() {
		return ""
	}
	return ranked[0]
}

// fetchFromPeer requests a block from another node. It returns an error if the caller has to fetch
// the block from the origin instead. A failure of the origin is not an error here; it is returned
// in object.Failure.
func (p *Proxy) fetchFromPeer(node string, u *upstream, b block, expired object) (object, error) {
	if node == "" {
		return object{}, errors.ErrUnsupported
	}
	dialCtx, cancel := context.WithTimeout(p.ctx, peerTimeout)
	defer cancel()
	stream, err := p.opts.Cluster.Open(dialCtx, node, Service)
	if err != nil {
		return object{}, err
	}
	c := blockService.Attach(p.ctx, stream)
	defer c.Close()
	var reply peerReply
	if err = c.Send(peerRequest{u.route(), b, expired.Version}); err == nil {
		err = c.Receive(&reply)
	}
	switch {
	case err != nil:
	case reply.Length < 0 || reply.Length > maxWholeFileSize:
		err = errTooLarge
	case reply.Length > 0:
		reply.Object.data = make([]byte, reply.Length)
		_, err = io.ReadFull(c, reply.Object.data)
	case reply.Object.Failure == nil: // the reply has no data because the expired copy is still current
		reply.Object.data = expired.data
	}
	return reply.Object, err
}

// peerTotals returns the totals of the other nodes that respond.
func (p *Proxy) peerTotals(ctx context.Context) map[string][]Totals {
	var mu sync.Mutex
	var calls sync.WaitGroup
	all := map[string][]Totals{}
	for _, node := range p.opts.Cluster.Online() {
		if node == p.opts.Cluster.Self() {
			continue
		}
		calls.Go(func() {
			var reply peerReply
			if totalsService.Call(ctx, p.opts.Cluster.Open, node, peerRequest{}, &reply) == nil {
				mu.Lock()
				defer mu.Unlock()
				all[node] = reply.Totals
			}
		})
	}
	calls.Wait()
	return all
}

// ServePeer answers one request of another node. If ServePeer closes the connection without a
// reply, the requesting node fetches the block from the origin.
func (p *Proxy) ServePeer(_ string, stream net.Conn) {
	c := blockService.Attach(context.Background(), stream)
	defer c.Close()
	var request peerRequest
	if c.Receive(&request) != nil {
		return
	}
	if request.Route == "" {
		_ = c.Send(peerReply{Totals: p.localTotals()})
		return
	}
	t, f := p.resolve(p.ctx, request.Route+request.Block.Name)
	// Refuse a file that this node's settings do not allow. The names differ if this node assigns
	// the path to another origin directory than the requesting node does.
	if f != nil || t.name != request.Block.Name {
		return
	}
	// The requesting node considers this node the owner, so fetch from the origin (owner "").
	e, f := p.acquire(t.upstream, request.Block, func() string { return "" })
	if f != nil {
		return
	}
	defer e.release()
	p.mu.Lock()
	// If this node is itself still fetching the block from another node, do not wait for that
	// fetch.
	forwarded := !e.isLoaded() && e.owner != ""
	p.mu.Unlock()
	if forwarded {
		return // the nodes disagree about the owner, and might wait for each other
	}
	<-e.done
	reply := peerReply{Object: e.object}
	p.mu.Lock()
	// The other node's copy expires together with this entry.
	reply.Object.TTL = max(0, time.Until(e.expires))
	p.mu.Unlock()
	if e.Version != request.Have {
		reply.Length = len(e.data)
	}
	if c.Send(reply) == nil && reply.Length > 0 {
		_, _ = c.Write(e.data)
	}
}
