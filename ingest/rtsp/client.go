package rtsp

import (
	"bytes"
	"context"
	"errors"
	"maps"
	"net/netip"
	"path"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/bluenviron/gortsplib/v4"
	"github.com/bluenviron/gortsplib/v4/pkg/base"
	"github.com/bluenviron/gortsplib/v4/pkg/liberrors"

	"shoal/ingest/limit"
)

// maxUnauthenticatedBytes is how much a client may send before it publishes or plays.
const maxUnauthenticatedBytes = 64 << 10

var (
	errRequestSize = errors.New("RTSP requests are too large")
	errRefused     = errors.New("request refused") // makes the library close the connection
)

// client is a connection that publishes or plays one stream.
type client struct {
	BatchConn
	reader     *Reader
	server     *Server
	peer       *limit.Peer
	remote     netip.AddrPort
	ctx        context.Context
	disconnect context.CancelFunc

	authenticated atomic.Bool
	receivedBytes int                         // bytes read before authentication
	tornDown      atomic.Bool                 // the client has sent TEARDOWN
	playHeader    atomic.Pointer[base.Header] // fields that OnResponse adds to the response to PLAY

	// The library handles a connection's requests in turn, but closes a session on another
	// goroutine.
	mu        sync.Mutex
	publisher *publisher
	player    *player
}

func (c *client) Read(p []byte) (int, error) { return c.reader.Read(p) }

type readerFunc func([]byte) (int, error)

func (f readerFunc) Read(p []byte) (int, error) { return f(p) }

// readLimited reads the socket, and fails if an unauthenticated client sends too much.
func (c *client) readLimited(p []byte) (int, error) {
	n, err := c.BatchConn.Read(p)
	if !c.authenticated.Load() {
		c.receivedBytes += n
		if c.receivedBytes > maxUnauthenticatedBytes {
			c.peer.Refuse("request_size", errRequestSize)
			return 0, errRequestSize
		}
	}
	return n, err
}

// roles returns the client's state as a publisher and as a player. At most one is not nil.
func (c *client) roles() (*publisher, *player) {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.publisher, c.player
}

// statusResponse returns a response with an explanation in its reason phrase, which clients
// display.
func statusResponse(code base.StatusCode, text string) *base.Response {
	// Replace control characters with spaces, so that the text cannot break the status line.
	message := strings.Map(func(r rune) rune { return max(r, ' ') }, text)
	return &base.Response{StatusCode: code, StatusMessage: message}
}

func okResponse() *base.Response { return &base.Response{StatusCode: base.StatusOK} }

// handler routes the library's callbacks to the client.
type handler struct{}

func clientOf(c *gortsplib.ServerConn) *client { return c.NetConn().(*client) }

func (handler) OnRequest(conn *gortsplib.ServerConn, r *base.Request) {
	if conn.Session() == nil {
		delete(r.Header, "Session") // never join another connection's session
	}
	if r.URL != nil && strings.HasPrefix(r.URL.Path, "/live/") {
		r.URL.Path = path.Clean(r.URL.Path) // the library mishandles a slash after the key
	}
	switch r.Method {
	case base.Announce:
		var err error
		if r.Body, err = RepairSDP(r.Body); err != nil { // the library then answers 400
			clientOf(conn).peer.Refuse("malformed", err)
		}
		// The library takes "sendonly" for an ONVIF back channel, which a publisher never has.
		r.Body = bytes.ReplaceAll(r.Body, []byte("a=sendonly\r\n"), nil)
	case base.Teardown:
		clientOf(conn).tornDown.Store(true)
	}
}

func (handler) OnResponse(conn *gortsplib.ServerConn, r *base.Response) {
	// After OnPlay, the library overwrites RTP-Info with entries that have no timestamps.
	if header := clientOf(conn).playHeader.Swap(nil); header != nil {
		delete(r.Header, "RTP-Info")
		maps.Copy(r.Header, *header)
	}
	if p, _ := clientOf(conn).roles(); p != nil {
		p.recordChannel(r)
	}
	r.Header["Server"] = base.HeaderValue{"Shoal"}
}

