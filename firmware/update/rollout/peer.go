package rollout

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"time"

	"shoal/firmware/helper"
	"shoal/firmware/update"
)

// PeerService names the streams between nodes. Each carries one request and one response: a line of
// JSON, followed by the bundle in an upload request and in an export response.
const PeerService = "update"

const (
	opStatus   = "status"
	opUpload   = "upload"
	opDownload = "download"
	opDiscard  = "discard"
	opExport   = "export"

	maxMessage = 32 << 10
	// stallTimeout limits how long a transfer may make no progress.
	stallTimeout = 2 * time.Minute
)

var errNotAppliance = update.Errorf(CodeNotAppliance, "This node does not run the appliance image. Update it the way you installed it.")

type request struct {
	Op     string `json:"op"`
	Size   int64  `json:"size,omitempty"`
	SHA256 string `json:"sha256,omitempty"`
}

type response struct {
	Error  *helper.Error `json:"error,omitempty"`
	Node   Node          `json:"node,omitzero"`
	Bundle update.Bundle `json:"bundle,omitzero"`
}

func toError(err error) *helper.Error {
	if e, ok := errors.AsType[*helper.Error](err); ok {
		return e
	}
	return &helper.Error{Code: helper.CodeFailed, Message: err.Error()}
}

// Handle serves a stream from another node and closes it.
func (s *Service) Handle(_ string, conn net.Conn) {
	c := newPeerConn(context.Background(), conn)
	defer c.Close()
	var q request
	if c.decode(&q) != nil {
		return
	}
	// The context needs no deadline for a transfer, which ends when the stream stalls or closes.
	ctx := context.Background()
	var r response
	var bundle io.ReadCloser
	var err error
	if q.Op == opExport && s.o.Helper != nil {
		bundle, err = s.helper.Export(ctx, q.SHA256)
	} else {
		r, err = s.serve(ctx, q, c)
	}
	if err != nil {
		r.Error = toError(err)
	}
	_ = json.NewEncoder(c).Encode(r) // the other node reports a broken stream
	if bundle != nil {
		_, _ = io.Copy(c, bundle)
		_ = bundle.Close()
	}
}

// serve performs a request on this node.
func (s *Service) serve(ctx context.Context, q request, body io.Reader) (r response, err error) {
	if q.Op != opUpload {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, callTimeout)
		defer cancel()
	}
	switch {
	case q.Op == opStatus:
		r.Node = s.status(ctx)
	case s.o.Helper == nil:
		err = errNotAppliance
	case q.Op == opUpload:
		r.Bundle, err = s.upload(ctx, q.Size, body)
	case q.Op == opDownload:
		err = s.startDownload(ctx)
	case q.Op == opDiscard:
		err = s.discard(ctx)
	default:
		err = update.Errorf(helper.CodeUnknownCall, "unknown update request %q", q.Op)
	}
	return r, err
}

// call performs a request on any node.
func (s *Service) call(ctx context.Context, node string, q request, body io.Reader) (response, error) {
	if node == s.o.Self {
		return s.serve(ctx, q, body)
	}
	r, c, err := s.send(ctx, node, q, body)
	if err == nil {
		_ = c.Close()
	}
	return r, err
}

// send sends a request to another node. On success the caller must close the stream.
func (s *Service) send(ctx context.Context, node string, q request, body io.Reader) (r response, c *peerConn, err error) {
	if !s.o.Alive(node) {
		return r, nil, update.Errorf(CodeNodeOffline, "The node is offline, or is not in the cluster.")
	}
	conn, err := s.o.Open(ctx, node)
	if err != nil {
		return r, nil, update.Errorf(CodeNodeOffline, "The node is unreachable: %v", err)
	}
	c = newPeerConn(ctx, conn)
	// A node that refuses a bundle stops reading it, so its response matters more than a write error.
	writeErr := json.NewEncoder(c).Encode(q)
	if writeErr == nil && body != nil {
		_, writeErr = io.Copy(c, body)
	}
	if half, ok := conn.(interface{ CloseWrite() error }); ok {
		_ = half.CloseWrite() // ends a short upload at once
	}
	switch err = c.decode(&r); {
	case err != nil && errors.Is(err, s.o.ErrNoService):
		err = errNotAppliance // every image has the service
	case err != nil:
		err = update.Errorf(CodeNodeOffline, "The node did not respond: %v", errors.Join(writeErr, err))
	case r.Error != nil:
		err = r.Error
	}
	if err != nil {
		_ = c.Close()
		return r, nil, err
	}
	return r, c, nil
}

// peerConn is a stream that fails when it stalls or its context ends.
type peerConn struct {
	conn net.Conn
	r    *bufio.Reader
	stop func() bool
}

func newPeerConn(ctx context.Context, conn net.Conn) *peerConn {
	return &peerConn{conn, bufio.NewReaderSize(conn, maxMessage), context.AfterFunc(ctx, func() { _ = conn.Close() })}
}

func (c *peerConn) Read(p []byte) (int, error) {
	_ = c.conn.SetReadDeadline(time.Now().Add(stallTimeout))
	return c.r.Read(p)
}

func (c *peerConn) Write(p []byte) (int, error) {
	_ = c.conn.SetWriteDeadline(time.Now().Add(stallTimeout))
	return c.conn.Write(p)
}

func (c *peerConn) Close() error {
	c.stop()
	return c.conn.Close()
}

func (c *peerConn) decode(v any) error {
	_ = c.conn.SetReadDeadline(time.Now().Add(stallTimeout))
	line, err := c.r.ReadSlice('\n')
	if err != nil {
		return fmt.Errorf("read message: %w", err)
	}
	return json.Unmarshal(line, v)
}
