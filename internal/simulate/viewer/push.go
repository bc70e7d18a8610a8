package viewer

import (
	"bytes"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"regexp"
	"strings"
	"sync"
	"time"

	"github.com/gorilla/websocket"
	"github.com/quic-go/quic-go"
	"github.com/quic-go/quic-go/quicvarint"
	"github.com/quic-go/webtransport-go"

	"shoal/internal/simulate/stamp"
)

// maxPause is the longest time without media that does not count as a stall.
const maxPause = 400 * time.Millisecond

var (
	// The "catalog" is the JSON list of tracks that the server sends first. To stay cheap, the
	// viewer searches it as text: mainTrack captures the name of each main track, and catalogEnd
	// matches the catalog's last entry.
	mainTrack  = regexp.MustCompile(`"main":"([^"]+)"`)
	catalogEnd = regexp.MustCompile(`"main":"[^"]+"}}`)
)

// Push is a viewer of push playback, in which the server sends a stream without a request for each
// part. It does not parse the media.
type Push struct {
	// URL is a moq-lite endpoint: ws or wss for WebSocket, https for WebTransport. With tcp or tls,
	// the viewer only reads from the address.
	URL       string
	TLS       *tls.Config
	ReadMarks bool // read the frames' timestamp marks
	Counts    *Counters
	Backlog   time.Duration // past media to request; the URL needs start=1
	// Wait requests media only when the pushed state is live. The URL needs wait=1.
	Wait bool
	// OnFrame, if set, is called for each video frame that ReadMarks finds.
	OnFrame func(stamp.Mark)
	// OnData, if set, is called with everything that arrives. It must not keep the slice.
	OnData func([]byte)
	// Dial, if set, opens the WebSocket's connection.
	Dial func(ctx context.Context, network, address string) (net.Conn, error)

	mu           sync.Mutex
	catalog      []byte        // all data so far, until the catalog in it is complete
	catalogReady chan []byte   // receives the complete catalog; nil afterwards
	live         chan struct{} // signals that the pushed state is live
	lastDataAt   time.Time     // when data last arrived
}

// sendFunc opens a stream, sends a message, and closes the stream if fin is set.
type sendFunc func(message []byte, fin bool) error

// Run watches the stream. It returns nil when ctx ends, or an error if the connection fails first.
func (p *Push) Run(ctx context.Context) error {
	var running sync.WaitGroup
	defer running.Wait()
	inner, fail := context.WithCancelCause(ctx)
	catalog := make(chan []byte, 1)
	p.catalogReady = catalog
	p.live = make(chan struct{}, 1)
	subscribe := func(send sendFunc) { running.Go(func() { fail(p.subscribe(inner, send, catalog)) }) }
	// Each read function blocks until its connection fails. fail records the first error, and stops
	// the other goroutines.
	switch scheme, addr, _ := strings.Cut(p.URL, "://"); scheme {
	case "tcp", "tls":
		p.catalogReady = nil // a plain socket sends no catalog, so Write must not look for one
		fail(p.readSocket(inner, addr, scheme == "tls"))
	case "https":
		fail(p.readWebTransport(inner, subscribe, &running))
	default:
		fail(p.readWebSocket(inner, subscribe))
	}
	if ctx.Err() != nil {
		return nil
	}
	return fmt.Errorf("watch %s: %w", p.URL, context.Cause(inner))
}

// subscribe sends the same moq-lite requests as Shoal's player, and then blocks until ctx ends. It
// returns early if a request fails. Each message is shorter than 64 bytes, so its length fits in a
// one-byte varint.
func (p *Push) subscribe(ctx context.Context, send sendFunc, catalog <-chan []byte) error {
	// A subscription is the stream type 2 and the length of the body. The body holds the subscription
	// ID, the broadcast "live.hang", the track name and the options, including the backlog. Each
	// name follows a byte with its length, and %c writes such a number as one byte.
	subscribeTo := func(id int, name string) error {
		backlog := quicvarint.Append(nil, uint64(p.Backlog.Milliseconds()))
		body := fmt.Sprintf("%c\x09live.hang%c%s\x00\x01%s\x00\x00", id, len(name), name, backlog)
		return send(fmt.Appendf(nil, "\x02%c%s", len(body), body), false)
	}
	// The subscription IDs only need to differ. The catalog lists up to two media tracks.
	const catalogID, firstMediaID, stateID = 0, 1, 3
	if err := subscribeTo(stateID, "state.json"); err != nil {
		return err
	}
	if p.Wait {
		select {
		case <-p.live:
		case <-ctx.Done():
			return ctx.Err()
		}
	}
	err := subscribeTo(catalogID, "catalog.json")
	for err == nil {
		select {
		case text := <-catalog:
			for i, match := range mainTrack.FindAllSubmatch(text, -1) {
				err = errors.Join(err, subscribeTo(firstMediaID+i, string(match[1])))
			}
			// This request for track information (stream type 6) imitates how the player measures
			// the round-trip time. The player does so at the start, and later only during an
			// outage.
			err = errors.Join(err, send([]byte("\x06\x17\x09live.hang\x0ccatalog.json"), true))
		case <-ctx.Done():
			err = ctx.Err()
		}
	}
	return err
}

