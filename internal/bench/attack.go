package main

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"shoal/internal/media/amf0"
	"shoal/internal/simulate/encoder"
)

const (
	attackerCount = 100
	probeViewers  = 10 // viewers that measure the latency
)

// attack compares a stream's latency and the node's memory with and without hostile clients.
func (b *bench) attack(ctx context.Context) error {
	// Use a low bit rate, so that the stream's window adds little memory.
	clip, err := encoder.Demo()
	if err != nil {
		return err
	}
	// Without ffmpeg, the node makes no thumbnail, which would raise the baseline's memory.
	spec := nodeSpec{streamCount: 1, env: []string{"PATH="}}
	return b.withNode(ctx, spec, func(n *node) (err error) {
		pub := publish(ctx, n, n.lives[0], clip)
		defer func() { err = errors.Join(err, pub.stop()) }()
		baseline, err := b.measureViewers(ctx, n, n.lives[0], probeViewers, nil)
		if err != nil {
			return err
		}
		attackers := &attackGroup{}
		stopAttackers := attackers.start(ctx, n, attackerCount)
		loaded, err := b.measureViewers(ctx, n, n.lives[0], probeViewers, nil)
		stopAttackers()
		if err != nil {
			return err
		}
		note := fmt.Sprintf("%d attackers made %d connections and sent %.0f MB; node %.0f %% of a core, other programs %.0f %%",
			attackerCount, attackers.connections.Load(), mb(attackers.bytes.Load()), 100*loaded.server.Cores(), 100*loaded.server.OtherCPU)
		if attackers.connections.Load() == 0 {
			return errors.New("no attacker reached the node")
		}
		growth := loaded.server.AnonPeak - baseline.server.AnonPeak
		// A figure's fields are its section, name, value, unit, upper limit (0 for none) and note.
		return b.report.add(
			figure{"attack", "growth of RssAnon", mb(growth), "MB", 16, note},
			figure{
				"attack", "added viewer latency, max", loaded.frameLatency.Max - baseline.frameLatency.Max, "ms", 100,
				fmt.Sprintf("%d viewers; max %.0f ms before the attack, %.0f ms during it",
					probeViewers, baseline.frameLatency.Max, loaded.frameLatency.Max),
			},
			figure{"attack", "added viewer latency, p99", loaded.frameLatency.P99 - baseline.frameLatency.P99, "ms", 0, loaded.stallNote()})
	})
}

// attackGroup runs the attackers and counts their traffic.
type attackGroup struct {
	connections, bytes atomic.Int64
}

// attackKind is one kind of hostile behavior. It runs on a new connection until it fails or ctx
// ends.
type attackKind struct {
	name string
	http bool // target the HTTP port instead of RTMP
	do   func(ctx context.Context, w io.Writer, random *rand.Rand) error
}

// sendSlowly writes text at one byte per second (a slowloris attack).
func sendSlowly(text string) func(context.Context, io.Writer, *rand.Rand) error {
	return func(ctx context.Context, w io.Writer, _ *rand.Rand) error {
		for i := 0; ; i++ {
			if _, err := w.Write([]byte{text[i%len(text)]}); err != nil {
				return err
			}
			if err := sleep(ctx, time.Second); err != nil {
				return err
			}
		}
	}
}

// sendGarbage writes random bytes at a modest rate, because the attackers share a core with the
// viewers.
func sendGarbage(ctx context.Context, w io.Writer, random *rand.Rand) error {
	b := make([]byte, 4<<10)
	for {
		for i := range b {
			b[i] = byte(random.Uint32())
		}
		if _, err := w.Write(b); err != nil {
			return err
		}
		if err := sleep(ctx, 50*time.Millisecond); err != nil {
			return err
		}
	}
}

// rtmpHandshake returns a client's whole handshake, C0, C1 and C2, to be sent without reading the
// reply (RTMP 1.0, section 5.2).
func rtmpHandshake() []byte {
	b := make([]byte, 1+2*1536)
	b[0] = 3 // C0 is the RTMP version; C1 and C2 are 1,536 bytes each
	return b
}

// RTMP's Set Chunk Size message has 4 bytes, and is sent on the chunk stream for control messages.
const controlStream, setChunkSize = 2, 1

// rtmpChunk returns the first chunk of a message (section 5.3.1), with a body that may be shorter
// than the announced length. The header holds the chunk stream ID, a timestamp of 0, the length,
// the message type (kind) and a message stream ID of 0.
func rtmpChunk(stream byte, kind byte, length int, body []byte) []byte {
	b := []byte{stream, 0, 0, 0, byte(length >> 16), byte(length >> 8), byte(length), kind, 0, 0, 0, 0}
	return append(b, body...)
}

