package transport

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"log/slog"
	"net"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/quic-go/quic-go"
)

// The cluster's ALPN identifiers (RFC 7301).
const (
	ALPNPeer = "shoal-peer/1"
	ALPNRaft = "shoal-raft/1"
	ALPNJoin = "shoal-join/1"
	ALPNPair = "shoal-pair/1"
)

// MaxSoft is the maximum size in bytes of a node's soft state, the status that it sends with its
// heartbeats.
const MaxSoft = 8 << 10

// WireMin and WireMax are the range of wire protocol versions that this program supports. Version 2
// can relay H.265, AV1, Opus and MP3.
const (
	WireMin = 1
	WireMax = 2
)

const (
	heartbeatInterval = 500 * time.Millisecond
	deadAfter         = 3 * heartbeatInterval  // tolerates one lost heartbeat, or two late ones
	dialTimeout       = 3 * time.Second        // timeout for one attempt on all addresses
	helloTimeout      = 3 * time.Second        // timeout for exchanging hellos
	headerTimeout     = 5 * time.Second        // timeout for reading a new stream's service name
	retireDelay       = 5 * time.Second        // time for the peer to notice a duplicate link
	backoffMin        = 200 * time.Millisecond // first delay between attempts
	backoffMax        = 5 * time.Second        // longest delay; an attempt costs ~5 KB per address
	// backoffRaft is the longest delay for Raft. It bounds the recovery after Layer.Restore.
	backoffRaft       = 2 * time.Second
	minStableDuration = time.Second            // a connection that ends sooner counts as a failure
	dialHeadStart     = 200 * time.Millisecond // head start for the lower ID, to avoid duplicates
	dialStagger       = 150 * time.Millisecond // delay between addresses (RFC 8305, section 5)
	maxAddrs          = 8                      // addresses dialed per peer
	maxStreams        = 1024                   // open streams per peer connection
	peerIdleTimeout   = 6 * time.Second        // QUIC idle timeout between nodes
	idleTimeout       = 30 * time.Second       // QUIC idle timeout for other clients
	keepAliveInterval = 2 * time.Second        // sent by the dialer, only on an otherwise idle link
	streamWindow      = 128 << 10              // the window that one unread stream can occupy
	connWindow        = 32 * streamWindow      // 32 stalled streams block a connection
	joinTimeout       = 30 * time.Second       // lifetime of a join connection
	maxJoinBytes      = 64 << 10               // total bytes read from a joining node
	joinLinger        = 2 * time.Second        // time for the join response to arrive
	maxJoinsPerAddr   = 4                      // join connections per address
	maxJoins          = 32                     // join connections in total
	maxConnsPerAddr   = 128                    // incoming connections per address (IPv6: per /64)
	maxConns          = 640                    // incoming connections in total, except members'
	unvalidatedRate   = 16                     // new connections per second before Retry is used
	raftDialTimeout   = time.Second            // how long Layer.Dial waits; delays Raft's shutdown
)

// Limits for connections from addresses that are not a member's: viewers, other unauthenticated
// clients, and nodes behind NAT.
const (
	// RFC 9114, section 6.1, recommends 100 requests, but each request with an unfinished header
	// costs about 15 KB.
	maxGuestStreams    = 24
	maxGuestUniStreams = 16 // HTTP/3 needs three
	// Initial connection window. A stream's window starts at an eighth of this size. Both windows
	// grow up to eightfold if data is read quickly.
	guestWindow = 128 << 10
)

// Application error codes for connections (RFC 9000, section 20.2).
const (
	codeBye           quic.ApplicationErrorCode = 0
	codeNotMember     quic.ApplicationErrorCode = 1
	codeOldGeneration quic.ApplicationErrorCode = 2
	codeVersion       quic.ApplicationErrorCode = 3
	codeProtocol      quic.ApplicationErrorCode = 4
	codeDuplicate     quic.ApplicationErrorCode = 5
	codeSevered       quic.ApplicationErrorCode = 6
	codeBusy          quic.ApplicationErrorCode = 7
)

// Application error codes for streams. A normal close uses 0.
const (
	streamUnknownService quic.StreamErrorCode = 1
	streamBadHeader      quic.StreamErrorCode = 2
)

