package transport

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/quic-go/quic-go"

	"shoal/internal/network/carrier"
	"shoal/internal/sys/retry"
)

var (
	// errPeerOldGeneration is the opposite of ErrOldGeneration, which means that this node is the one
	// with the older generation.
	errPeerOldGeneration = errors.New("peer belongs to an older cluster generation")
	errHello             = errors.New("peer did not send a valid hello message")
)

// codeNewGeneration tells the node that receives it that its generation is newer than the sender's.
// codeOldGeneration tells it the opposite, with the sender's generation as the message.
const codeNewGeneration quic.ApplicationErrorCode = 8

// link is one QUIC or TCP connection with another member of the cluster (a peer). Two nodes have
// separate links for heartbeats and services (kindPeer), for Raft, and sometimes for media. Of several
// links of one kind, only the "active" one carries new streams, and the others are "retired".
//
// A link begins with an exchange of hello frames, which includes the cluster's generation. That number
// increases with each restore or forced promotion, and only nodes of the same generation may connect.
type link struct {
	t        *Transport
	peer     *peer
	kind     linkKind
	conn     carrier.Conn
	isDialer bool // dialed by this node
	isGuest  bool // accepted from an address that was not a member's

	generation uint64         // this node's generation when the link was created
	hello      hello          // the hello frame that the peer sent
	control    carrier.Stream // carries the hello frames and heartbeats
	reader     *bufio.Reader  // reads the control stream
	added      chan struct{}  // closed once peer.add has accepted or rejected the link

	openStreams atomic.Int64 // counts open streams in either direction, except the control stream

	lastHeartbeat time.Time // guarded by peer.mu
	retiredAt     time.Time // guarded by peer.mu; when another link became the active one
}

func newLink(t *Transport, p *peer, k linkKind, conn carrier.Conn, isDialer bool) *link {
	return &link{
		t: t, peer: p, kind: k, conn: conn, isDialer: isDialer,
		generation: t.generation(), added: make(chan struct{}), lastHeartbeat: time.Now(),
	}
}

// exchangeHellos opens the control stream, on which both sides send and check a hello frame. The
// dialer sends first.
func (l *link) exchangeHellos(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, helloTimeout)
	defer cancel()
	// Stream I/O takes no context, so close the connection to interrupt it.
	defer context.AfterFunc(ctx, func() { _ = l.conn.CloseWithError(codeProtocol, "") })()
	var err error
	if l.isDialer {
		l.control, err = l.conn.Open(ctx)
	} else {
		l.control, err = l.conn.Accept(ctx)
	}
	if err != nil {
		return l.closeError(err)
	}
	l.reader = bufio.NewReaderSize(l.control, 512)
	local := hello{wireMin: WireMin, wireMax: WireMax, generation: l.generation, instance: l.t.instance}
	if l.isDialer {
		if _, err := l.control.Write(local.append(nil)); err != nil {
			return l.closeError(err)
		}
	}
	kind, body, err := readFrame(l.reader)
	if err != nil {
		return l.closeError(err)
	}
	if kind != frameHello {
		return errHello
	}
	if l.hello, err = parseHello(body); err != nil {
		return errors.Join(errHello, err)
	}
	if err := l.checkHello(); err != nil {
		return err
	}
	// The peer is a verified member, so lift the byte limit of an unauthenticated TCP connection.
	carrier.Trust(l.conn)
	if !l.isDialer {
		if _, err := l.control.Write(local.append(nil)); err != nil {
			return l.closeError(err)
		}
	}
	return nil
}

// checkHello checks the peer's hello for a common wire version and the same generation.
func (l *link) checkHello() error {
	switch {
	case l.hello.commonVersion() == 0:
		return ErrVersion
	case l.hello.generation < l.generation:
		return errPeerOldGeneration
	case l.hello.generation > l.generation:
		l.peer.recordError(ErrOldGeneration)
		l.t.reportNewerGeneration(l.hello.generation)
		return ErrOldGeneration
	}
	return nil
}

// closeError translates the peer's close code, if it has closed the connection, to an error.
func (l *link) closeError(err error) error {
	var appErr *quic.ApplicationError
	if cause := context.Cause(l.conn.Context()); cause != nil {
		err = cause // more informative than the stream's error
	}
	if !errors.As(err, &appErr) || !appErr.Remote {
		return err
	}
	switch appErr.ErrorCode {
	case codeNotMember:
		return ErrNotMember
	case codeVersion:
		return ErrVersion
	case codeSevered:
		return ErrSevered
	case codeNewGeneration:
		return errPeerOldGeneration
	case codeOldGeneration:
		if generation, e := strconv.ParseUint(appErr.ErrorMessage, 10, 64); e == nil {
			l.t.reportNewerGeneration(generation)
		}
		return ErrOldGeneration
	}
	return err
}

// closeReason returns the code and message with which to close a connection because of err.
func (t *Transport) closeReason(err error) (quic.ApplicationErrorCode, string) {
	switch {
	case errors.Is(err, ErrNotMember):
		return codeNotMember, ""
	case errors.Is(err, ErrVersion):
		return codeVersion, ""
	case errors.Is(err, errPeerOldGeneration):
		return codeOldGeneration, strconv.FormatUint(t.generation(), 10)
	case errors.Is(err, ErrOldGeneration):
		return codeNewGeneration, ""
	case errors.Is(err, ErrSevered):
		return codeSevered, ""
	}
	return codeProtocol, ""
}

