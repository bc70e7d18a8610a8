package mesh

import (
	"context"
	"encoding/json"
	"errors"
	"net/netip"
	"sync"
	"time"

	"github.com/gorilla/websocket"
	"golang.org/x/time/rate"

	"shoal/relay/mesh/wire"
)

// A peer is a viewer or a volunteer's relay that shares a live stream's parts with other peers. A
// swarm is the group of peers of one rendition, and one goroutine owns its state (swarm.do runs a
// function there). The node tells each peer its route, which names its parents and children, and
// forwards the WebRTC session descriptions (SDP) between them.

const (
	idleTimeout  = 20 * time.Second // peers report every two seconds
	writeTimeout = 3 * time.Second
	queueLength  = 64
	requestRate  = 20 // per second
	requestBurst = 100
	rttSamples   = 3
)

// client is the node's side of one peer's connection.
type client struct {
	location
	swarm   *swarm
	conn    socket
	addr    netip.Addr // of a viewer
	stunURI string
	queue   chan []byte
	ctx     context.Context
	stop    context.CancelCauseFunc

	omitsPlaylist bool // the peer asked for updates without the playlist (wire.NoPlaylist)

	// The remaining fields are owned by the swarm's goroutine.
	push      wire.Push // the parts that the peer wants over its socket
	id        wire.PeerID
	route     wire.Route
	maySignal map[wire.PeerID]bool // per neighbor; false once an SDP has been relayed to it
	// creditedBytes stops a peer from overstating how much it received from other peers. It counts
	// the bytes announced before the peer joined, plus the bytes accepted from its reports so far.
	// A new report is capped at feed.announcedBytes minus creditedBytes.
	creditedBytes int64
	reportedAt    time.Time
	lastUsedAt    time.Time // for a relay, when it last had children
	cannotUpload  bool      // its latest report offered no slots
}

func newClient(sw *swarm, conn socket, loc location, stunURI string) *client {
	c := &client{location: loc, swarm: sw, conn: conn, stunURI: stunURI, queue: make(chan []byte, queueLength)}
	if c.isRelay {
		c.queue = make(chan []byte, queueLength*relayScale)
	}
	c.ctx, c.stop = context.WithCancelCause(sw.ctx)
	return c
}

// run serves the peer until its connection ends or the swarm stops.
func (c *client) run() {
	var writer sync.WaitGroup
	writer.Go(c.writeLoop)
	c.swarm.do(func() { c.swarm.join(c) })
	if s, ok := c.conn.(webSocket); ok {
		c.measureRTT(s.conn)
	}
	closeReason := c.readLoop()
	c.stop(closeReason)
	c.swarm.do(func() { c.swarm.removeClient(c) })
	writer.Wait()
}

// measureRTT pings the peer a few times and reports the shortest round-trip time to the swarm.
// Browsers reply outside the page's thread, so a busy page does not distort the result. measureRTT
// returns at once; the pong handler runs later, during readLoop.
func (c *client) measureRTT(conn *websocket.Conn) {
	var sentAt time.Time
	ping := func() {
		sentAt = time.Now()
		// The error is ignored, because reading detects a broken connection.
		_ = conn.WriteControl(websocket.PingMessage, nil, sentAt.Add(writeTimeout))
	}
	samples, shortest := 0, idleTimeout
	conn.SetPongHandler(func(string) error {
		shortest = min(shortest, time.Since(sentAt))
		if samples++; samples < rttSamples {
			ping()
			return nil
		}
		conn.SetPongHandler(nil)
		c.swarm.do(func() { c.swarm.setRTT(c, shortest) })
		return nil
	})
	ping()
}

// readLoop passes the peer's requests to the swarm. It returns the close reason to send to the
// peer, or nil if the connection is gone.
func (c *client) readLoop() error {
	limiter, parse := rate.NewLimiter(requestRate, requestBurst), wire.ParseRequest
	if c.isRelay {
		// A relay may lose all of its links at once and report each, so its burst allows for one
		// more request per peer.
		limiter, parse = rate.NewLimiter(requestRate*relayScale, requestBurst*relayScale+defaultMaxPeers), wire.ParseRelayRequest
	}
	for {
		data, err := c.conn.read(time.Now().Add(idleTimeout))
		if err != nil {
			return nil
		}
		request, err := parse(data)
		// Exceeding the rate and sending an invalid message both close the connection. If both apply,
		// the peer is told about the rate.
		if !limiter.Allow() {
			err = errors.New("too many messages")
		}
		if err != nil {
			c.swarm.server.metrics.refused.Inc()
			return closeError(websocket.ClosePolicyViolation, err.Error())
		}
		c.swarm.do(func() { c.swarm.handle(c, request) })
	}
}

func (c *client) writeLoop() {
	for c.ctx.Err() == nil {
		select {
		case message := <-c.queue:
			if c.conn.write(message, time.Now().Add(writeTimeout)) != nil {
				c.conn.close(nil)
				return
			}
			c.swarm.server.countSent(c.addr, message)
		case <-c.ctx.Done():
		}
	}
	reason, _ := errors.AsType[*websocket.CloseError](context.Cause(c.ctx))
	c.conn.close(reason)
}

// send queues a message without blocking. Updates build on each other, so a peer that falls behind
// is disconnected.
func (c *client) send(message []byte) {
	select {
	case c.queue <- message:
	default:
		c.stop(closeError(websocket.CloseTryAgainLater, "connection is too slow"))
	}
}

func encode(u wire.Update) []byte {
	data, _ := json.Marshal(u) // it holds only strings and integers
	return data
}

func closeError(code int, reason string) error {
	return &websocket.CloseError{Code: code, Text: reason}
}
