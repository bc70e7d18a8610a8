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
	askPropose byte = 'p' // followed by a stamp and a log entry
	askIndex   byte = 'i' // requests the index for a linearizable read
	askServer  byte = 's' // followed by a membership operation (1 byte) and a node ID
	askRoom    byte = 'r' // asks whether the node could accept proposals as the leader
)

// Response types, sent as the first byte.
const (
	saidDone    byte = 'd' // followed by an index and the leader's term, 8 bytes each
	saidNotNow  byte = 'n' // definitely not done; followed by the reason
	saidUnknown byte = 'u' // possibly done; followed by the reason
)

const (
	// answerIn is the timeout for a response.
	answerIn = patience + 2*time.Second
	// most limits concurrent requests from other nodes, each of which may wait for the disk.
	most = 256
	// largestAnswer is the maximum size of a response in bytes.
	largestAnswer = 4 << 10
)

// answer is a successful response. Its meaning depends on the request.
type answer struct{ index, term uint64 }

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

// ask sends a request to node, which must be the leader except for askRoom. The error is a
// state.ErrUnavailable if the request was definitely not carried out, and otherwise a
// state.ErrUnknownOutcome.
func (n *Node) ask(ctx context.Context, node string, question ...[]byte) (answer, error) {
	ctx, cancel := context.WithTimeout(ctx, answerIn)
	defer cancel()
	if kind := question[0][0]; kind == askPropose || kind == askIndex {
		watched := make(chan struct{})
		defer func() { cancel(); <-watched }()
		go func() {
			defer close(watched)
			n.whileLed(ctx, node)
			cancel()
		}()
	}
	c, err := n.link.Open(ctx, node, serviceName)
	if err != nil {
		return answer{}, unavailable(err)
	}
	defer func() { _ = c.Close() }()
	stop := context.AfterFunc(ctx, func() { _ = c.SetDeadline(time.Unix(1, 0)) })
	defer stop()
	if err := send(c, question...); err != nil {
		return answer{}, unknown(err)
	}
	raw, err := receive(c, largestAnswer)
	if err != nil {
		return answer{}, unknown(errors.Join(ctx.Err(), err))
	}
	return parseAnswer(raw)
}

// whileLed returns when leader no longer leads. A new leader is elected seconds before a request to
// a dead one would time out.
func (n *Node) whileLed(ctx context.Context, leader string) {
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

// parseAnswer decodes a response, which must not be empty.
func parseAnswer(raw []byte) (answer, error) {
	switch body := raw[1:]; {
	case raw[0] == saidDone && len(body) == 16:
		return answer{binary.BigEndian.Uint64(body), binary.BigEndian.Uint64(body[8:])}, nil
	case raw[0] == saidNotNow:
		return answer{}, unavailable(errors.New(string(body)))
	default:
		return answer{}, unknown(errors.New(string(body)))
	}
}

// serve handles one request from another node.
func (n *Node) serve(_ string, c net.Conn) {
	defer func() { _ = c.Close() }()
	select {
	case n.asked <- struct{}{}:
		defer func() { <-n.asked }()
	default:
		_ = c.SetDeadline(time.Now().Add(time.Second))
		_ = send(c, []byte{saidNotNow}, []byte("node is overloaded"))
		return
	}
	_ = c.SetDeadline(time.Now().Add(answerIn))
	q, err := receive(c, largest+64)
	if err != nil {
		return
	}
	ctx, cancel := context.WithTimeout(context.Background(), patience)
	defer cancel()
	said, err := n.answer(ctx, q)
	switch {
	case err == nil:
		_ = send(c, []byte{saidDone}, binary.BigEndian.AppendUint64(nil, said.index), binary.BigEndian.AppendUint64(nil, said.term))
	case errors.Is(err, state.ErrUnavailable):
		_ = send(c, []byte{saidNotNow}, short(err))
	default:
		_ = send(c, []byte{saidUnknown}, short(err))
	}
}

// answer carries out a request, which must not be empty.
func (n *Node) answer(ctx context.Context, q []byte) (said answer, err error) {
	switch body := q[1:]; {
	case q[0] == askPropose && len(body) > stampSize:
		s, _ := parseStamp(body[:stampSize])
		said.index, err = n.applyFor(ctx, s, body[stampSize:])
		return said, err
	case q[0] == askIndex:
		return n.readIndex(ctx)
	case q[0] == askServer && len(body) > 1:
		return said, n.changeServer(ctx, body[0], string(body[1:]))
	case q[0] == askRoom:
		return said, n.takesChanges(nil)
	}
	return said, unavailable(errors.New("request is not supported by this version of Shoal"))
}

// short returns an error's text, truncated to fit in a response.
func short(err error) []byte {
	s := err.Error()
	return []byte(s[:min(len(s), largestAnswer/4)])
}
