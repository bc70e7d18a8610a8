// Pagefloor is the least that a server must do for an arriving viewer: it sends a page, a script,
// and media over a WebSocket. TestPhoneRush compares a node with it. It listens on loopback and
// prints its address.
package main

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"flag"
	"fmt"
	"log"
	"net"
	"net/http"
	"strconv"
	"sync"
	"time"

	"github.com/gorilla/websocket"
)

const (
	writeInterval = 200 * time.Millisecond
	// backlog is the average duration of the media that a node sends at once to a new viewer:
	// enough to fill the player's buffer, extended back to the preceding keyframe.
	backlog = 2100 * time.Millisecond
	// catalog tells a simulated viewer that media follows.
	catalog = `{"floor":{"main":"media"}}`
)

func main() {
	page := flag.Int("page", 0, "size of /page in bytes")
	script := flag.Int("script", 0, "size of /script in bytes")
	rate := flag.Float64("rate", 0, "bytes per second on /socket")
	secure := flag.Bool("tls", false, "serve HTTPS")
	flag.Parse()
	http.Handle("/page", file(*page))
	http.Handle("/script", file(*script))
	http.Handle("/socket", media(*rate))
	log.Fatal(serve(*secure))
}

func serve(secure bool) error {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return err
	}
	if secure {
		certificate, err := newCertificate()
		if err != nil {
			return err
		}
		config := &tls.Config{Certificates: []tls.Certificate{certificate}, NextProtos: []string{"h2", "http/1.1"}}
		listener = tls.NewListener(listener, config)
	}
	fmt.Print(listener.Addr())
	return http.Serve(listener, nil)
}

// newCertificate uses the same kind of key as a node.
func newCertificate() (tls.Certificate, error) {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return tls.Certificate{}, err
	}
	template := &x509.Certificate{NotAfter: time.Now().Add(time.Hour)}
	der, err := x509.CreateCertificate(rand.Reader, template, template, key.Public(), key)
	return tls.Certificate{Certificate: [][]byte{der}, PrivateKey: key}, err
}

// file returns a handler that responds with size zero bytes.
func file(size int) http.HandlerFunc {
	content := make([]byte, size)
	return func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", "application/octet-stream")
		w.Header().Set("Content-Length", strconv.Itoa(size))
		_, _ = w.Write(content) // fails only if the client is gone
	}
}

// media sends each viewer the backlog, and then one message per writeInterval.
func media(bytesPerSecond float64) http.HandlerFunc {
	first := append([]byte(catalog), make([]byte, int(bytesPerSecond*backlog.Seconds()))...)
	part := make([]byte, int(bytesPerSecond*writeInterval.Seconds()))
	// One ticker wakes all viewers' handlers through due, whenever the next message is to be sent.
	due := sync.NewCond(new(sync.Mutex))
	go func() {
		for range time.Tick(writeInterval) {
			due.Broadcast()
		}
	}()
	return func(w http.ResponseWriter, r *http.Request) {
		socket, err := new(websocket.Upgrader).Upgrade(w, r, nil)
		if err != nil {
			return
		}
		defer socket.Close()
		err = socket.WriteMessage(websocket.BinaryMessage, first)
		for err == nil {
			due.L.Lock()
			due.Wait()
			due.L.Unlock()
			err = socket.WriteMessage(websocket.BinaryMessage, part)
		}
	}
}
