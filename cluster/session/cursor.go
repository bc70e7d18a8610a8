package session

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"slices"
	"sync"
	"time"

	"shoal/internal/live/broadcast"
	"shoal/internal/media"
	"shoal/internal/network/rpc"
)

const (
	// Service names the node-to-node service on which nodes ask each other for a stream's position.
	Service = "cursor"
	// queryTimeout is the timeout for a response. It is short because an encoder and its viewers
	// are waiting.
	queryTimeout = 300 * time.Millisecond
	// maxSequence exceeds any real sequence number: it allows one segment per nanosecond for a
	// month.
	maxSequence = 1 << 52
)

var cursorService = rpc.Service{Name: Service, Timeout: 2 * queryTimeout, MaxSize: 4 << 10}

// Peers provides access to the other nodes. It must be safe for concurrent use.
type Peers interface {
	// Several reports whether there are other nodes, including witnesses.
	Several() bool
	// Carries reports whether this node is a media node. It returns false for a witness.
	Carries() bool
	// Alive reports whether a node is reachable.
	Alive(node string) bool
	// Nodes lists the other media nodes, reachable or not, except those that are draining.
	Nodes() []string
	// Open opens a connection to a service on another node.
	Open(ctx context.Context, node, service string) (net.Conn, error)
	// Handle registers a service. The handler must close the connection.
	Handle(service string, f func(node string, c net.Conn))
}

// Local reports the state of the streams on this node; broadcast.Lives implements it. It must be
// safe for concurrent use.
type Local interface {
	// Seen returns the stream's latest epoch and the position at which it would continue, or false
	// if this node does not have the stream.
	Seen(media.LiveID) (media.Epoch, media.Position, bool)
	// Feeding returns how long the stream's encoder on this node has been silent. ok is false if
	// the stream has no encoder on this node.
	Feeding(media.LiveID) (silence time.Duration, ok bool)
}

// query asks for a stream's position, or whether a node is reachable.
type query struct {
	Live media.LiveID `json:"live"`
	Node string       `json:"node,omitempty"` // the node whose reachability is queried
}

// response is a node's reply to a query.
type response struct {
	// Seen is true if the node has the stream. Only then are N, P, By, At and Omitted valid.
	Seen bool   `json:"seen,omitempty"`
	N    uint64 `json:"n,omitempty"` // media.Epoch.N
	P    uint32 `json:"p,omitempty"` // media.Epoch.P
	// By is media.Epoch.Node, the node that created a provisional epoch.
	By string `json:"by,omitempty"`
	// At is the position at which the stream would continue.
	At      streamMark    `json:"at"`
	Omitted media.Omitted `json:"omitted,omitzero"`  // the part of media.Position that is not in At
	Feeding bool          `json:"feeding,omitempty"` // the node has an encoder for the stream
	Silent  int64         `json:"silent,omitempty"`  // ms since that encoder last sent media
	Hears   bool          `json:"hears,omitempty"`   // the queried node is reachable
}

func (r *response) epoch() media.Epoch { return media.Epoch{N: r.N, P: r.P, Node: r.By} }

// errInvalidMessage means that a request or response is malformed.
var errInvalidMessage = errors.New("invalid stream cursor message")

// parseQuery decodes and validates a request.
func parseQuery(line []byte) (query, error) {
	var q query
	if err := json.Unmarshal(line, &q); err != nil {
		return query{}, fmt.Errorf("%w: %w", errInvalidMessage, err)
	}
	if q.Live == "" && q.Node == "" {
		return query{}, errInvalidMessage
	}
	return q, nil
}

// parseResponse decodes and validates a response.
func parseResponse(line []byte) (response, error) {
	var resp response
	if err := json.Unmarshal(line, &resp); err != nil {
		return response{}, fmt.Errorf("%w: %w", errInvalidMessage, err)
	}
	if resp.Silent < 0 || resp.Silent > int64(24*time.Hour/time.Millisecond) || resp.At.PartTarget < 0 || resp.At.AudioPartTarget < 0 ||
		resp.N > maxSequence || max(resp.Omitted.Segments, resp.Omitted.Discontinuities, resp.Omitted.Fillers) > maxSequence || resp.Omitted.Away < 0 || resp.At.Segment > maxSequence || resp.At.Discontinuities > maxSequence || (resp.P == 0) != (resp.By == "") {
		return response{}, fmt.Errorf("%w: out of range", errInvalidMessage)
	}
	return resp, nil
}

// serve handles one request from another node.
func (s *Store) serve(_ string, c net.Conn) {
	rpc.Serve(cursorService, c, func(line rpc.Line) any {
		q, err := parseQuery([]byte(line))
		if err != nil {
			s.log.Warn("invalid stream cursor request from another node", "error", err)
			return nil
		}
		return s.reply(q)
	})
}

