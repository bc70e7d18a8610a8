package wire

import (
	"bufio"
	"bytes"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"strconv"
	"sync"
	"time"

	"github.com/klauspost/compress/gzip"
	"golang.org/x/net/http2"
	"golang.org/x/net/http2/hpack"
)

// Chromium's HTTP/2 settings. Chromium returns flow-control credit when half the window is used, or
// after creditInterval.
const (
	headerTable    = 64 << 10
	streamWindow   = 6 << 20
	sessionWindow  = 15 << 20
	creditInterval = 5 * time.Second
)

// browserFields are the header fields of Chromium's requests for media.
var browserFields = []hpack.HeaderField{
	{Name: "sec-ch-ua-platform", Value: `"Linux"`},
	{Name: "user-agent", Value: "Mozilla/5.0 (X11; Linux x86_64) AppleWebKit/537.36 (KHTML, like Gecko) Chrome/156.0.0.0 Safari/537.36"},
	{Name: "sec-ch-ua", Value: `"Not:A-Brand";v="8", "Chromium";v="156"`},
	{Name: "sec-ch-ua-mobile", Value: "?0"},
	{Name: "accept", Value: "*/*"},
	{Name: "sec-fetch-site", Value: "same-origin"},
	{Name: "sec-fetch-mode", Value: "cors"},
	{Name: "sec-fetch-dest", Value: "empty"},
	{Name: "referer", Value: "https://localhost/w/bench"},
	{Name: "accept-encoding", Value: "gzip, deflate, br, zstd"},
	{Name: "accept-language", Value: "en-US,en;q=0.9"},
	{Name: "priority", Value: "u=1, i"},
}

// HTTP2 is a connection that puts the same load on a server as Chromium does. net/http's client
// behaves differently: it accepts larger frames and sends a window update for every few kilobytes.
// Bodies must fit the stream window. It is safe for concurrent use.
type HTTP2 struct {
	addr   string
	conn   net.Conn
	framer *http2.Framer
	done   chan struct{} // closed when the reader has ended
	err    error         // why it ended

	mu      sync.Mutex // serializes writes and guards the rest
	encoder *hpack.Encoder
	block   bytes.Buffer
	nextID  uint32
	streams map[uint32]*stream
}

// stream is the state of one request. Only the connection's reading goroutine may use it until done
// is closed.
type stream struct {
	Response
	keepBody, gzip bool
	body           bytes.Buffer
	done           chan struct{}
}

// DialHTTP2 connects to a loopback address, offering HTTP/2 and HTTP/1.1, and fails unless the
// server chooses HTTP/2. It starts a goroutine that runs until Close is called or ctx ends.
func DialHTTP2(ctx context.Context, addr string, cfg *tls.Config) (*HTTP2, error) {
	if err := checkLoopback(addr); err != nil {
		return nil, err
	}
	d := tls.Dialer{Config: cfg.Clone()}
	d.Config.NextProtos = []string{"h2", "http/1.1"}
	conn, err := d.DialContext(ctx, "tcp", addr)
	if err != nil {
		return nil, fmt.Errorf("connect to server: %w", err)
	}
	if got := conn.(*tls.Conn).ConnectionState().NegotiatedProtocol; got != "h2" {
		_ = conn.Close()
		return nil, fmt.Errorf("server negotiated %q instead of HTTP/2", got)
	}
	c := &HTTP2{addr: addr, conn: conn, done: make(chan struct{}), nextID: 1, streams: map[uint32]*stream{}}
	c.encoder = hpack.NewEncoder(&c.block)
	c.framer = http2.NewFramer(conn, bufio.NewReader(conn))
	c.framer.ReadMetaHeaders = hpack.NewDecoder(headerTable, nil)
	c.framer.SetReuseFrames()
	// A connection's window starts at 65,535 bytes, so the update raises it to sessionWindow.
	_, err = conn.Write([]byte(http2.ClientPreface))
	err = errors.Join(err, c.framer.WriteSettings(
		http2.Setting{ID: http2.SettingHeaderTableSize, Val: headerTable},
		http2.Setting{ID: http2.SettingEnablePush}, // the value 0 turns server push off
		http2.Setting{ID: http2.SettingInitialWindowSize, Val: streamWindow},
	), c.framer.WriteWindowUpdate(0, sessionWindow-65535))
	if err != nil {
		_ = conn.Close()
		return nil, fmt.Errorf("send HTTP/2 preface: %w", err)
	}
	go func() {
		defer close(c.done)
		defer context.AfterFunc(ctx, func() { _ = conn.Close() })()
		c.err = c.read()
	}()
	return c, nil
}

