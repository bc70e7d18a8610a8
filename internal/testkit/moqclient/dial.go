package moqclient

import (
	"bytes"
	"context"
	"crypto/tls"
	"fmt"
	"net/http"

	"github.com/gorilla/websocket"
	"github.com/quic-go/quic-go"
	"github.com/quic-go/quic-go/quicvarint"
	"github.com/quic-go/webtransport-go"
)

func (c *Client) dialWebTransport(ctx context.Context, url string) (*http.Response, error) {
	const window = 128 << 10 // small, so that Pause soon blocks the server
	d := webtransport.Transport{
		ApplicationProtocols: []string{"moq-lite-05"},
		TLSClientConfig:      &tls.Config{InsecureSkipVerify: true},
		QUICConfig: &quic.Config{
			EnableDatagrams: true, EnableStreamResetPartialDelivery: true,
			InitialConnectionReceiveWindow: window, MaxConnectionReceiveWindow: window,
		},
	}
	res, session, err := d.Dial(ctx, url, nil)
	if err != nil {
		return res, err
	}
	c.Close = func() { _ = session.CloseWithError(0, "") }
	c.Request = func(b []byte) {
		if stream, err := session.OpenStream(); err == nil {
			_, _ = stream.Write(b)
		}
	}
	go c.acceptStreams(session)
	return res, nil
}

// acceptStreams records the server's unidirectional streams until the session ends.
func (c *Client) acceptStreams(session *webtransport.Session) {
	for {
		stream, err := session.AcceptUniStream(context.Background())
		if err != nil {
			c.setCloseReason(err)
			return
		}
		go c.recordStream(stream)
	}
}

// recordStream records a stream's data until it ends.
func (c *Client) recordStream(stream *webtransport.ReceiveStream) {
	buf := make([]byte, 4096)
	for {
		n, err := stream.Read(buf)
		c.record(uint64(stream.StreamID()), buf[:n])
		if err != nil {
			return
		}
	}
}

// dialWebSocket connects with a minimal form of QMux, which carries QUIC's frames over a WebSocket.
// It grants the server practically unlimited flow-control credit, and reads only the first frame of
// each message.
func (c *Client) dialWebSocket(ctx context.Context, url string) (*http.Response, error) {
	d := websocket.Dialer{Subprotocols: []string{"qmux-01.moq-lite-05"}, TLSClientConfig: &tls.Config{InsecureSkipVerify: true}}
	ws, res, err := d.DialContext(ctx, url, nil)
	if err != nil {
		return res, err
	}
	// The first frame has the transport parameters. Its type is followed by their length, 24 bytes.
	// IDs 4, 5, 7 and 9 are the limits on data and streams (RFC 9000, section 18.2), each set to
	// 2^30-1.
	parameters := []byte("\xffQS0\r\n\r\n\x18")
	for _, id := range []byte{4, 5, 7, 9} {
		// Each parameter is its ID, the length 4, and the value as a four-byte varint.
		parameters = append(parameters, id, 4, 0xbf, 0xff, 0xff, 0xff)
	}
	next := uint64(0) // the client's bidirectional streams have the IDs 0, 4, 8 and so on
	c.Close = func() { _ = ws.Close() }
	c.Request = func(b []byte) {
		// 0x08 is a STREAM frame without an offset or a length.
		_ = ws.WriteMessage(websocket.BinaryMessage, append(quicvarint.Append([]byte{0x08}, next), b...))
		next += 4
	}
	go func() {
		defer c.Close()
		c.setCloseReason(c.readWebSocket(ws))
	}()
	return res, ws.WriteMessage(websocket.BinaryMessage, parameters)
}

func (c *Client) readWebSocket(ws *websocket.Conn) error {
	for {
		_, message, err := ws.ReadMessage()
		if err != nil {
			return err
		}
		switch r := bytes.NewBuffer(message); readVarint(r) {
		case 0x0e: // STREAM, with an ID, an offset and a length
			// The low bits of the ID are 3 for the server's unidirectional streams.
			if id, _, size := readVarint(r), readVarint(r), readVarint(r); id&3 == 3 {
				c.record(id, r.Next(int(size)))
			}
		case 0x1d: // CONNECTION_CLOSE, with a code, the reason's length and the reason
			code, _ := readVarint(r), readVarint(r)
			return fmt.Errorf("code %d: %s", code, r)
		}
	}
}
