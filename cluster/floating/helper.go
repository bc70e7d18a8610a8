package floating

import (
	"bufio"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net"
	"net/netip"
	"time"
)

// HelperSocket is where systemd starts the helper on demand (deploy/shoal-address.socket). The
// helper holds the required Linux capabilities, so that the node and its child processes can run
// without them.
const HelperSocket = "/run/shoal-address.sock"

const (
	helperTimeout  = 5 * time.Second // includes starting the helper from an SD card
	maxRequestSize = 256
)

// request is a node's request to the helper, sent as one line of JSON. The reply is a Problem.
type request struct {
	Op   operation  `json:"op"`
	Addr netip.Addr `json:"addr"`
}

// ServeHelper carries out a node's requests until r ends, and then releases the address.
func ServeHelper(r io.Reader, w io.Writer) error { return serve(new(kernelDevice), r, w) }

func serve(d device, r io.Reader, w io.Writer) error {
	defer d.close()
	lines := bufio.NewScanner(r)
	lines.Buffer(nil, maxRequestSize)
	for lines.Scan() {
		var req request
		if err := json.Unmarshal(lines.Bytes(), &req); err != nil {
			return fmt.Errorf("parse request: %w", err)
		}
		if !req.Addr.IsGlobalUnicast() {
			return fmt.Errorf("%s cannot be a floating IP", req.Addr)
		}
		if err := json.NewEncoder(w).Encode(problemOf(d.do(req.Op, req.Addr))); err != nil {
			return err
		}
	}
	return lines.Err()
}

// helperClient implements device for an unprivileged node, by sending each operation to the helper
// process.
type helperClient struct {
	socket  string
	conn    net.Conn
	replies *json.Decoder
}

func (h *helperClient) do(op operation, addr netip.Addr) error {
	if h.conn == nil {
		conn, err := net.DialTimeout("unix", h.socket, helperTimeout)
		if errors.Is(err, fs.ErrNotExist) {
			return Problem{Code: NoPrivilege}
		} else if err != nil {
			return fmt.Errorf("connect to the address helper: %w", err)
		}
		h.conn, h.replies = conn, json.NewDecoder(conn)
	}
	_ = h.conn.SetDeadline(time.Now().Add(helperTimeout))
	var reply Problem
	err := json.NewEncoder(h.conn).Encode(request{op, addr})
	if err == nil {
		err = h.replies.Decode(&reply)
	}
	switch {
	case err != nil:
		h.close()
		return fmt.Errorf("call the address helper: %w", err)
	case reply.Code != "":
		return reply
	}
	return nil
}

func (h *helperClient) close() {
	if h.conn != nil {
		_ = h.conn.Close()
		h.conn = nil
	}
}
