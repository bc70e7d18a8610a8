package hallcheck

import (
	"context"
	"fmt"
	"net/http"
	"net/netip"
	"net/url"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/gorilla/websocket"

	"shoal/internal/api"
)

// SocketPath is where phones connect, with the query parameters key and spot.
const SocketPath = "/phone-test/socket"

const (
	// maxPhones keeps a check under two minutes.
	maxPhones = 12
	// silenceTimeout disconnects a phone whose screen was locked. A phone reports every second.
	silenceTimeout = 10 * time.Second
	blockSize      = 16 << 10
)

// The reasons for closing a socket. A browser cannot read the status of a refused handshake.
const (
	closeEnded = 4000 + iota // the link no longer works
	closeFull
	closeMeasuring // the phone may try again
	closeOutside
)

var (
	upgrader = websocket.Upgrader{
		WriteBufferSize: blockSize,
		// Access needs the key, not a cookie.
		CheckOrigin: func(*http.Request) bool { return true },
	}
	block [blockSize]byte // the filler that phones download: all zeros
)

// phone is a volunteer's connection.
type phone struct {
	conn *websocket.Conn
	wake chan struct{} // signals a change of allowed or of the status
	spot Spot          // the phone's place in the hall, and its result

	// These count bytes of filler since the phone connected. The measurement raises allowed, write
	// sends up to that, and the phone reports what it has received.
	allowed, sent, received atomic.Int64
	busyMilliseconds        atomic.Int64 // see phoneReport.Busy
	gone                    atomic.Bool  // the connection has ended
}

// phoneStatus is the text message to a phone. Binary messages are filler.
type phoneStatus struct {
	Phase Phase `json:"phase"`
	Spot
}

// phoneReport is the message from a phone. Both values are totals.
type phoneReport struct {
	Received int64 `json:"received"` // bytes
	Busy     int64 `json:"busy"`     // ms in which the page could not run its timers
}

func (p *phone) lost() error { return &lostError{phone: p} }

// clearResult forgets an earlier measurement. The caller holds mu.
func (p *phone) clearResult() {
	p.spot.Alone = 0
	p.spot.Together = 0
	p.spot.Busy = false
	// Running on the node's own computer is not a result of the measurement, so that exclusion
	// stays.
	if p.spot.Excluded != OnServer {
		p.spot.Excluded = ""
	}
}

// spotOf describes the phone that sent a request.
func spotOf(r *http.Request) Spot {
	spot := Spot{
		Name:    fmt.Sprintf("%.40s", strings.TrimSpace(r.URL.Query().Get("spot"))),
		Browser: fmt.Sprintf("%.200s", r.UserAgent()),
	}
	if isOnServer(r) {
		spot.Excluded = OnServer
	}
	return spot
}

// isOnServer reports whether a browser has loaded the page from its own computer. The client's
// address alone cannot tell, because behind a proxy every phone may have a loopback address.
func isOnServer(r *http.Request) bool {
	origin, err := url.Parse(r.Header.Get("Origin"))
	if err != nil {
		return false
	}
	host, err := netip.ParseAddr(origin.Hostname())
	if err != nil {
		return origin.Hostname() == "localhost" || strings.HasSuffix(origin.Hostname(), ".localhost")
	}
	return host.IsLoopback() || host == api.RemoteAddr(r)
}

// ServeHTTP serves a phone's WebSocket until the phone leaves or the link ends.
func (s *Service) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	conn, err := upgrader.Upgrade(w, r, nil)
	if err != nil {
		return // Upgrade has replied
	}
	defer conn.Close()
	p := &phone{conn: conn, wake: make(chan struct{}, 1), spot: spotOf(r)}
	if s.o.IsOutside(api.RemoteAddr(r)) {
		p.close(closeOutside)
		return
	}
	c, refusal := s.join(r.URL.Query().Get("key"), p)
	if c == nil {
		p.close(refusal)
		return
	}
	defer s.leave(c, p)

	var writer sync.WaitGroup
	defer writer.Wait()
	ctx, cancel := context.WithCancel(c.link)
	defer cancel()
	writer.Go(func() {
		defer conn.Close()
		s.write(ctx, c, p)
		if c.link.Err() != nil {
			p.close(closeEnded)
		}
	})
	p.read()
	p.gone.Store(true)
}

// join adds a phone to the open check, or returns the code with which to close its socket.
func (s *Service) join(key string, p *phone) (_ *check, refusal int) {
	c := s.checkWithKey(key)
	s.mu.Lock()
	defer s.mu.Unlock()
	switch {
	case c == nil:
		return nil, closeEnded
	case c.phase != Waiting:
		return nil, closeMeasuring
	case len(c.phones) == maxPhones:
		return nil, closeFull
	}
	// If this phone has earlier reported that its WebSocket did not open, note that it now has.
	if earlier := c.findUnconnected(p.spot); earlier != nil {
		earlier.Recovered = true
	}
	c.joined++
	if p.spot.Name == "" { // unnamed phones are not known to share a spot
		p.spot.Name = fmt.Sprintf("#%d", c.joined)
	}
	c.phones = append(c.phones, p)
	return c, 0
}

func (s *Service) leave(c *check, p *phone) {
	s.mu.Lock()
	defer s.mu.Unlock()
	c.phones = slices.DeleteFunc(c.phones, func(other *phone) bool { return other == p })
}

func (p *phone) close(code int) {
	message := websocket.FormatCloseMessage(code, "")
	_ = p.conn.WriteControl(websocket.CloseMessage, message, time.Now().Add(silenceTimeout)) // the phone may be gone
}

// read records the phone's reports until its connection fails.
func (p *phone) read() {
	p.conn.SetReadLimit(256)
	for {
		var report phoneReport
		_ = p.conn.SetReadDeadline(time.Now().Add(silenceTimeout)) // a failure shows in the read
		if p.conn.ReadJSON(&report) != nil {
			return
		}
		// Disconnect a phone that reports an impossible total.
		if report.Received < p.received.Load() || report.Received > p.sent.Load() {
			return
		}
		p.received.Store(report.Received)
		p.busyMilliseconds.Store(report.Busy)
	}
}

// write sends the status when it changes, and the filler that is allowed, until ctx ends or the
// connection fails.
func (s *Service) write(ctx context.Context, c *check, p *phone) {
	var shown phoneStatus
	for err := error(nil); err == nil; {
		hasEnded := ctx.Err() != nil // read first, so that the last status is always sent
		s.mu.Lock()
		status := phoneStatus{Phase: c.phase, Spot: p.spot}
		s.mu.Unlock()
		_ = p.conn.SetWriteDeadline(time.Now().Add(silenceTimeout)) // a failure shows in the write
		switch {
		case status != shown:
			shown = status
			err = p.conn.WriteJSON(status)
		case hasEnded:
			return
		case p.sent.Load() < p.allowed.Load():
			p.sent.Add(blockSize)
			err = p.conn.WriteMessage(websocket.BinaryMessage, block[:])
		default:
			select {
			case <-p.wake:
			case <-ctx.Done():
			}
		}
	}
}
