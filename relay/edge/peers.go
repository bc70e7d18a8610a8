package edge

import (
	"context"
	"encoding/json"
	"errors"
	"io"
	"net"
	"sync"
	"time"

	"shoal/internal/network/rendezvous"
)

const (
	// Service is the name of the node-to-node service that Proxy.ServePeer implements.
	Service = "edge"

	peerTimeout = 2 * time.Second // to open a stream, or to get totals
)

// Cluster connects a Proxy to those of the other nodes.
type Cluster interface {
	Self() string
	// Online returns the reachable nodes that carry media, which may include this one.
	Online() []string
	Open(ctx context.Context, node, service string) (net.Conn, error)
}

// peerRequest asks for a block, or for the node's totals if Route is empty.
type peerRequest struct {
	Route string // of the origin
	Block block
	Have  version // the reply omits the data if it is still current
}

// peerReply is followed by Length bytes of the object's data.
type peerReply struct {
	Object object
	Length int
	Totals []Totals
}

// owner returns the node that fetches a block's stream from the origin, or "" for this one.
func (p *Proxy) owner(u *upstream, b block) string {
	ranked := rendezvous.Rank(u.Base()+b.stream(), p.o.Cluster.Online())
	if len(ranked) == 0 || ranked[0] == p.o.Cluster.Self() {
		return ""
	}
	return ranked[0]
}

// fetchFromPeer returns an error if the caller has to ask the origin itself. The origin's own
// failures are part of the object.
func (p *Proxy) fetchFromPeer(node string, u *upstream, b block, old object) (object, error) {
	if node == "" {
		return object{}, errors.ErrUnsupported
	}
	reply, err := p.call(p.ctx, node, peerRequest{u.route(), b, old.Version}, fetchFor+peerTimeout)
	if reply.Length == 0 && reply.Object.Failure == nil {
		reply.Object.data = old.data
	}
	return reply.Object, err
}

// peerTotals returns the totals of the other nodes that respond.
func (p *Proxy) peerTotals(ctx context.Context) map[string][]Totals {
	var mu sync.Mutex
	var calls sync.WaitGroup
	all := map[string][]Totals{}
	for _, node := range p.o.Cluster.Online() {
		if node == p.o.Cluster.Self() {
			continue
		}
		calls.Go(func() {
			if reply, err := p.call(ctx, node, peerRequest{}, peerTimeout); err == nil {
				mu.Lock()
				defer mu.Unlock()
				all[node] = reply.Totals
			}
		})
	}
	calls.Wait()
	return all
}

func (p *Proxy) call(ctx context.Context, node string, request peerRequest, timeout time.Duration) (reply peerReply, err error) {
	opening, cancel := context.WithTimeout(ctx, peerTimeout)
	defer cancel()
	c, err := p.o.Cluster.Open(opening, node, Service)
	if err != nil {
		return reply, err
	}
	defer c.Close()
	defer context.AfterFunc(ctx, func() { _ = c.Close() })()
	_ = c.SetDeadline(time.Now().Add(timeout))
	if err := send(c, request, nil); err != nil {
		return reply, err
	}
	decoder := json.NewDecoder(c)
	if err := decoder.Decode(&reply); err != nil || reply.Length == 0 {
		return reply, err
	}
	if reply.Length < 0 || reply.Length > maxWhole {
		return reply, errTooLarge
	}
	reply.Object.data = make([]byte, reply.Length)
	_, err = io.ReadFull(io.MultiReader(decoder.Buffered(), c), reply.Object.data)
	return reply, err
}

func send(c net.Conn, message any, data []byte) error {
	text, err := json.Marshal(message)
	if err == nil {
		_, err = c.Write(text)
	}
	if err == nil && len(data) > 0 {
		_, err = c.Write(data)
	}
	return err
}

// ServePeer answers one request of another node. If it closes the stream without a reply, that node
// asks the origin.
func (p *Proxy) ServePeer(_ string, c net.Conn) {
	defer c.Close()
	_ = c.SetDeadline(time.Now().Add(fetchFor + peerTimeout))
	var request peerRequest
	if json.NewDecoder(c).Decode(&request) != nil {
		return
	}
	if request.Route == "" {
		_ = send(c, peerReply{Totals: p.localTotals()}, nil)
		return
	}
	t, f := p.resolve(p.ctx, request.Route+request.Block.Name)
	if f != nil || t.name != request.Block.Name {
		return
	}
	e, f := p.acquire(t.upstream, request.Block, func() string { return "" })
	if f != nil {
		return
	}
	defer e.release()
	p.mu.Lock()
	forwarded := !e.loaded() && e.owner != ""
	p.mu.Unlock()
	if forwarded {
		return // the nodes disagree about the owner, and might wait for each other
	}
	<-e.done
	reply := peerReply{Object: e.object}
	p.mu.Lock()
	reply.Object.TTL = max(0, time.Until(e.expires)) // a copy expires with the original
	p.mu.Unlock()
	if e.Version != request.Have {
		reply.Length = len(e.data)
	}
	_ = send(c, reply, e.data[:reply.Length])
}
