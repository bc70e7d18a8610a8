//go:build linux

//shoal:test norace

package capacity

import (
	"context"
	"encoding/binary"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/netip"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"shoal/internal/network/bbr"
	"shoal/internal/network/linemeter"
	"shoal/internal/testkit/assert"
	testnet "shoal/internal/testkit/net"
	"shoal/internal/testkit/testenv"
)

const (
	// wireFactor adds the headers of a full packet to its payload.
	wireFactor    = 1400.0 / 1348
	batchInterval = 100 * time.Millisecond
	// A batch begins with its size and the position of the next one.
	batchHeaderBytes = 16
)

// TestLineCasesWithSockets checks the model against the kernel's TCP, in network namespaces.
func TestLineCasesWithSockets(t *testing.T) {
	var running sync.WaitGroup
	defer running.Wait()
	slots := make(chan struct{}, 4) // the cases mostly wait
	for _, controller := range []string{"BBR", "CUBIC"} {
		for _, c := range lineCases {
			if !testenv.Soak() && (!c.isQuick || controller != "CUBIC") {
				continue
			}
			running.Go(func() {
				slots <- struct{}{}
				defer func() { <-slots }()
				t.Run(controller+"/"+c.name, func(t *testing.T) {
					s, stop := newLineSite(t, c.stream())
					defer stop()
					s.lineNetwork = newSocketNetwork(t, s, controller == "BBR")
					s.setSpeed(c.speed * mbit)
					c.run(s)
				})
			})
		}
	}
}

// socketNetwork sends the stream over real TCP connections to clients behind a shaped line.
type socketNetwork struct {
	t       *testing.T
	site    *lineSite
	network *testnet.Network
	board   *testnet.Host
	useBBR  bool
	started time.Time
	running sync.WaitGroup

	connecting sync.Mutex // pairs each dial with its accept
	listener   net.Listener
}

func newSocketNetwork(t *testing.T, site *lineSite, useBBR bool) *socketNetwork {
	n := &socketNetwork{t: t, site: site, network: testnet.NewInternet(t, 1), useBBR: useBBR, started: time.Now().Add(-time.Minute)}
	n.board = n.network.Host(t, "board")
	n.board.UseCUBIC(t)
	var err error
	n.listener, err = n.board.Listen(443)
	assert.NoError(t, err)
	t.Cleanup(func() {
		_ = n.listener.Close()
		n.running.Wait()
	})
	return n
}

func (n *socketNetwork) setSpeed(bitRate float64) {
	n.network.LimitUplink(n.board, int64(bitRate*wireFactor))
}

func (n *socketNetwork) wait(d time.Duration) { time.Sleep(d) }

func (n *socketNetwork) position() time.Duration { return time.Since(n.started) }

type socketClient struct {
	*socketNetwork
	host  *testnet.Host
	ctx   context.Context
	stop  context.CancelFunc
	dueAt atomic.Int64 // the position at which the next media becomes available
}

func (n *socketNetwork) newClient(link ownLink) *socketClient {
	c := &socketClient{socketNetwork: n, host: n.network.NAT(n.t, "client")}
	c.ctx, c.stop = context.WithCancel(n.t.Context())
	n.network.Set(c.host, n.board, testnet.Rule{Delay: link.roundTrip / 2})
	n.network.Set(n.board, c.host, testnet.Rule{Delay: link.roundTrip / 2, Rate: int64(link.rate * wireFactor), Loss: link.loss})
	return c
}

func (c *socketClient) delay() time.Duration { return c.position() - time.Duration(c.dueAt.Load()) }
func (c *socketClient) address() netip.Addr  { return c.host.ExternalAddr }
func (c *socketClient) leave()               { c.stop() }

