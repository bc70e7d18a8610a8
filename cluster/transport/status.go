package transport

import "time"

// PeerStatus describes the connection to a peer.
type PeerStatus struct {
	ID        string
	Alive     bool
	Since     time.Time     // when Alive last changed
	LastHeard time.Time     // when the last heartbeat arrived; zero if none has
	Address   string        // the peer's remote address; "" if not connected
	RTT       time.Duration // smoothed round-trip time of the peer connection
	MinRTT    time.Duration // shortest round-trip time on that connection
	// SentBytes and ReceivedBytes count QUIC packets and TCP payload since the peer was added.
	// UDP and IP headers add 28 or 48 bytes per packet.
	SentBytes, ReceivedBytes int64
	// GSO reports whether UDP generic segmentation offload is on. It roughly halves CPU use.
	GSO  bool
	Raft bool  // whether there is a Raft connection
	Err  error // why the last connection attempt failed; nil while alive

	mediaOverTCP bool
}

// Status returns the status of each peer, sorted by ID.
func (t *Transport) Status() []PeerStatus {
	t.mu.Lock()
	peers := t.sortedPeers()
	t.mu.Unlock()
	all := make([]PeerStatus, 0, len(peers))
	for _, p := range peers {
		all = append(all, p.status())
	}
	return all
}

func (p *peer) status() PeerStatus {
	p.mu.Lock()
	defer p.mu.Unlock()
	s := PeerStatus{
		ID: p.id, Alive: p.alive, Since: p.since, LastHeard: p.lastHeartbeat, Err: p.err,
		SentBytes: p.sentBytes, ReceivedBytes: p.receivedBytes, Raft: p.active[kindRaft] != nil,
		// A separate link for live media exists only over TCP.
		mediaOverTCP: p.active[kindLive] != nil,
	}
	if !p.alive && isRejection(p.tcpErr) {
		// The peer has rejected this node over TCP. That explains more than the error of the QUIC
		// attempt, which only times out if UDP is blocked.
		s.Err = p.tcpErr
	}
	for _, l := range p.links {
		stats := l.conn.ConnectionStats()
		s.SentBytes += int64(stats.BytesSent)
		s.ReceivedBytes += int64(stats.BytesReceived)
	}
	if l := p.active[kindPeer]; l != nil {
		s.Address = l.conn.RemoteAddr().String()
		stats := l.conn.ConnectionStats()
		s.RTT, s.MinRTT = stats.SmoothedRTT, stats.MinRTT
		s.GSO = l.conn.ConnectionState().GSO
	}
	return s
}
