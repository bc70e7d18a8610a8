package relay

import (
	"net/http"
	"net/netip"
	"net/url"
	"sync/atomic"
	"time"

	"shoal/internal/live"
	"shoal/internal/media"
	"shoal/internal/network/httpd"
)

// ErrFull is the response to a new viewer when the node has reached its memory or uplink budget.
var ErrFull = &httpd.Error{
	Status: http.StatusServiceUnavailable, Code: "server_full", RetryAfter: 10 * time.Second,
	Message: "the server is full: try again in a moment",
}

// resumeKey is a query parameter that exempts a request from the budgets. A player sends it when it
// is already watching through this node and opens the stream again, for example after a change of
// quality. The claim is not verified: the budgets only protect viewers from overload, and a client
// could just as well request media playlists directly.
const resumeKey = "resume"

// shareKey is a query parameter with which a newcomer agrees to share peer to peer. Like resumeKey,
// it is not verified.
const shareKey = "share"

// Newcomer describes a viewer who starts to watch.
type Newcomer struct {
	Video   media.LiveID
	BitRate int64        // in bit/s
	From    netip.Addr   // the zero value if it is unknown
	Shares  bool         // set by AdmitNewcomer from the query
	Sender  httpd.Sender // empty for a protocol other than HTTP
}

// Capacity is a node's admission control. It checks new viewers against the node's memory, uplink
// and CPU budgets. The zero value admits everyone.
type Capacity struct {
	// Reserve reports whether there is room for a viewer who needs bitRate bit/s.
	Reserve func(bitRate int64) bool
	// ReserveFor, if set, is used instead of Reserve.
	ReserveFor func(Newcomer) bool
	// Sent counts the bytes sent by outputs that bypass package httpd. That package has its own
	// counter.
	Sent *atomic.Int64
	// OnSent, if set, is told which viewer those bytes went to. It must not block.
	OnSent func(to netip.Addr, bytes int64)
	// ReserveCPU admits a session that uses a CPU-intensive transport. The caller must call the
	// returned function when the session ends. The argument is true if the client can fall back to
	// a cheaper transport.
	ReserveCPU func(optional bool) (release func(), ok bool)
}

// Admit returns ErrFull if there is no room for a viewer with the given URL query. An output calls
// it once, when a viewer that has access starts to watch. A query with the "resume" parameter,
// which marks a viewer who is already watching, is always admitted.
func (c Capacity) Admit(query string, bitRate int64) error {
	return c.AdmitNewcomer(query, Newcomer{BitRate: bitRate})
}

// AdmitNewcomer is like Admit, for a viewer of whom more is known.
func (c Capacity) AdmitNewcomer(query string, n Newcomer) error {
	if c.Reserve == nil && c.ReserveFor == nil {
		return nil
	}
	q, _ := url.ParseQuery(query)
	n.Shares = q.Has(shareKey)
	if q.Has(resumeKey) || c.reserve(n) {
		return nil
	}
	return ErrFull
}

func (c Capacity) reserve(n Newcomer) bool {
	if c.ReserveFor != nil {
		return c.ReserveFor(n)
	}
	return c.Reserve(n.BitRate)
}

// AdmitLive calls Admit with the bit rate of a stream's main quality.
func (c Capacity) AdmitLive(query string, s *live.Stream) error { return c.Admit(query, BitRate(s)) }

// AdmitCPUIntensive reserves CPU for a WHEP or WebTransport session. The caller must call the
// returned function when the session ends.
func (c Capacity) AdmitCPUIntensive(r Request) (release func(), ok bool) {
	if c.ReserveCPU == nil {
		return func() {}, true
	}
	// A request without a Transport comes from Shoal's own player. That player can fall back to a
	// cheaper transport, so its session is optional.
	return c.ReserveCPU(r.Transport == "")
}

// CountSent records n bytes of outgoing media.
func (c Capacity) CountSent(n int) {
	if c.Sent != nil {
		c.Sent.Add(int64(n))
	}
}

// CountSentTo is like CountSent, for media that goes to a viewer.
func (c Capacity) CountSentTo(viewer netip.Addr, n int) {
	c.CountSent(n)
	if c.OnSent != nil {
		c.OnSent(viewer, int64(n))
	}
}

// BitRate returns the bandwidth that a viewer of the stream's main quality needs, in bit/s.
func BitRate(s *live.Stream) int64 {
	if rate := s.Usage().MainBitRate; rate > 0 {
		return rate
	}
	return live.DefaultBitRate
}