// sendUnfinishedMessages starts a 16 MB message on each chunk stream and completes none.
func sendUnfinishedMessages(ctx context.Context, w io.Writer, _ *rand.Rand) error {
	const chunkSize, videoMessage = 256 << 10, 9
	b := append(rtmpHandshake(), rtmpChunk(controlStream, setChunkSize, 4, binary.BigEndian.AppendUint32(nil, chunkSize))...)
	if _, err := w.Write(b); err != nil {
		return err
	}
	body := make([]byte, chunkSize)
	// Chunk stream 2 is for control messages, and 63 is the highest ID that fits in one byte.
	for stream := byte(3); stream < 64; stream++ {
		if _, err := w.Write(rtmpChunk(stream, videoMessage, 1<<24-1, body)); err != nil {
			return err
		}
		if err := sleep(ctx, 250*time.Millisecond); err != nil {
			return err
		}
	}
	return nil
}

// sendAMFBomb sends a connect command with either an array that claims two billion elements or
// deeply nested arrays.
func sendAMFBomb(_ context.Context, w io.Writer, random *rand.Rand) error {
	const commandMessage = 20
	body := amf0.Append(nil, "connect", 1.0)
	if random.IntN(2) == 0 {
		// In AMF0, 0x0a starts an array, and the next four bytes are its length.
		body = append(body, 0x0a, 0x7f, 0xff, 0xff, 0xff)
	} else {
		for range 10_000 {
			body = append(body, 0x0a, 0, 0, 0, 1)
		}
	}
	// Set Chunk Size to the maximum, so that the command fits in one chunk.
	b := append(rtmpHandshake(), rtmpChunk(controlStream, setChunkSize, 4, []byte{0x7f, 0xff, 0xff, 0xff})...)
	_, err := w.Write(append(b, rtmpChunk(3, commandMessage, len(body), body)...))
	return err
}

var attackKinds = []attackKind{
	{"slow handshake", false, sendSlowly("\x03")},
	{"unfinished messages", false, sendUnfinishedMessages},
	{"garbage", false, sendGarbage},
	{"bomb", false, sendAMFBomb},
	{"slow request", true, sendSlowly("GET / HTTP/1.1\r\nX-A: b\r\nX-B: c")},
	{"garbage requests", true, sendGarbage},
}

// start runs count attackers. The returned function stops them and waits.
func (g *attackGroup) start(ctx context.Context, n *node, count int) (end func()) {
	ctx, cancel := context.WithCancel(ctx)
	var wg sync.WaitGroup
	for i := range count {
		wg.Go(func() { g.attacker(ctx, n, i) })
	}
	return func() {
		cancel()
		wg.Wait()
	}
}

// attacker repeats one attackKind. Each attacker has its own loopback address, so that the node's
// per-address limits do not throttle the attackers as one client.
func (g *attackGroup) attacker(ctx context.Context, n *node, i int) {
	random := rand.New(rand.NewPCG(uint64(i), 0))
	a := attackKinds[i%len(attackKinds)]
	addr := n.rtmp
	if a.http {
		addr = n.http
	}
	d := net.Dialer{Timeout: time.Second, LocalAddr: &net.TCPAddr{IP: net.IPv4(127, 0, 1, byte(1+i))}}
	for ctx.Err() == nil {
		if conn, err := d.DialContext(ctx, "tcp", addr); err == nil {
			g.connections.Add(1)
			g.runAttack(ctx, conn, a, random)
		}
		_ = sleep(ctx, 200*time.Millisecond)
	}
}

// runAttack runs one attack, then waits for the node to end the connection.
func (g *attackGroup) runAttack(ctx context.Context, conn net.Conn, a attackKind, random *rand.Rand) {
	defer conn.Close() //nolint:errcheck // nothing to save
	// When ctx ends, a deadline in the past interrupts any blocked read or write.
	defer context.AfterFunc(ctx, func() { _ = conn.SetDeadline(time.Unix(1, 0)) })()
	_ = conn.SetDeadline(time.Now().Add(nodeTimeout))
	if a.do(ctx, countingWriter{conn, &g.bytes}, random) == nil {
		_, _ = io.Copy(io.Discard, conn)
	}
}

// countingWriter counts what is written.
type countingWriter struct {
	io.Writer
	n *atomic.Int64
}

func (c countingWriter) Write(b []byte) (int, error) {
	n, err := c.Writer.Write(b)
	c.n.Add(int64(n))
	return n, err
}