// Write receives everything that arrives from the server. It passes the data to OnData, and looks
// for the live state and the catalog. While the counters are on, it also counts bytes and stalls
// and, with ReadMarks, measures frame latency.
func (p *Push) Write(data []byte) (int, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.OnData != nil {
		p.OnData(data)
	}
	if p.catalogReady != nil {
		p.collectCatalog(data)
	}
	now, previous := time.Now(), p.lastDataAt
	p.lastDataAt = now
	if p.Counts.enabled.Load() {
		p.measure(data, now, previous)
	}
	return len(data), nil
}

// collectCatalog collects all data until the catalog (the list of tracks) is complete, and searches
// it as text for the live state and for the end of the catalog. The caller must hold p.mu.
func (p *Push) collectCatalog(data []byte) {
	p.catalog = append(p.catalog, data...)
	if len(p.live) == 0 && bytes.Contains(p.catalog, []byte(`"state":"live"`)) {
		p.live <- struct{}{}
	}
	if catalogEnd.Match(p.catalog) {
		p.catalogReady <- p.catalog
		p.catalogReady, p.catalog = nil, nil
	}
}

// measure updates the counters for data that has arrived now. previous is when data last arrived,
// or zero. The caller must hold p.mu.
func (p *Push) measure(data []byte, now, previous time.Time) {
	c := p.Counts
	c.Bytes.Add(int64(len(data)))
	if pause := now.Sub(previous); pause > maxPause && !previous.IsZero() {
		c.Stalls.Add(1)
		c.StallTime.Add(int64(pause - maxPause))
	}
	if !p.ReadMarks {
		return
	}
	stamp.Scan(data, func(_ int, m stamp.Mark) {
		if m.Kind != stamp.Video {
			return
		}
		c.FrameLatency.Add(now.Sub(m.Sent))
		if p.OnFrame != nil {
			p.OnFrame(m)
		}
	})
}

func (p *Push) readSocket(ctx context.Context, addr string, secure bool) error {
	dial := new(net.Dialer).DialContext
	if secure {
		dial = (&tls.Dialer{Config: p.TLS}).DialContext
	}
	conn, err := dial(ctx, "tcp", addr)
	if err != nil {
		return err
	}
	context.AfterFunc(ctx, func() { _ = conn.Close() })
	if _, err := io.Copy(p, conn); err != nil {
		return err
	}
	return io.EOF // the server closed the connection, which is a failure for an endless stream
}

func (p *Push) readWebSocket(ctx context.Context, subscribe func(sendFunc)) error {
	const bufferSize = 32 << 10
	d := websocket.Dialer{Subprotocols: []string{"qmux-01.moq-lite-05"}, TLSClientConfig: p.TLS, ReadBufferSize: bufferSize}
	d.NetDialContext = p.Dial
	ws, _, err := d.DialContext(ctx, p.URL, nil) //nolint:bodyclose // the body is in memory
	if err != nil {
		return err
	}
	context.AfterFunc(ctx, func() { _ = ws.Close() })
	// These QMux transport parameters grant unlimited credit. The prefix is the frame type and the
	// length. IDs 4, 5, 7 and 9 are the limits on data and on the number of streams (RFC 9000,
	// section 18.2).
	// Each parameter is its ID, the length 8, and a huge value that takes 8 bytes as a varint.
	parameters := []byte("\xffQS0\r\n\r\n\x28")
	for _, id := range []byte{4, 5, 7, 9} {
		parameters = quicvarint.Append(append(parameters, id, 8), 1<<50)
	}
	err = ws.WriteMessage(websocket.BinaryMessage, parameters)
	var stream uint64
	subscribe(func(message []byte, fin bool) error {
		id := quicvarint.Append(nil, stream)
		stream += 4 // the IDs of a client's bidirectional streams are multiples of 4
		// 0x08 is a STREAM frame, and 0x09 is one that ends the stream.
		err := ws.WriteMessage(websocket.BinaryMessage, fmt.Appendf(nil, "\x08%s%s", id, message))
		if err == nil && fin {
			err = ws.WriteMessage(websocket.BinaryMessage, fmt.Appendf(nil, "\x09%s", id))
		}
		return err
	})
	for buf := make([]byte, bufferSize); err == nil; {
		var r io.Reader
		if _, r, err = ws.NextReader(); err == nil {
			_, err = io.CopyBuffer(p, r, buf)
		}
	}
	return err
}

func (p *Push) readWebTransport(ctx context.Context, subscribe func(sendFunc), running *sync.WaitGroup) error {
	t := webtransport.Transport{
		ApplicationProtocols: []string{"moq-lite-05"},
		// Verification is skipped, because a node creates its own certificate for an IP address.
		TLSClientConfig: &tls.Config{InsecureSkipVerify: true},
		QUICConfig:      &quic.Config{EnableDatagrams: true, EnableStreamResetPartialDelivery: true},
	}
	defer t.Close()                            //nolint:errcheck // the measurement is over
	_, session, err := t.Dial(ctx, p.URL, nil) //nolint:bodyclose // the body is the session
	if err != nil {
		return err
	}
	defer session.CloseWithError(0, "") //nolint:errcheck // as above
	subscribe(func(message []byte, fin bool) error {
		stream, err := session.OpenStreamSync(ctx)
		if err != nil {
			return err
		}
		if _, err = stream.Write(message); err == nil && fin {
			_ = stream.Close()
			_, err = io.Copy(io.Discard, stream)
		}
		return err
	})
	for {
		stream, err := session.AcceptUniStream(ctx)
		if err != nil {
			return err
		}
		running.Go(func() { _, _ = io.Copy(p, stream) }) // a skipped group shows as missing bytes
	}
}
