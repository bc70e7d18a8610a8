//go:build linux

package acceptance

import (
	"bytes"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"regexp"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/node"
)

// iceFirewall proxies a node's pages, and rewrites its WHEP answers so that media passes through
// the proxy too. Blocked traffic is dropped silently.
type iceFirewall struct {
	url                string
	blockUDP, blockTCP atomic.Bool
	dropEvery          atomic.Int64 // lose every nth UDP packet to the viewer
	dropEveryToNode    atomic.Int64 // the same from a publisher

	target  atomic.Value // the node's WebRTC address
	running sync.WaitGroup
}

var iceCandidate = regexp.MustCompile(`(udp|tcp) \d+ 127\.0\.0\.1 (\d+)`)

func newICEFirewall(t *testing.T, n *node.Node) *iceFirewall {
	f := &iceFirewall{}
	udp, err := net.ListenPacket("udp", "127.0.0.1:0")
	assert.NoError(t, err)
	tcp, err := net.Listen("tcp", "127.0.0.1:0")
	assert.NoError(t, err)
	addrs := map[string]net.Addr{"udp": udp.LocalAddr(), "tcp": tcp.Addr()}
	proxy := httputil.NewSingleHostReverseProxy(&url.URL{Scheme: "http", Host: n.HTTP})
	proxy.ErrorHandler = func(w http.ResponseWriter, _ *http.Request, _ error) { w.WriteHeader(http.StatusBadGateway) }
	proxy.ModifyResponse = func(res *http.Response) error {
		if res.Header.Get("Content-Type") != "application/sdp" {
			return nil
		}
		answer, err := io.ReadAll(res.Body)
		_ = res.Body.Close()
		res.Header.Del("Content-Length")
		res.Body = io.NopCloser(bytes.NewReader(iceCandidate.ReplaceAllFunc(answer, func(candidate []byte) []byte {
			fields := strings.Fields(string(candidate))
			f.target.Store("127.0.0.1:" + fields[3])
			_, fields[3], _ = net.SplitHostPort(addrs[fields[0]].String())
			return []byte(strings.Join(fields, " "))
		})))
		return err
	}
	server := httptest.NewServer(proxy)
	f.url = server.URL
	f.running.Go(func() { f.forwardUDP(udp) })
	f.running.Go(func() { f.forwardTCP(tcp) })
	t.Cleanup(func() {
		server.Close()
		_, _ = udp.Close(), tcp.Close()
		f.running.Wait()
	})
	return f
}

func (f *iceFirewall) forwardUDP(front net.PacketConn) {
	upstreams, buf := map[string]net.Conn{}, make([]byte, 1500)
	for count := int64(1); ; count++ {
		n, from, err := front.ReadFrom(buf)
		if err != nil {
			return
		}
		target, known := f.target.Load().(string)
		if !known || f.blockUDP.Load() {
			continue
		}
		if every := f.dropEveryToNode.Load(); every > 0 && count%every == 0 {
			continue
		}
		back := upstreams[from.String()]
		if back == nil {
			if back, err = net.Dial("udp", target); err != nil {
				return
			}
			defer back.Close()
			upstreams[from.String()] = back
			f.running.Go(func() {
				buf := make([]byte, 1500)
				for i := int64(1); ; i++ {
					n, err := back.Read(buf)
					if err != nil {
						return
					}
					if every := f.dropEvery.Load(); !f.blockUDP.Load() && (every == 0 || i%every != 0) {
						_, _ = front.WriteTo(buf[:n], from)
					}
				}
			})
		}
		_, _ = back.Write(buf[:n])
	}
}

func (f *iceFirewall) forwardTCP(l net.Listener) {
	for {
		front, err := l.Accept()
		if err != nil {
			return
		}
		defer front.Close()
		target, known := f.target.Load().(string)
		if !known || f.blockTCP.Load() {
			continue
		}
		if back, err := net.Dial("tcp", target); err == nil {
			defer back.Close()
			f.running.Go(func() { _, _ = io.Copy(back, front) })
			f.running.Go(func() { _, _ = io.Copy(front, back) })
		}
	}
}
