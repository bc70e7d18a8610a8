package spare

import (
	"bytes"
	"context"
	"crypto/rand"
	"crypto/tls"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"github.com/gorilla/websocket"

	"shoal/internal/network/carrier"
	"shoal/internal/sys/retry"
)

const (
	probeTimeout    = 2 * time.Second
	probeRetryDelay = 400 * time.Millisecond
)

// probe reports whether a server answers through an interface, on either carrier. An open TCP port
// would prove nothing, because captive portals accept connections to any address.
func probe(ctx context.Context, iface string, addresses []string) bool {
	ctx, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()
	dial := func(network, address string) (net.Conn, error) {
		c, err := (&net.Dialer{Control: bindToInterface(iface)}).DialContext(ctx, network, address)
		if err == nil {
			context.AfterFunc(ctx, func() { _ = c.Close() })
		}
		return c, err
	}
	var answered atomic.Bool
	var attempts sync.WaitGroup
	try := func(delay time.Duration, answers func(dialFunc, string) bool, target string) {
		attempts.Go(func() {
			if retry.Sleep(ctx, delay) == nil && answers(dial, target) {
				answered.Store(true)
				cancel()
			}
		})
	}
	// UDP packets can be lost, so each address gets three staggered attempts.
	for _, address := range addresses {
		for i := range time.Duration(3) {
			try(i*probeRetryDelay, answersQUIC, address)
		}
	}
	for _, url := range carrier.URLs(addresses) {
		try(probeRetryDelay, answersWebSocket, url)
	}
	attempts.Wait()
	return answered.Load()
}

// dialFunc opens a connection that is closed when the probe ends.
type dialFunc func(network, address string) (net.Conn, error)

// answersQUIC offers a reserved QUIC version. A server replies with its own versions and repeats the
// connection ID, without keeping any state (RFC 9000, sections 6.1 and 15).
func answersQUIC(dial dialFunc, address string) bool {
	c, err := dial("udp", address)
	if err != nil {
		return false
	}
	id, packet := rand.Text()[:16], make([]byte, 1200)
	// The bytes are a long header, the reserved version 0x1a2a3a4a and the length of the connection
	// ID. Servers ignore a first packet of less than 1200 bytes.
	copy(packet, "\xc0\x1a\x2a\x3a\x4a\x10"+id)
	if _, err := c.Write(packet); err != nil {
		return false
	}
	n, _ := c.Read(packet)
	return bytes.Contains(packet[:n], []byte(id))
}

func answersWebSocket(dial dialFunc, url string) bool {
	dialer := websocket.Dialer{NetDial: dial, TLSClientConfig: &tls.Config{InsecureSkipVerify: true}} // nothing is sent or trusted
	_, _, err := dialer.Dial(url, nil)
	return err == nil
}