func (handler) OnAnnounce(r *gortsplib.ServerHandlerOnAnnounceCtx) (*base.Response, error) {
	if refusal := clientOf(r.Conn).announce(r); refusal != nil {
		return refusal, errRefused
	}
	return okResponse(), nil
}

func (handler) OnRecord(r *gortsplib.ServerHandlerOnRecordCtx) (*base.Response, error) {
	p, _ := clientOf(r.Conn).roles()
	p.startReceiving(r.Session)
	return okResponse(), nil
}

func (handler) OnDescribe(r *gortsplib.ServerHandlerOnDescribeCtx) (*base.Response, *gortsplib.ServerStream, error) {
	return clientOf(r.Conn).describe(r.Request, r.Path, r.Query)
}

func (handler) OnSetup(r *gortsplib.ServerHandlerOnSetupCtx) (*base.Response, *gortsplib.ServerStream, error) {
	c := clientOf(r.Conn)
	// Only a publisher's session is in the PreRecord state. Any other SETUP comes from a player.
	if r.Session.State() != gortsplib.ServerSessionStatePreRecord {
		if r.Transport == gortsplib.TransportUDP && !c.repliesFromContactedAddress() {
			// After this status, players retry over TCP.
			return &base.Response{StatusCode: base.StatusUnsupportedTransport}, nil, nil
		}
		// A player may skip DESCRIBE, so SETUP goes through the same admission.
		return c.describe(r.Request, r.Path, r.Query)
	}
	p, _ := c.roles()
	if refusal := p.setUp(r); refusal != nil {
		return refusal, nil, nil
	}
	return okResponse(), nil, nil
}

func (handler) OnPlay(r *gortsplib.ServerHandlerOnPlayCtx) (*base.Response, error) {
	_, p := clientOf(r.Conn).roles()
	return p.play(r), nil
}

func (handler) OnPause(r *gortsplib.ServerHandlerOnPauseCtx) (*base.Response, error) {
	if _, p := clientOf(r.Conn).roles(); p != nil {
		p.pause(r.Session)
	}
	return okResponse(), nil
}

// OnSessionOpen and OnSessionClose allow a player to start a second session on the same connection.
// ffmpeg does that to fall back from UDP to TCP.
func (handler) OnSessionOpen(r *gortsplib.ServerHandlerOnSessionOpenCtx) {
	r.Session.SetUserData(clientOf(r.Conn))
}

func (handler) OnSessionClose(r *gortsplib.ServerHandlerOnSessionCloseCtx) {
	c := r.Session.UserData().(*client)
	_, tornDown := errors.AsType[liberrors.ErrServerSessionTornDown](r.Error)
	// A session that ends without TEARDOWN, as after a timeout, takes its connection with it. After
	// TEARDOWN a publisher is disconnected shortly, but a player keeps its connection.
	switch publisher, player := c.roles(); {
	case !tornDown:
		c.disconnect()
	case publisher != nil:
		publisher.stop()
	case player != nil:
		player.pause(r.Session)
	}
}

func (handler) OnConnClose(r *gortsplib.ServerHandlerOnConnCloseCtx) {
	c := clientOf(r.Conn)
	c.disconnect()
	c.peer.Release()
	if session := r.Conn.Session(); session != nil {
		session.Close()
	}
}

// The next three methods exist so that the library does not write to the standard logger.
func (handler) OnPacketsLost(*gortsplib.ServerHandlerOnPacketsLostCtx)           {}
func (handler) OnStreamWriteError(*gortsplib.ServerHandlerOnStreamWriteErrorCtx) {}
func (handler) OnDecodeError(r *gortsplib.ServerHandlerOnDecodeErrorCtx) {
	r.Session.UserData().(*client).server.countMalformed()
}