// reply builds the response to q.
func (s *Store) reply(q query) response {
	resp := response{Hears: q.Node == s.self || q.Node != "" && s.peers.Alive(q.Node)}
	if q.Live == "" {
		return resp
	}
	epoch, pos, seen := s.localPosition(q.Live)
	if seen {
		resp.Seen, resp.N, resp.P, resp.By, resp.At = true, epoch.N, epoch.P, epoch.Node, newMark("", epoch.N, pos)
		resp.Omitted = pos.Omitted
	}
	if l := s.localSource(); l != nil {
		silence, feeding := l.Feeding(q.Live)
		resp.Feeding, resp.Silent = feeding, min(silence, 24*time.Hour).Milliseconds()
	}
	return resp
}

// localPosition returns a stream's highest epoch and furthest position on this node. It considers
// both this node's claim and its local copy of the stream. The ok result is false if there is
// neither.
func (s *Store) localPosition(live media.LiveID) (epoch media.Epoch, pos media.Position, ok bool) {
	if l := s.localSource(); l != nil {
		epoch, pos, ok = l.Seen(live)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if h := s.held[live]; h != nil {
		pos, ok = maxPosition(pos, h.position), true
		if h.epoch.Compare(epoch) > 0 {
			epoch = h.epoch
		}
	}
	return epoch, pos, ok
}

// maxPosition returns a position that is at least as far as both a and b.
func maxPosition(a, b media.Position) media.Position {
	if a.Segment < b.Segment {
		a, b = b, a
	}
	a.DiscontinuitySequence = max(a.DiscontinuitySequence, b.DiscontinuitySequence)
	a.Omitted = a.Omitted.Max(b.Omitted)
	a.Discontinuity = a.Discontinuity || b.Discontinuity
	a.PartTarget = cmp.Or(a.PartTarget, b.PartTarget)
	a.AudioPartTarget = cmp.Or(a.AudioPartTarget, b.AudioPartTarget)
	return a
}

// queryNode sends q to one node.
func (s *Store) queryNode(ctx context.Context, node string, q query) (response, error) {
	var line rpc.Line
	if err := cursorService.Call(ctx, s.peers.Open, node, q, &line); err != nil {
		return response{}, err
	}
	return parseResponse([]byte(line))
}

// peerResponses combines the other nodes' responses.
type peerResponses struct {
	epoch       media.Epoch    // the highest epoch that any node has seen
	position    media.Position // the furthest position; valid if hasPosition is set
	hasPosition bool
	encoders    []broadcast.Encoder
	epochs      map[string]uint64 // the epoch that each node has seen
	responded   map[string]bool   // the nodes that responded
	reachable   bool              // some node can reach the queried node
}

// sawEpoch reports whether the given node responded with a position in the given epoch.
func (peers *peerResponses) sawEpoch(node string, epoch uint64) bool {
	n, ok := peers.epochs[node]
	return ok && n == epoch
}

// queryAll sends q concurrently to the media nodes and to the extra nodes, and combines their
// responses. It skips unreachable nodes. If q only asks whether a node is reachable, that node
// itself is not asked.
func (s *Store) queryAll(ctx context.Context, q query, extra ...string) peerResponses {
	responses := peerResponses{epochs: map[string]uint64{}, responded: map[string]bool{}}
	if s.peers == nil {
		return responses
	}
	ctx, cancel := context.WithTimeout(ctx, queryTimeout)
	defer cancel()
	nodes := append(s.peers.Nodes(), extra...)
	slices.Sort(nodes)
	var (
		mu sync.Mutex
		wg sync.WaitGroup
	)
	for _, node := range slices.Compact(nodes) {
		if node == "" || node == s.self || node == q.Node && q.Live == "" || !s.peers.Alive(node) {
			continue
		}
		wg.Go(func() {
			resp, err := s.queryNode(ctx, node, q)
			if err != nil {
				return
			}
			mu.Lock()
			defer mu.Unlock()
			responses.add(node, &resp)
		})
	}
	wg.Wait()
	slices.SortFunc(responses.encoders, func(resp, b broadcast.Encoder) int { return cmp.Compare(resp.Node, b.Node) })
	return responses
}

// add merges one node's response.
func (peers *peerResponses) add(node string, resp *response) {
	peers.reachable = peers.reachable || resp.Hears
	peers.responded[node] = true
	if resp.Feeding {
		peers.encoders = append(peers.encoders, broadcast.Encoder{Node: node, Epoch: resp.epoch(), Silent: time.Duration(resp.Silent) * time.Millisecond})
	}
	if !resp.Seen {
		return
	}
	peers.position, peers.hasPosition = maxPosition(peers.position, resp.At.position()), true
	peers.position.Omitted = peers.position.Omitted.Max(resp.Omitted)
	peers.epochs[node] = resp.N
	if resp.epoch().Compare(peers.epoch) > 0 {
		peers.epoch = resp.epoch()
	}
}
