package carrier

import (
	"bytes"
	"context"
	"crypto/ed25519"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"io"
	"math/big"
	"net"
	"net/http"
	"os"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/gorilla/websocket"
	"github.com/prometheus/client_golang/prometheus"
	"github.com/quic-go/quic-go"

	"shoal/internal/network/listen"
	"shoal/internal/testkit/assert"
)

type accepted struct {
	conn Conn
	err  error
}

// serve runs a server for the scheme ws or wss, and returns its URL and the results of Accept.
func serve(t *testing.T, scheme string) (string, <-chan accepted) {
	public, key, _ := ed25519.GenerateKey(nil)
	template := &x509.Certificate{SerialNumber: big.NewInt(1)}
	der, err := x509.CreateCertificate(rand.Reader, template, template, public, key)
	assert.NoError(t, err)
	cert := tls.Certificate{Certificate: [][]byte{der}, PrivateKey: key}
	l, err := listen.ListenTCP(t.Context(), "http", "127.0.0.1:0", 10, listen.NewMetrics(prometheus.NewRegistry()))
	assert.NoError(t, err)
	results := make(chan accepted, 1)
	var running sync.WaitGroup
	running.Go(func() {
		defer l.Close()
		ServeEarly(t.Context(), l, map[string]*tls.Certificate{"wss": &cert}[scheme], http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			c, err := Accept(t.Context(), w, r, &tls.Config{Certificates: []tls.Certificate{cert}}, func(string) Limits { return Limits{Streams: 4} })
			results <- accepted{c, err}
		}))
	})
	t.Cleanup(running.Wait)
	return scheme + "://" + l.Addr().String() + Path, results
}

func connect(t *testing.T, scheme string) (client, server Conn) {
	u, results := serve(t, scheme)
	client, err := Dial(t.Context(), []string{u}, &tls.Config{InsecureSkipVerify: true}, Limits{Streams: 4})
	assert.NoError(t, err)
	t.Cleanup(func() { _ = client.CloseWithError(0, "") })
	result := <-results
	assert.NoError(t, result.err)
	return client, result.conn
}

func openStream(t *testing.T, from, to Conn) (near, far Stream) {
	near, err := from.Open(t.Context())
	assert.NoError(t, err)
	far, err = to.Accept(t.Context())
	assert.NoError(t, err)
	return near, far
}

func TestCloseDeliversDataAndStopsPeer(t *testing.T) {
	for _, scheme := range []string{"ws", "wss"} {
		client, server := connect(t, scheme)
		Trust(client)
		Trust(server)
		want := bytes.Repeat([]byte("0123456789"), 60_000)
		for range 6 { // more than the limit on open streams
			near, far := openStream(t, client, server)
			go func() {
				_, _ = far.Write(want)
				_ = far.Close()
			}()
			if got, err := io.ReadAll(near); err != nil || !bytes.Equal(got, want) {
				t.Fatalf("%s: read %d bytes, %v; want %d", scheme, len(got), err, len(want))
			}
			if _, err := near.Write(want); !errors.Is(err, &quic.StreamError{Remote: true}) {
				t.Fatalf("%s: Write to a closed stream: %v, want a reset", scheme, err)
			}
		}
	}
}

func TestStreamErrors(t *testing.T) {
	client, server := connect(t, "ws")
	Trust(client)
	wantRead := func(s Stream, want error) {
		t.Helper()
		if _, err := io.ReadAll(s); !errors.Is(err, want) {
			t.Errorf("Read: %v, want %v", err, want)
		}
	}
	near, far := openStream(t, server, client)
	assert.NoError(t, near.SetReadDeadline(time.Now()))
	wantRead(near, os.ErrDeadlineExceeded)
	near.Reset(7)
	wantRead(far, &quic.StreamError{Remote: true, ErrorCode: 7})

	// A truncated write must not look complete.
	writer, reader := openStream(t, server, client)
	go func() { _, _ = writer.Write(make([]byte, 1<<20)) }()
	_, err := reader.Read(make([]byte, 1))
	assert.NoError(t, err)
	assert.NoError(t, writer.Close())
	wantRead(reader, &quic.StreamError{Remote: true})
	assert.NoError(t, reader.Close())
	wantRead(reader, net.ErrClosed)

	near, far = openStream(t, server, client)
	assert.NoError(t, server.CloseWithError(3, "revoked"))
	assert.NoError(t, near.Close())
	wantRead(near, &quic.ApplicationError{ErrorCode: 3})
	wantRead(far, &quic.ApplicationError{Remote: true, ErrorCode: 3})
	if cause := context.Cause(client.Context()); !strings.Contains(cause.Error(), "revoked") {
		t.Errorf("cause = %v, want the peer's reason", cause)
	}
}

func TestUntrustedPeerIsLimited(t *testing.T) {
	client, server := connect(t, "ws")
	near, far := openStream(t, client, server)
	_, _ = near.Write(make([]byte, maxUntrustedBytes))
	_ = near.Close()
	if _, err := io.ReadAll(far); err == nil || errors.Is(err, io.EOF) || !strings.Contains(err.Error(), errUntrusted.Error()) {
		t.Errorf("Read: %v, want %v", err, errUntrusted)
	}
}

func TestAcceptRefusesBadInput(t *testing.T) {
	u, results := serve(t, "ws")
	for want, message := range map[string][]byte{
		"does not look like a TLS handshake": []byte("hello, server"),
		"read limit exceeded":                make([]byte, maxMessageSize+1),
		"exceeds maximum":                    {22, 3, 1, 0, 4, 1, 0xff, 0xff, 0xff}, // a ClientHello of 16 MiB
	} {
		ws, _, err := (&websocket.Dialer{WriteBufferSize: 2 * maxMessageSize}).Dial(u, nil)
		assert.NoError(t, err)
		_ = ws.WriteMessage(websocket.BinaryMessage, message)
		if err := (<-results).err; err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("Accept: %v, want %q", err, want)
		}
		_, _ = io.Copy(io.Discard, ws.NetConn()) // ends when the server hangs up
		_ = ws.Close()
	}
}

func TestURLs(t *testing.T) {
	for addresses, want := range map[string]string{
		"live.example:4433 live.example:443":             "ws://live.example:80 ws://live.example:8080 wss://live.example:443",
		"[fd00::1]:81":                                   "ws://[fd00::1]:80 ws://[fd00::1]:8080 wss://[fd00::1]:443 ws://[fd00::1]:81 wss://[fd00::1]:81",
		"127.0.0.2:1 [::1]:1 localhost:1 0.0.0.0:1 :1 x": "",
	} {
		if got := strings.ReplaceAll(strings.Join(URLs(strings.Fields(addresses)), " "), Path, ""); got != want {
			t.Errorf("URLs(%s) = %s, want %s", addresses, got, want)
		}
	}
}

func FuzzReadClose(f *testing.F) {
	f.Add([]byte("\x01revoked"))
	f.Add([]byte{0xff})
	f.Fuzz(func(t *testing.T, b []byte) {
		err := readClose(bytes.NewReader(b))
		if err == nil {
			t.Fatal("readClose returned no reason")
		}
		if reason, ok := errors.AsType[*quic.ApplicationError](err); ok {
			if again := readClose(bytes.NewReader(appendClose(nil, reason))); again.Error() != err.Error() || len(reason.ErrorMessage) > maxCloseSize {
				t.Errorf("read %v, then %v", err, again)
			}
		}
	})
}