// reasonLabel returns the metric label for err.
func reasonLabel(err error) string {
	switch {
	case errors.Is(err, ErrNotMember):
		return "not_member"
	case errors.Is(err, ErrVersion):
		return "version"
	case errors.Is(err, errPeerOldGeneration), errors.Is(err, ErrOldGeneration):
		return "generation"
	case errors.Is(err, ErrSevered):
		return "severed"
	}
	return "protocol"
}

// run serves the link until its connection closes or ctx ends, and returns the cause.
func (l *link) run(ctx context.Context) error {
	defer context.AfterFunc(ctx, func() { _ = l.conn.CloseWithError(codeBye, "") })()
	var wg sync.WaitGroup
	wg.Go(func() {
		l.readControl()
		_ = l.conn.CloseWithError(codeProtocol, "") // usually closed already
	})
	if l.kind == kindPeer {
		wg.Go(l.sendHeartbeats)
	}
	l.acceptStreams()
	wg.Wait()
	return l.closeError(context.Cause(l.conn.Context()))
}

// readControl reads frames from the control stream until a read fails. Only a link of kindPeer
// sends any after the hello.
func (l *link) readControl() {
	for {
		kind, body, err := readFrame(l.reader)
		if err != nil {
			return
		}
		if l.kind == kindPeer {
			// Every frame counts as a heartbeat.
			hasSoftState := kind == frameSoftState
			l.peer.recordHeartbeat(l, body, hasSoftState)
		}
		if kind == frameLossy {
			l.peer.markLossy()
		}
	}
}

// sendHeartbeats sends a heartbeat every 500 ms while the link is active. If this node's soft state
// (see SetSoft) has changed, it sends that state in place of the heartbeat. It also tells the peer
// when packet loss limits the connection.
func (l *link) sendHeartbeats() {
	tick := retry.NewTicker(heartbeatInterval)
	var heartbeats heartbeatState
	for {
		if l.t.generation() != l.generation {
			_ = l.conn.CloseWithError(codeBye, "") // reconnect with the new generation
			l.peer.closeAll(codeBye, "", kindLive, kindBulk)
			return
		}
		// Send heartbeats on the active link, and also on a TCP link that QUIC has replaced. That keeps
		// the TCP link usable in case the QUIC link fails.
		if l.peer.isActive(l) || carrier.IsTCP(l.conn) {
			if err := l.writeHeartbeat(&heartbeats); err != nil {
				return // readControl fails too
			}
		}
		select {
		case <-tick.Next():
		case <-l.conn.Context().Done():
			return
		}
	}
}

// heartbeatState is what sendHeartbeats remembers between heartbeats.
type heartbeatState struct {
	sentVersion uint64          // version of the soft state that the peer has
	monitor     carrier.Monitor // detects packet loss
}

func (l *link) writeHeartbeat(h *heartbeatState) error {
	frame := []byte{frameHeartbeat}
	soft := l.t.softState.Load()
	if soft != nil && soft.version != h.sentVersion {
		frame = appendSoftState(nil, soft.bytes)
	}
	if h.monitor.NeedsTCP(l.conn.ConnectionStats(), time.Now()) {
		l.peer.markLossy()
		frame = append(frame, frameLossy, 0) // 0 is the length of the frame's empty body
	}
	if _, err := l.control.Write(frame); err != nil {
		return err
	}
	if soft != nil {
		h.sentVersion = soft.version
	}
	return nil
}

// acceptStreams accepts the peer's streams until the connection closes.
func (l *link) acceptStreams() {
	for {
		s, err := l.conn.Accept(l.conn.Context())
		if err != nil {
			return
		}
		c := newStream(l, s)
		if l.kind == kindRaft {
			l.t.offerToRaft(l, c)
			continue
		}
		l.t.wg.Go(func() { l.serve(c) })
	}
}

// serve reads a stream's service name and calls that service's handler.
func (l *link) serve(c *stream) {
	_ = c.SetReadDeadline(time.Now().Add(headerTimeout)) // on a broken stream, the read fails too
	service, err := readService(c)
	if err != nil {
		c.abort(streamBadHeader)
		return
	}
	l.t.servicesMu.RLock()
	handler := l.t.services[service]
	l.t.servicesMu.RUnlock()
	if handler == nil {
		c.abort(streamUnknownService)
		return
	}
	_ = c.SetReadDeadline(time.Time{})
	handler(l.peer.id, c)
}

// open opens a stream to the peer.
func (l *link) open(ctx context.Context) (*stream, error) {
	s, err := l.conn.Open(ctx)
	if err != nil {
		if ctx.Err() == nil {
			return nil, fmt.Errorf("%w: %w", ErrUnreachable, err)
		}
		return nil, err
	}
	return newStream(l, s), nil
}

// usable reports whether the link can carry new streams. A link of kindPeer is usable only if it
// has had a recent heartbeat. The caller must hold peer.mu.
func (l *link) usable(now time.Time) bool {
	return l.kind != kindPeer || now.Sub(l.lastHeartbeat) < deadAfter
}

// setRetired records whether another link is preferred. The caller must hold peer.mu.
func (l *link) setRetired(retired bool, now time.Time) {
	switch {
	case !retired:
		l.retiredAt = time.Time{}
	case l.retiredAt.IsZero():
		l.retiredAt = now
	}
}

// shouldClose reports whether the link is a duplicate that has no open streams. It waits for
// retireDelay first, so that the peer has also stopped using the link. The caller must hold
// peer.mu.
func (l *link) shouldClose(now time.Time) bool {
	return !l.retiredAt.IsZero() && now.Sub(l.retiredAt) >= retireDelay && l.openStreams.Load() == 0
}
