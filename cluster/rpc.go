package cluster

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"time"

	"shoal/cluster/state"
)

// serviceName is the service on which Nodes call each other. A stream carries one request and one
// response, each prefixed with its length (4 bytes, big endian).
const serviceName = "cluster"

// Request types, sent as the first byte.
const (
	requestPropose   byte = 'p' // followed by a stamp (nonce and term) and a log entry
	requestIndex     byte = 'i' // requests the index for a linearizable read
	requestServer    byte = 's' // followed by a membership operation (1 byte) and a node ID
	requestDiskSpace byte = 'r' // asks whether the node could accept proposals as the leader
)

// Response types, sent as the first byte.
const (
	statusOK          byte = 'd' // followed by an index and the leader's term, 8 bytes each
	statusUnavailable byte = 'n' // definitely not done; followed by the reason
	statusUnknown     byte = 'u' // possibly done; followed by the reason
)

const (
	// responseTimeout is the timeout for a response.
	responseTimeout = proposeTimeout + 2*time.Second
	// maxPeerRequests limits concurrent requests from other nodes, each of which may wait for the
	// disk.
	maxPeerRequests = 256
	// maxResponseSize is the maximum size of a response in bytes.
	maxResponseSize = 4 << 10
)

// response is a successful response. For requestPropose, index is the new entry's index. For
// requestIndex, index is the index that a linearizable read must wait for, and term is the leader's
// term.
type response struct{ index, term uint64 }

// send writes parts as one length-prefixed message.
func send(c net.Conn, parts ...[]byte) error {
	n := 0
	for _, p := range parts {
		n += len(p)
	}
	b := binary.BigEndian.AppendUint32(make([]byte, 0, 4+n), uint32(n))
	for _, p := range parts {
		b = append(b, p...)
	}
	_, err := c.Write(b)
	return err
}

// receive reads a message of 1 to limit bytes.
func receive(c io.Reader, limit int) ([]byte, error) {
	var head [4]byte
	if _, err := io.ReadFull(c, head[:]); err != nil {
		return nil, err
	}
	n := binary.BigEndian.Uint32(head[:])
	if n == 0 || int64(n) > int64(limit) {
		return nil, fmt.Errorf("invalid message length %d", n)
	}
	b := make([]byte, n)
	_, err := io.ReadFull(c, b)
	return b, err
}

// request sends a request to the given node. Every request except requestDiskSpace must go to the
// leader. The error is a state.ErrUnavailable if the request was definitely not carried out, and
// otherwise a state.ErrUnknownOutcome.
func (n *Node) request(ctx context.Context, node string, parts ...[]byte) (response, error) {
	ctx, cancel := context.WithTimeout(ctx, responseTimeout)
	defer cancel()
	kind := parts[0][0]
	// A node that abstains from voting, because its log was damaged, sends requestIndex to confirm a
	// leader that its own Raft instance does not know yet. That request must not be canceled below.
	isOrdinaryRead := kind == requestIndex && !n.abstains()
	if kind == requestPropose || isOrdinaryRead {
		// Cancel the request as soon as the receiver is no longer the leader.
		watchDone := make(chan struct{})
		defer func() { cancel(); <-watchDone }()
		go func() {
			defer close(watchDone)
			n.awaitLeaderChange(ctx, node)
			cancel()
		}()
	}
	c, err := n.link.Open(ctx, node, serviceName)
	if err != nil {
		return response{}, unavailable(err)
	}
	defer func() { _ = c.Close() }()
	// When ctx ends, interrupt blocked reads and writes by moving the deadline into the past.
	stop := context.AfterFunc(ctx, func() { _ = c.SetDeadline(time.Unix(1, 0)) })
	defer stop()
	if err := send(c, parts...); err != nil {
		return response{}, unknownOutcome(err)
	}
	raw, err := receive(c, maxResponseSize)
	if err != nil {
		return response{}, unknownOutcome(errors.Join(ctx.Err(), err))
	}
	return parseResponse(raw)
}

// awaitLeaderChange returns when the given node is no longer the leader. Callers use it to abandon
// a request early, because a new leader is elected seconds before a request to a dead leader would
// time out.
func (n *Node) awaitLeaderChange(ctx context.Context, leader string) {
	for {
		changed := n.Changed()
		if n.Leader() != leader {
			return
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return
		}
	}
}

// parseResponse decodes a response, which must not be empty.
func parseResponse(raw []byte) (response, error) {
	switch body := raw[1:]; {
	case raw[0] == statusOK && len(body) == 16:
		return response{binary.BigEndian.Uint64(body), binary.BigEndian.Uint64(body[8:])}, nil
	case raw[0] == statusUnavailable:
		return response{}, unavailable(errors.New(string(body)))
	default:
		return response{}, unknownOutcome(errors.New(string(body)))
	}
}

// serve handles one request from another node.
func (n *Node) serve(_ string, c net.Conn) {
	defer func() { _ = c.Close() }()
	select {
	case n.requestSlots <- struct{}{}:
		defer func() { <-n.requestSlots }()
	default:
		_ = c.SetDeadline(time.Now().Add(time.Second))
		_ = send(c, []byte{statusUnavailable}, []byte("node is overloaded"))
		return
	}
	_ = c.SetDeadline(time.Now().Add(responseTimeout))
	const headerAllowance = 64 // for the request type and the stamp
	req, err := receive(c, maxCommandSize+headerAllowance)
	if err != nil {
		return
	}
	ctx, cancel := context.WithTimeout(context.Background(), proposeTimeout)
	defer cancel()
	resp, err := n.handleRequest(ctx, req)
	switch {
	case err == nil:
		_ = send(c, []byte{statusOK}, binary.BigEndian.AppendUint64(nil, resp.index), binary.BigEndian.AppendUint64(nil, resp.term))
	case errors.Is(err, state.ErrUnavailable):
		_ = send(c, []byte{statusUnavailable}, truncateError(err))
	default:
		_ = send(c, []byte{statusUnknown}, truncateError(err))
	}
}

// handleRequest carries out a request, which must not be empty.
func (n *Node) handleRequest(ctx context.Context, req []byte) (resp response, err error) {
	switch body := req[1:]; {
	case req[0] == requestPropose && len(body) > stampSize:
		s, _ := parseStamp(body[:stampSize])
		resp.index, err = n.applyAsLeader(ctx, s, body[stampSize:])
		return resp, err
	case req[0] == requestIndex:
		return n.readIndex(ctx)
	case req[0] == requestServer && len(body) > 1:
		return resp, n.applyMembershipChange(ctx, body[0], string(body[1:]))
	case req[0] == requestDiskSpace:
		return resp, n.checkWritable(nil) // nil stands for any command
	}
	return resp, unavailable(errors.New("request is not supported by this version of Shoal"))
}

// truncateError returns an error's text, truncated to fit in a response.
func truncateError(err error) []byte {
	s := err.Error()
	return []byte(s[:min(len(s), maxResponseSize/4)])
}
