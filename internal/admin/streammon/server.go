package streammon

import (
	"context"
	"net"
	"os"
	"path/filepath"
	"time"

	"shoal/internal/media"
	"shoal/internal/network/nodes"
	"shoal/internal/network/rpc"
	"shoal/internal/storage/replica"
	"shoal/internal/sys/atomicfile"
)

// Service is the name of the node-to-node service for queries.
const Service = "stream-status"

var service = rpc.Service{Name: Service, Timeout: 5 * time.Second, MaxSize: 4 << 10}

// serverFile holds the public server's ID, for a board that starts while its line is down.
const serverFile = "public-server"

// PublicServer returns the ID of the node through which Internet viewers watch this node's streams,
// or "" if there is none.
func (m *Monitor) PublicServer() string { return *m.server.Load() }

func (m *Monitor) loadServer() {
	id, _ := os.ReadFile(filepath.Join(m.o.DataDir, serverFile)) // findServer drops an unknown ID
	m.server.Store(new(string(id)))
}

// findServer updates and returns PublicServer.
func (m *Monitor) findServer() string {
	previous := m.PublicServer()
	all, ok := m.o.Nodes.Topology()
	// Keep the previous choice while the topology is unknown. Just after the start, a list with
	// only this node may also mean that the other members are not listed yet.
	if !ok || len(all) < 2 && time.Since(m.started) < 5*nodes.SampleInterval {
		return previous
	}
	server := m.chooseServer(all, previous)
	if server != previous {
		m.server.Store(&server)
		if err := atomicfile.Write(filepath.Join(m.o.DataDir, serverFile), []byte(server), 0o600); err != nil {
			m.o.Log.Warn("failed to save the public server's ID", "error", err)
		}
	}
	return server
}

// chooseServer returns a connected node outside this node's private network, or "" if there is
// none. It prefers the previous choice. It also keeps that choice while the node is unreachable,
// unless another one can take its place.
func (m *Monitor) chooseServer(all []nodes.Vertex, previous string) (server string) {
	for _, v := range all {
		outside, known := m.o.Nodes.Outside(v.ID, m.o.Self)
		connected := known && v.Connectivity != nil
		isPublic := outside && connected
		isUnreachablePrevious := !connected && v.ID == previous
		switch {
		case isPublic && v.ID == previous:
			return previous
		case isPublic, isUnreachablePrevious && server == "": // a public node later in the list replaces either
			server = v.ID
		}
	}
	return server
}

// query asks another node for its side of the line.
type query struct {
	Stream  media.LiveID `json:"stream,omitempty"` // with To, requests the Flow
	To      string       `json:"to,omitempty"`
	Session string       `json:"session,omitempty"` // requests Stored
}

type answer struct {
	Received counter        `json:"received"` // from the node that asks
	Flow     *Flow          `json:"flow,omitempty"`
	Stored   replica.Stored `json:"stored,omitzero"`
}

// counter is a reading of a byte count, on a clock that starts with the process.
type counter struct {
	Bytes int64         `json:"bytes"`
	At    time.Duration `json:"at"`
}

// rateSince returns the bit rate since an earlier reading.
func (c counter) rateSince(earlier counter) int64 {
	if c.At <= earlier.At || c.Bytes < earlier.Bytes {
		return 0
	}
	return int64(float64(c.Bytes-earlier.Bytes) * 8 / (c.At - earlier.At).Seconds())
}

// Serve answers a query from another node.
func (m *Monitor) Serve(node string, c net.Conn) {
	rpc.Serve(service, c, func(q query) any { return m.answer(node, q) })
}

func (m *Monitor) answer(node string, q query) answer {
	_, received := m.trafficWith(node)
	a := answer{Received: counter{Bytes: received, At: time.Since(m.started)}}
	if q.Stream != "" {
		a.Flow = m.localFlow(q.Stream, q.To)
	}
	if q.Session != "" {
		a.Stored = m.o.Replicas.Stored(q.Session)
	}
	return a
}

func (m *Monitor) ask(ctx context.Context, node string, q query) (a answer, err error) {
	if node == m.o.Self {
		return m.answer(node, q), nil
	}
	err = service.Call(ctx, m.o.Agent.Open, node, q, &a)
	return a, err
}