// Close ends the connection and its requests.
func (c *HTTP2) Close() {
	_ = c.conn.Close()
	<-c.done
}

// Get is like [Client.Get], but sink receives the body in one piece, decompressed.
func (c *HTTP2) Get(target string, timeout time.Duration, sink func([]byte)) (Response, error) {
	s := &stream{keepBody: sink != nil, done: make(chan struct{})}
	err := c.request(target, s)
	if err == nil {
		select {
		case <-s.done:
			return s.Response, s.deliver(sink)
		case <-c.done:
			err = c.err
		case <-time.After(timeout):
			err = context.DeadlineExceeded
		}
	}
	return Response{}, fmt.Errorf("get %s: %w", target, err)
}

func (c *HTTP2) request(target string, s *stream) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.block.Reset()
	for _, f := range append([]hpack.HeaderField{
		{Name: ":method", Value: "GET"},
		{Name: ":authority", Value: c.addr},
		{Name: ":scheme", Value: "https"},
		{Name: ":path", Value: target, Sensitive: true}, // Chromium does not index paths
	}, browserFields...) {
		_ = c.encoder.WriteField(f) // to memory
	}
	id := c.nextID
	c.nextID += 2 // a client's stream IDs are odd
	c.streams[id] = s
	return c.framer.WriteHeaders(http2.HeadersFrameParam{
		StreamID: id, BlockFragment: c.block.Bytes(), EndStream: true, EndHeaders: true,
		// The wire format stores the weight minus 1, so this is a weight of 220.
		Priority: http2.PriorityParam{Exclusive: true, Weight: 219},
	})
}

// read handles incoming frames until the connection fails. It also returns flow-control credit for
// the data that it has received.
func (c *HTTP2) read() error {
	credit, creditedAt := uint32(0), time.Now()
	for {
		f, err := c.framer.ReadFrame()
		if err != nil {
			return err
		}
		c.mu.Lock()
		if err = c.handle(f); err == nil && f.Header().Type == http2.FrameData {
			credit += f.Header().Length
			if credit > sessionWindow/2 || credit > 0 && time.Since(creditedAt) > creditInterval {
				err = c.framer.WriteWindowUpdate(0, credit)
				credit, creditedAt = 0, time.Now()
			}
		}
		c.mu.Unlock()
		if err != nil {
			return err
		}
	}
}

// handle answers a settings or ping frame, or adds a frame to its response and completes the
// request at the end of the stream. A reset stream is an error, which ends the whole connection.
// The caller must hold c.mu.
func (c *HTTP2) handle(frame http2.Frame) error {
	id := frame.Header().StreamID
	s, ended := c.streams[id], false
	// Ignore frames of streams that have ended. ID 0 is the connection itself.
	if s == nil && id != 0 {
		return nil
	}
	switch f := frame.(type) {
	case *http2.SettingsFrame:
		if !f.IsAck() {
			return c.framer.WriteSettingsAck()
		}
	case *http2.PingFrame:
		return c.framer.WritePing(true, f.Data)
	case *http2.RSTStreamFrame:
		return fmt.Errorf("stream reset: %v", f.ErrCode)
	case *http2.MetaHeadersFrame:
		s.Status, _ = strconv.Atoi(f.PseudoValue("status"))
		for _, h := range f.RegularFields() {
			s.gzip = s.gzip || h.Name == "content-encoding" && h.Value == "gzip"
		}
		ended = f.StreamEnded()
	case *http2.DataFrame:
		s.Bytes += int64(len(f.Data()))
		if s.keepBody {
			s.body.Write(f.Data())
		}
		ended = f.StreamEnded()
	}
	if ended {
		delete(c.streams, id)
		close(s.done)
	}
	return nil
}

var gzipPool = sync.Pool{New: func() any { return new(gzip.Reader) }}

// deliver passes the body to sink, decompressed if necessary. It does nothing if there is no sink.
func (s *stream) deliver(sink func([]byte)) error {
	if !s.keepBody {
		return nil
	}
	body := &s.body
	if s.gzip {
		z := gzipPool.Get().(*gzip.Reader)
		defer gzipPool.Put(z)
		body = new(bytes.Buffer)
		err := z.Reset(&s.body)
		if err == nil {
			_, err = z.WriteTo(body)
		}
		if err != nil {
			return fmt.Errorf("decompress response: %w", err)
		}
	}
	sink(body.Bytes())
	return nil
}