var (
	// ErrUnreachable is returned by Open and Layer.Dial if the node is not connected.
	ErrUnreachable = errors.New("node is not connected")
	// ErrOldGeneration means that the cluster has continued without this node, in a newer
	// generation.
	ErrOldGeneration = errors.New("this node belongs to an older cluster generation and must rejoin the cluster")
	// ErrNotMember means that a peer rejected this node as a non-member.
	ErrNotMember = errors.New("peer does not recognize this node as a cluster member")
	// ErrVersion means that two nodes have no wire protocol version in common.
	ErrVersion = errors.New("nodes have no protocol version in common: upgrade the older node")
	// ErrSevered is returned by Layer.Dial and Layer.Accept between Sever and Restore.
	ErrSevered = errors.New("raft traffic is suspended on this node")
	// ErrService is returned by a stream's Read if the peer has no such service.
	ErrService = errors.New("peer does not support this service")
	// ErrNotReady means that the node has no certificate because it is not in a cluster yet.
	ErrNotReady = errors.New("node has no cluster certificate")
	// ErrNotPairing is returned by DialPair if the node is not waiting to be added to a cluster.
	ErrNotPairing = errors.New("node is not waiting to be added to a cluster")

	errUnexpectedNode   = errors.New("certificate belongs to an unexpected node")
	errAlreadyConnected = errors.New("node is already connected")
)

// Credentials provides the node's certificate and the cluster's CA. Its methods are called
// concurrently for every handshake, so a renewed certificate takes effect at once.
type Credentials interface {
	// Certificate returns the node's certificate for client and server authentication, with the URI
	// SAN shoal://node/<id>. It returns nil or an error while the node is not in a cluster.
	Certificate() (*tls.Certificate, error)
	// Roots returns the cluster's CAs, or nil while the node is not in a cluster.
	Roots() *x509.CertPool
	// Now returns the time at which certificates must be valid.
	Now() time.Time
}

// NoCredentials implements Credentials for a node that belongs to no cluster.
type NoCredentials struct{}

// Certificate implements Credentials.
func (NoCredentials) Certificate() (*tls.Certificate, error) { return nil, ErrNotReady }

// Roots implements Credentials.
func (NoCredentials) Roots() *x509.CertPool { return nil }

// Now implements Credentials.
func (NoCredentials) Now() time.Time { return time.Now() }

// Peer is another member of the cluster.
type Peer struct {
	ID        string
	Addresses []string // UDP host:port; the first eight are used; if empty, the peer must dial
}

// Options configures a Transport. ID, Conn and Credentials are required.
type Options struct {
	ID          string         // this node's ID
	Conn        net.PacketConn // only the Transport may read it; the caller closes it after Run
	Credentials Credentials
	Generation  func() uint64 // returns this node's cluster generation; nil means 0
	// Behind, if set, is called from any goroutine each time a peer turns out to have a higher
	// generation than this node.
	Behind func(generation uint64)
	// Refused, if set, is called from any goroutine each time a peer reports that this node is not a
	// member. wasConnected is set if the peer has closed a connection that it had accepted.
	Refused func(peer string, wasConnected bool)
	// JoinAddress is the host:port through which this node joined, or "". It is tried for every peer
	// over TCP, because a member may not know the name or port of its own reverse proxy.
	JoinAddress string
	// LiveServices and BulkServices name the services that carry live media and large transfers.
	// Over TCP, each group has its own connection, so that it delays nothing else.
	LiveServices, BulkServices []string
	// Pair handles an ALPNPair connection, which is closed after Pair returns. It is called only
	// while PairCertificate returns a certificate. PairCertificate may be nil.
	Pair            func(c JoinConn)
	PairCertificate func() *tls.Certificate
	// Public is the TLS configuration for all other ALPNs, such as HTTP/3. It must list every such
	// ALPN. If Public is nil, those connections are rejected. Its GetConfigForClient is called for
	// each handshake.
	Public *tls.Config
	// ServePublic takes ownership of a connection negotiated with Public. Each call has its own
	// goroutine, and Run waits for it to return. It should keep fewer than 512 connections in total
	// and 96 per address. The limits for all non-members together are 640 and 128, and joining
	// nodes and nodes behind NAT need the remainder.
	ServePublic func(*quic.Conn)
	Join        func(c JoinConn)      // serves ALPNJoin until it returns; nil rejects joins
	Log         *slog.Logger          // may be nil
	Metrics     prometheus.Registerer // may be nil
}
