package rollout

import (
	"context"
	"errors"
	"io"
	"net"
	"time"

	"shoal/firmware/helper"
	"shoal/firmware/update"
	"shoal/internal/network/rpc"
)

// PeerService names the node-to-node service for updates. Each stream carries one request and one
// response, each a line of JSON. An upload request and an export response are followed by the
// bundle's bytes.
const PeerService = "update"

const (
	opStatus   = "status"
	opUpload   = "upload"
	opDownload = "download"
	opDiscard  = "discard"
	opExport   = "export"

	// stallTimeout limits how long a transfer may make no progress.
	stallTimeout = 2 * time.Minute
)

var peerService = rpc.Service{Name: PeerService, Timeout: stallTimeout, Streaming: true, MaxSize: 32 << 10}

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
	c := peerService.Attach(context.Background(), conn)
	defer c.Close()
	var req request
	if c.Receive(&req) != nil {
		return
	}
	// The context needs no deadline for a transfer, which ends when the stream stalls or closes.
	ctx := context.Background()
	var resp response
	var bundle io.ReadCloser
	var err error
	// An export is handled here, because the bundle's bytes must follow the response. On a node
	// without a helper, serve refuses it with errNotAppliance.
	if req.Op == opExport && s.opts.Helper != nil {
		bundle, err = s.helper.Export(ctx, req.SHA256)
	} else {
		resp, err = s.serve(ctx, req, c)
	}
	if err != nil {
		resp.Error = toError(err)
	}
	_ = c.Send(resp) // on failure, the other node sees a broken stream
	if bundle != nil {
		_, _ = io.Copy(c, bundle)
		_ = bundle.Close()
	}
}

// serve performs a request on this node. body holds the bundle of an upload.
func (s *Service) serve(ctx context.Context, req request, body io.Reader) (resp response, err error) {
	// An upload takes as long as its bundle needs. All other requests get a deadline.
	if req.Op != opUpload {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, callTimeout)
		defer cancel()
	}
	switch {
	case req.Op == opStatus:
		resp.Node = s.status(ctx)
	case s.opts.Helper == nil:
		err = errNotAppliance
	case req.Op == opUpload:
		resp.Bundle, err = s.upload(ctx, req.Size, body)
	case req.Op == opDownload:
		err = s.startDownload(ctx)
	case req.Op == opDiscard:
		err = s.discard(ctx)
	default:
		err = update.Errorf(helper.CodeUnknownCall, "unknown update request %q", req.Op)
	}
	return resp, err
}

// call performs a request on any node: through serve on this one, and through send on another.
func (s *Service) call(ctx context.Context, node string, req request, body io.Reader) (response, error) {
	if node == s.opts.Self {
		return s.serve(ctx, req, body)
	}
	resp, c, err := s.send(ctx, node, req, body)
	if err == nil {
		c.Close()
	}
	return resp, err
}

// send sends a request to another node. On success the caller must close the stream.
func (s *Service) send(ctx context.Context, node string, req request, body io.Reader) (resp response, c *rpc.Conn, err error) {
	if !s.opts.Alive(node) {
		return resp, nil, update.Errorf(CodeNodeOffline, "The node is offline, or is not in the cluster.")
	}
	conn, err := s.opts.Open(ctx, node)
	if err != nil {
		return resp, nil, update.Errorf(CodeNodeOffline, "The node is unreachable: %v", err)
	}
	c = peerService.Attach(ctx, conn)
	// A node that refuses a bundle stops reading it, so its response matters more than a write
	// error.
	writeErr := c.Send(req)
	if writeErr == nil && body != nil {
		_, writeErr = io.Copy(c, body)
	}
	if half, ok := conn.(interface{ CloseWrite() error }); ok {
		_ = half.CloseWrite() // so that the receiver notices a truncated upload at once
	}
	switch err = c.Receive(&resp); {
	case err != nil && errors.Is(err, s.opts.ErrNoService):
		err = errNotAppliance // every appliance image has this service
	case err != nil:
		err = update.Errorf(CodeNodeOffline, "The node did not respond: %v", errors.Join(writeErr, err))
	case resp.Error != nil:
		err = resp.Error
	}
	if err != nil {
		c.Close()
		return resp, nil, err
	}
	return resp, c, nil
}
