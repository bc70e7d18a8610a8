package join

import (
	"crypto/hmac"
	"crypto/sha256"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"time"
)

const (
	// maxMessageSize is the maximum size of a message in bytes. Each cluster member adds about 500
	// bytes to a join response.
	maxMessageSize = 60 << 10
	// maxRequestSize is the maximum size of a request, which is smaller because the sender is
	// unauthenticated.
	maxRequestSize = 24 << 10
	// requestTimeout is the timeout for receiving a request.
	requestTimeout = 5 * time.Second
	// exchangeTimeout is the timeout for the whole exchange, including the Raft commit.
	exchangeTimeout = 20 * time.Second
	// exporterLabel is the TLS exporter label (RFC 5705, section 4).
	exporterLabel = "EXPORTER-shoal-join"
	bindingSize   = 32
)

// Conn is a TLS 1.3 connection, such as a transport.JoinConn.
type Conn interface {
	net.Conn
	Export(label string, length int) ([]byte, error)
}

// Self is the record that a joining node sends about itself. The fields match those of
// members.Node.
type Self struct {
	ID        string   `json:"id"`
	Name      string   `json:"name"`
	Addresses []string `json:"addresses,omitempty"`
	Site      string   `json:"site,omitempty"`
	URL       string   `json:"url,omitempty"`
	RTMP      []string `json:"rtmp,omitempty"`
	Version   string   `json:"version,omitempty"`
	Wire      [2]int   `json:"wire"`    // lowest and highest supported wire protocol version
	Command   [2]int   `json:"command"` // lowest and highest supported Raft command set
	// Schemas holds the schema versions that the node supports, by package.
	Schemas map[string]int `json:"schemas,omitempty"`
}

// request is a join or renewal request.
type request struct {
	Token string `json:"token"` // the token's ID
	CSR   []byte `json:"csr"`
	Self  Self   `json:"self"`
	Proof []byte `json:"proof"`
}

// response is the server's reply to a request.
type response struct {
	// Error is a message for the operator. If it is set, all other fields are empty.
	Error      string    `json:"error,omitempty"`
	Leaf       []byte    `json:"leaf,omitempty"`      // the node's certificate, DER
	Authority  []byte    `json:"authority,omitempty"` // the CA's certificate, DER
	Secret     []byte    `json:"secret,omitempty"`    // decrypts the CA key
	Cluster    string    `json:"cluster,omitempty"`
	Generation uint64    `json:"generation,omitempty"`
	Peers      []Peer    `json:"peers,omitempty"`
	Now        time.Time `json:"now,omitzero"`
}

// computeProof returns the HMAC that proves knowledge of the token's secret, bound to this
// connection and request.
func computeProof(key []byte, c Conn, req *request) ([]byte, error) {
	binding, err := c.Export(exporterLabel, bindingSize)
	if err != nil {
		return nil, fmt.Errorf("bind token to connection: %w", err)
	}
	self, err := json.Marshal(req.Self)
	if err != nil {
		return nil, err
	}
	m := hmac.New(sha256.New, key)
	for _, part := range [][]byte{binding, []byte(req.Token), req.CSR, self} {
		_ = binary.Write(m, binary.BigEndian, uint32(len(part)))
		m.Write(part)
	}
	return m.Sum(nil), nil
}

// send writes v as JSON, prefixed with its length as a big-endian uint32.
func send(w io.Writer, v any) error {
	text, err := json.Marshal(v)
	if err != nil {
		return err
	}
	if len(text) > maxMessageSize {
		return fmt.Errorf("message is too large (%d bytes)", len(text))
	}
	_, err = w.Write(append(binary.BigEndian.AppendUint32(nil, uint32(len(text))), text...))
	return err
}

// receive reads a message, whose size must not exceed limit bytes.
func receive(r io.Reader, v any, limit uint32) error {
	var head [4]byte
	if _, err := io.ReadFull(r, head[:]); err != nil {
		return err
	}
	n := binary.BigEndian.Uint32(head[:])
	if n > limit {
		return errors.New("message is too large")
	}
	text := make([]byte, n)
	if _, err := io.ReadFull(r, text); err != nil {
		return err
	}
	return json.Unmarshal(text, v)
}
