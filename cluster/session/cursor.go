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

// Before a node takes over (claims) a live stream, it asks the other nodes how far the stream has got,
// so that it does not reuse an HLS media sequence number. That position is called the cursor. The
// same service also answers whether a node can reach a third node.
//
// An epoch is a numbered period in which one node owns the stream. Its number N increases with each
// committed claim. P is above 0 only for a provisional claim, which is one made without quorum.

const (
	// Service names the node-to-node service on which nodes ask each other for a stream's position.
	Service = "cursor"
	// queryTimeout is the timeout for a response. It is short because an encoder and its viewers
	// are waiting.
	queryTimeout = 300 * time.Millisecond
	// maxSequence exceeds any real sequence number: it allows one segment per nanosecond for a
	// month.
	maxSequence = 1 << 52
	// impliedStream replaces the stream's ID in a position that is part of a claim or a response,
	// whose receiver already knows the stream.
	impliedStream = ""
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
	Node string       `json:"node,omitempty"` // if set, asks whether the responder can reach it
}

// response is a node's reply to a query.
type response struct {
	// HasStream is true if the node has the stream. Only then are the next five fields valid.
	HasStream bool `json:"seen,omitempty"`

	N        uint64        `json:"n,omitempty"`      // media.Epoch.N
	P        uint32        `json:"p,omitempty"`      // media.Epoch.P
	By       string        `json:"by,omitempty"`     // media.Epoch.Node
	Position streamMark    `json:"at"`               // where the stream would continue
	Omitted  media.Omitted `json:"omitted,omitzero"` // counts of what some playlists leave out

	HasEncoder    bool  `json:"feeding,omitempty"` // the stream's encoder is connected to the node
	SilenceMillis int64 `json:"silent,omitempty"`  // time since that encoder last sent media
	Reachable     bool  `json:"hears,omitempty"`   // the node can reach query.Node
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
	badSilence := resp.SilenceMillis < 0 || resp.SilenceMillis > int64(24*time.Hour/time.Millisecond)
	badTarget := resp.Position.PartTarget < 0 || resp.Position.AudioPartTarget < 0
	badPosition := resp.Position.Segment > maxSequence || resp.Position.Discontinuities > maxSequence
	badOmitted := max(resp.Omitted.Segments, resp.Omitted.Discontinuities, resp.Omitted.Fillers) > maxSequence || resp.Omitted.Away < 0
	// Only a provisional epoch (P > 0), which was claimed without quorum, names its node (By).
	badEpoch := resp.N > maxSequence || (resp.P == 0) != (resp.By == "")
	if badSilence || badTarget || badPosition || badOmitted || badEpoch {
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
	resp := response{Reachable: q.Node == s.self || q.Node != "" && s.peers.Alive(q.Node)}
	if q.Live == "" {
		return resp
	}
	epoch, pos, seen := s.localPosition(q.Live)
	if seen {
		resp.HasStream = true
		resp.N, resp.P, resp.By = epoch.N, epoch.P, epoch.Node
		resp.Position = newMark(impliedStream, epoch.N, pos)
		resp.Omitted = pos.Omitted
	}
	if l := s.localSource(); l != nil {
		silence, feeding := l.Feeding(q.Live)
		// Report at most a day of silence, because parseResponse rejects more.
		resp.HasEncoder, resp.SilenceMillis = feeding, min(silence, 24*time.Hour).Milliseconds()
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
	// These are the target durations of an HLS part, in the main and the audio-only rendition. Each is
	// 0 until it is set.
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
	reachable   bool              // some responder can reach query.Node
}

// sawEpoch reports whether the given node responded with a position in the given epoch.
func (r *peerResponses) sawEpoch(node string, epoch uint64) bool {
	n, ok := r.epochs[node]
	return ok && n == epoch
}

// queryAll sends q concurrently to the nodes that Peers.Nodes lists and to the extra nodes, and
// combines their responses. It skips unreachable nodes. If q only asks whether a node is reachable,
// that node itself is not asked.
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
		isSubjectOfQuery := node == q.Node && q.Live == ""
		if node == "" || node == s.self || isSubjectOfQuery || !s.peers.Alive(node) {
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
	slices.SortFunc(responses.encoders, func(a, b broadcast.Encoder) int { return cmp.Compare(a.Node, b.Node) })
	return responses
}

// add merges one node's response.
func (r *peerResponses) add(node string, resp *response) {
	r.reachable = r.reachable || resp.Reachable
	r.responded[node] = true
	if resp.HasEncoder {
		silent := time.Duration(resp.SilenceMillis) * time.Millisecond
		r.encoders = append(r.encoders, broadcast.Encoder{Node: node, Epoch: resp.epoch(), Silent: silent})
	}
	if !resp.HasStream {
		return
	}
	r.position, r.hasPosition = maxPosition(r.position, resp.Position.position()), true
	r.position.Omitted = r.position.Omitted.Max(resp.Omitted)
	r.epochs[node] = resp.N
	if resp.epoch().Compare(r.epoch) > 0 {
		r.epoch = resp.epoch()
	}
}