// connect returns both ends of a new connection, which lasts until ctx ends.
func (c *socketClient) connect(ctx context.Context) (*net.TCPConn, net.Conn, error) {
	c.connecting.Lock()
	defer c.connecting.Unlock()
	client, err := c.host.Dial(ctx, "tcp", fmt.Sprint(c.board.ExternalAddr, ":443"))
	if err != nil {
		return nil, nil, err
	}
	context.AfterFunc(ctx, func() { _ = client.Close() })
	accepted, err := c.listener.Accept()
	if err != nil {
		return nil, nil, err
	}
	context.AfterFunc(ctx, func() { _ = accepted.Close() })
	server := accepted.(*net.TCPConn)
	if c.useBBR {
		bbr.Enable(server)
	}
	raw, err := server.SyscallConn()
	if err != nil {
		return nil, nil, err
	}
	err = raw.Control(func(fd uintptr) {
		_ = unix.SetsockoptInt(int(fd), unix.IPPROTO_TCP, unix.TCP_NOTSENT_LOWAT, socketBytes)
	})
	c.site.meter.Watch(server)
	return server, client, err
}

func (n *socketNetwork) watch(link ownLink, p player) client {
	c := n.newClient(link)
	c.dueAt.Store(int64(n.position()))
	if p == segmentPlayer {
		n.running.Go(c.loadSegments)
		return c
	}
	server, client, err := c.connect(c.ctx)
	assert.NoError(n.t, err)
	n.running.Go(func() { c.push(server) })
	n.running.Go(func() { c.receive(client) })
	return c
}

// push writes a backlog of a second, and then each batch when it is due.
func (c *socketClient) push(w io.Writer) {
	position := c.position().Truncate(batchInterval) - time.Second
	for c.ctx.Err() == nil {
		time.Sleep(position - c.position())
		batch := make([]byte, int(c.site.stream.bytesIn(position, batchInterval)))
		position += batchInterval
		binary.BigEndian.PutUint64(batch, uint64(len(batch)))
		binary.BigEndian.PutUint64(batch[8:], uint64(position))
		if _, err := w.Write(batch); err != nil {
			return
		}
		if c.position()-position > skipDelay {
			position = c.position().Truncate(gopDuration) + gopDuration
		}
	}
}

func (c *socketClient) receive(r io.Reader) {
	header := make([]byte, batchHeaderBytes)
	for {
		if _, err := io.ReadFull(r, header); err != nil {
			return
		}
		size := int64(binary.BigEndian.Uint64(header))
		if _, err := io.CopyN(io.Discard, r, size-batchHeaderBytes); err != nil {
			return
		}
		c.dueAt.Store(int64(binary.BigEndian.Uint64(header[8:])))
	}
}

// loadSegments starts three segments back, and uses a new connection for each one, as ffmpeg does.
func (c *socketClient) loadSegments() {
	segment := make([]byte, int(c.site.stream.bytesIn(0, gopDuration)))
	for end := c.position().Truncate(gopDuration) - 2*gopDuration; c.ctx.Err() == nil; end += gopDuration {
		c.dueAt.Store(int64(end))
		time.Sleep(end - c.position())
		ctx, closeBoth := context.WithCancel(c.ctx)
		if server, client, err := c.connect(ctx); err == nil {
			c.running.Go(func() { _, _ = server.Write(segment) })
			_, _ = io.CopyN(io.Discard, client, int64(len(segment)))
		}
		closeBoth()
	}
}

// socketResponse is a response without HTTP.
type socketResponse struct {
	http.ResponseWriter
	conn net.Conn
}

func (r socketResponse) Write(p []byte) (int, error) { return r.conn.Write(p) }

func (n *socketNetwork) download(link ownLink) client {
	c := n.newClient(link)
	server, client, err := c.connect(c.ctx)
	assert.NoError(n.t, err)
	n.site.meter.Mark(server.RemoteAddr().(*net.TCPAddr).AddrPort(), linemeter.Bulk)
	n.running.Go(func() { _, _ = io.Copy(io.Discard, client) })
	n.running.Go(func() {
		w, block := n.site.PaceOnLine(c.ctx, socketResponse{conn: server}, netip.Addr{}), make([]byte, 64<<10)
		for {
			if _, err := w.Write(block); err != nil {
				return
			}
		}
	})
	return c
}
