package webrtc

import (
	"hash/maphash"
	"net/netip"
	"time"

	"github.com/pion/ice/v4"
	"github.com/pion/stun/v4"
	"github.com/prometheus/client_golang/prometheus"
	"golang.org/x/time/rate"

	"shoal/internal/network/listen"
	"shoal/internal/sys/obs"
)

// STUN responses are limited per source, so that forged requests cannot flood a third party.
// Sources share a fixed number of limiters, which bounds memory and the total rate too.
const (
	stunLimiters = 64
	stunRate     = 50  // responses per second and limiter
	stunBurst    = 200 // a whole venue may be behind one address
)

// stunConn answers STUN binding requests (RFC 8489) and passes all other packets to its reader.
type stunConn struct {
	*listen.ReplyConn
	batches           *batcher
	router            func() Router
	seed              maphash.Seed
	limiters          [stunLimiters]*rate.Limiter
	answered, limited prometheus.Counter
}

// pion reads packets through this interface instead of calling ReadFrom, so stunConn must implement
// it.
var _ ice.AddrPortReaderWriter = (*stunConn)(nil)

func newSTUNConn(udp *listen.ReplyConn, router func() Router, reg prometheus.Registerer) *stunConn {
	requests := obs.Must(reg).CounterVec("shoal_webrtc_stun_requests_total", "STUN binding requests, by result.", "result")
	c := &stunConn{
		ReplyConn: udp, batches: newBatcher(udp), router: router, seed: maphash.MakeSeed(),
		answered: requests.WithLabelValues("answered"), limited: requests.WithLabelValues("limited"),
	}
	for i := range c.limiters {
		c.limiters[i] = rate.NewLimiter(stunRate, stunBurst)
	}
	return c
}

// ReadFromAddrPort returns the next packet that is meant for pion, the WebRTC library. Plain STUN
// binding requests that arrive before it are answered here, within the rate limit.
func (c *stunConn) ReadFromAddrPort(b []byte) (int, netip.AddrPort, error) {
	for {
		n, from, err := c.ReadFromUDPAddrPort(b)
		if err != nil {
			return 0, from, err
		}
		if !stun.IsMessage(b[:n]) {
			return n, from, nil
		}
		router, source := c.router(), from.Addr().Unmap()
		router.NoteSTUN(source)
		switch response := bindingResponse(b[:n], from); {
		case response == nil: // another STUN message, such as a connectivity check, which pion handles
			return n, from, nil
		case router.HidesClient(source):
			// Send nothing. The router has replaced the client's address with its own private one,
			// so the response would tell the client a wrong address.
		case c.allow(from.Addr(), time.Now()):
			c.answered.Inc()
			// A probe asks for the response to be sent from a new socket to another port of the
			// client, to test whether the client's router admits unsolicited packets.
			if to, ok := probeTarget(b[:n], from); ok {
				answerProbe(response, to)
			} else {
				_, _ = c.WriteToUDPAddrPort(response, from) // the client retries
			}
		default:
			c.limited.Inc()
		}
	}
}

func (c *stunConn) WriteToAddrPort(b []byte, to netip.AddrPort) (int, error) {
	return len(b), c.batches.write(b, to)
}

// allow reports whether a response to ip is within the rate limit. The limit applies per IPv4
// address or IPv6 /64.
func (c *stunConn) allow(ip netip.Addr, now time.Time) bool {
	ip = ip.Unmap()
	source, _ := ip.Prefix(min(ip.BitLen(), 64))
	return c.limiters[maphash.Comparable(c.seed, source)%stunLimiters].AllowN(now, 1)
}

// bindingResponse returns the response to a STUN binding request without a username, and nil for
// any other packet. Requests with a username are ICE connectivity checks.
func bindingResponse(packet []byte, from netip.AddrPort) []byte {
	if !stun.IsMessage(packet) {
		return nil
	}
	request := stun.Message{Raw: packet}
	if request.Decode() != nil || request.Type != stun.BindingRequest || request.Contains(stun.AttrUsername) {
		return nil
	}
	response, err := stun.Build(stun.NewTransactionIDSetter(request.TransactionID), stun.BindingSuccess,
		&stun.XORMappedAddress{IP: from.Addr().Unmap().AsSlice(), Port: int(from.Port())})
	if err != nil {
		return nil
	}
	return response.Raw
}
