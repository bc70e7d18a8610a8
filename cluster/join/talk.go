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
	// largest is how many bytes a message may have: a member has some 500.
	largest = 60 << 10
	// asked is how many a question may have: a node may be anybody's.
	asked = 24 << 10
	// asking is how long it may take to come.
	asking = 5 * time.Second
	// patience bounds the conversation: the change has to get to a majority of the nodes.
	patience = 20 * time.Second
	// label is what the value that belongs to the connection is made with (RFC 5705, section 4).
	label    = "EXPORTER-shoal-join"
	exported = 32
)

// Conn is a connection over TLS 1.3; transport.JoinConn is one.
type Conn interface {
	net.Conn
	Export(label string, length int) ([]byte, error)
}

// Self is what a node says of itself when it joins.
type Self struct {
	ID        string   `json:"id"`
	Name      string   `json:"name"`
	Addresses []string `json:"addresses,omitempty"`
	Site      string   `json:"site,omitempty"`
	URL       string   `json:"url,omitempty"`
	RTMP      []string `json:"rtmp,omitempty"`
	Version   string   `json:"version,omitempty"`
	Wire      [2]int   `json:"wire"`
	Command   [2]int   `json:"command"`
	// Schemas are the versions of the packages' tables that its program knows.
	Schemas map[string]int `json:"schemas,omitempty"`
}

// question is what a node asks.
type question struct {
	Token string `json:"token"` // its ID
	CSR   []byte `json:"csr"`
	Self  Self   `json:"self"`
	Proof []byte `json:"proof"`
}

// answer is what it gets.
type answer struct {
	Error      string    `json:"error,omitempty"` // why not, for a person; then nothing else
	Leaf       []byte    `json:"leaf,omitempty"`
	Authority  []byte    `json:"authority,omitempty"`
	Secret     []byte    `json:"secret,omitempty"`
	Cluster    string    `json:"cluster,omitempty"`
	Generation uint64    `json:"generation,omitempty"`
	Peers      []Peer    `json:"peers,omitempty"`
	Now        time.Time `json:"now,omitzero"`
}

// proof is what only who has the token's secret can make, for this connection and this request.
func proof(key []byte, c Conn, q *question) ([]byte, error) {
	binding, err := c.Export(label, exported)
	if err != nil {
		return nil, fmt.Errorf("bind token to connection: %w", err)
	}
	self, err := json.Marshal(q.Self)
	if err != nil {
		return nil, err
	}
	m := hmac.New(sha256.New, key)
	for _, part := range [][]byte{binding, []byte(q.Token), q.CSR, self} {
		_ = binary.Write(m, binary.BigEndian, uint32(len(part)))
		m.Write(part)
	}
	return m.Sum(nil), nil
}

func send(w io.Writer, v any) error {
	text, err := json.Marshal(v)
	if err != nil {
		return err
	}
	if len(text) > largest {
		return fmt.Errorf("message is too large (%d bytes)", len(text))
	}
	_, err = w.Write(append(binary.BigEndian.AppendUint32(nil, uint32(len(text))), text...))
	return err
}

// receive reads a message of at most so many bytes.
func receive(r io.Reader, v any, most uint32) error {
	var head [4]byte
	if _, err := io.ReadFull(r, head[:]); err != nil {
		return err
	}
	n := binary.BigEndian.Uint32(head[:])
	if n > most {
		return errors.New("message is too large")
	}
	text := make([]byte, n)
	if _, err := io.ReadFull(r, text); err != nil {
		return err
	}
	return json.Unmarshal(text, v)
}
