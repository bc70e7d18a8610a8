package icecast

import (
	"bytes"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/netip"
	"os"
	"strconv"
	"strings"
	"sync"
	"time"

	"shoal/internal/live"
	"shoal/internal/media"
	"shoal/internal/network/netconn"
	"shoal/relay"
)

// socketBufferSize keeps the kernel from holding megabytes for a listener that has stopped reading.
const socketBufferSize = 64 << 10

var (
	errFull    = errors.New("the server has reached its listener limit; try again later")
	errNoAudio = errors.New("this stream has no audio")
)

// listener is one client's position in a feed, the audio that all listeners of one format share.
type listener struct {
	server   *Server
	feed     *feed
	request  relay.Request
	position uint64       // number of the next block (a short run of audio) in the feed's ring buffer
	icy      *interleaver // nil unless the client asked for titles
	release  func()       // frees the client's listener slot
	probe    bool         // the response ends after its first block
}

// serveAudio admits a listener and sends it the stream's audio. It returns an error only if it has
// not started the response.
func (s *Server) serveAudio(w http.ResponseWriter, r *http.Request, request relay.Request, mp3Only bool) error {
	// Apple's players first ask for two bytes, and then keep loading that response beside the real
	// one. The response to such a probe therefore ends after one block. It still gets status 200,
	// because after a 206 those players stop asking for titles.
	isProbe := r.Header.Get("Range") == "bytes=0-1"
	l, err := s.admit(r.Context(), request, mp3Only, isProbe)
	if err != nil {
		return err
	}
	<-l.feed.ready
	var kbps int
	if l.position, kbps, err = l.feed.ring.burstStart(); err != nil {
		l.close()
		return err
	}
	h := w.Header()
	h.Set("Content-Type", contentType(l.feed.format))
	h.Set("X-Accel-Buffering", "no") // for nginx
	// Some receivers match these names case-sensitively.
	h["icy-name"] = []string{oneLine(s.opts.Describe(request.Stream).Name)}
	h["icy-pub"] = []string{"0"}
	if kbps > 0 {
		h["icy-br"] = []string{strconv.Itoa(kbps)}
	}
	if strings.TrimSpace(r.Header.Get("Icy-MetaData")) == "1" {
		l.icy = new(interleaver)
		h["icy-metaint"] = []string{strconv.Itoa(metadataInterval)}
	}
	if r.Method == http.MethodHead {
		l.close()
		return nil
	}
	rc := http.NewResponseController(w)
	if conn, _, err := rc.Hijack(); err == nil {
		// Continue in a new goroutine, because returning from the handler frees net/http's buffers
		// and this goroutine's large stack.
		go l.serveConn(unwrapConn(conn), responseHead(h))
		return nil
	}
	l.serveResponse(r.Context(), w)
	return nil
}

// serveResponse serves HTTP/2 and HTTP/3, whose connections cannot be hijacked.
func (l *listener) serveResponse(ctx context.Context, w http.ResponseWriter) {
	defer l.close()
	rc, interrupted := http.NewResponseController(w), make(chan struct{})
	stop := context.AfterFunc(l.server.ctx, func() {
		defer close(interrupted)
		_ = rc.SetWriteDeadline(time.Now()) // a stalled client must not delay the shutdown
	})
	if rc.Flush() == nil {
		stopCounting := l.server.opts.Source.Count(l.request)
		defer stopCounting()
		l.run(ctx.Done(), func(bufs *net.Buffers) (int64, error) {
			n, err := bufs.WriteTo(w)
			return n, errors.Join(err, rc.Flush())
		})
	}
	if !stop() {
		<-interrupted // w is invalid once the handler returns
	}
}

// maxAudioBitRate caps the estimate of a listener's bandwidth, in bit/s. The cap is needed because
// a stream's bit rate may include video.
const maxAudioBitRate = 320_000

// admit checks access and limits, and joins the stream's feed. A probe is the short test request of
// Apple's players. It does not count as a viewer and reserves no uplink bandwidth. The caller must
// close the listener.
func (s *Server) admit(ctx context.Context, request relay.Request, mp3Only, probe bool) (*listener, error) {
	// bitRate estimates the listener's bandwidth. It also sets track, which is used below.
	var track *media.Track
	bitRate := func(stream *live.Stream) (int64, error) {
		if track = stream.Info().Init.Track(media.Audio); track == nil {
			return 0, errNoAudio
		}
		return min(relay.BitRate(stream), maxAudioBitRate), nil
	}
	stream, err := s.opts.Source.Find(ctx, request)
	if err != nil {
		return nil, err
	}
	if probe {
		request.Transport = "" // a request without a transport is not counted as a viewer
		_, err = bitRate(stream)
	} else {
		_, err = s.opts.Source.Admit(ctx, request, bitRate)
	}
	if err != nil {
		return nil, err
	}
	release, ok := s.listeners.Take(net.TCPAddrFromAddrPort(netip.AddrPortFrom(request.From, 0)))
	if !ok {
		s.metrics.refused.Inc()
		return nil, errFull
	}
	f, err := s.join(request.Stream, listenerCodec(track.Codec, mp3Only))
	if err != nil {
		release()
		return nil, err
	}
	return &listener{server: s, feed: f, request: request, release: release, probe: probe}, nil
}

func (l *listener) close() {
	l.release()
	l.server.release(l.feed)
}

// responseHead returns the status line and header of an audio response. It uses HTTP/1.0, because
// many receivers do not understand chunked encoding.
func responseHead(h http.Header) []byte {
	head := bytes.NewBufferString("HTTP/1.0 200 OK\r\nConnection: close\r\n")
	_ = h.Write(head)
	return fmt.Append(head.Bytes(), "\r\n")
}

// unwrapConn returns the TCP connection under a plain HTTP server's wrappers. The wrappers would
// turn one vectored write into several.
func unwrapConn(conn net.Conn) net.Conn {
	for {
		wrapper, ok := conn.(netconn.Wrapper)
		if _, encrypted := conn.(*tls.Conn); !ok || encrypted {
			return conn
		}
		conn = wrapper.NetConn()
	}
}

// serveConn serves a hijacked HTTP/1 connection, starting with the response head.
func (l *listener) serveConn(conn net.Conn, head []byte) {
	defer l.close()
	defer conn.Close()
	defer context.AfterFunc(l.server.ctx, func() { _ = conn.Close() })()
	if tcp, ok := conn.(netconn.WriteBufferSetter); ok {
		_ = tcp.SetWriteBuffer(socketBufferSize)
	}
	var deadlineSetAt time.Time
	write := func(bufs *net.Buffers) (int64, error) {
		// A write may block for up to maxLag. Move the deadline only occasionally, because each move
		// costs a timer update.
		if now := time.Now(); now.Sub(deadlineSetAt) > maxLag/6 {
			deadlineSetAt = now
			_ = conn.SetWriteDeadline(now.Add(maxLag))
		}
		n, err := bufs.WriteTo(conn)
		l.server.opts.Source.Capacity.CountSentTo(l.request.From, int(n))
		return n, err
	}
	if _, err := write(&net.Buffers{head}); err != nil {
		return
	}
	stopCounting := l.server.opts.Source.Count(l.request)
	var reader sync.WaitGroup
	reader.Go(func() {
		if awaitHangUp(conn) {
			stopCounting()
		}
	})
	l.run(nil, write) // no cancel channel: a failed write ends the run
	stopCounting()
	_ = conn.Close()
	reader.Wait()
}

// awaitHangUp blocks until a client hangs up, which writes would reveal only a second or two later.
// It returns false if it cannot tell, because the client sends more data, or closes its half of the
// connection right after the request.
func awaitHangUp(conn net.Conn) bool {
	start := time.Now()
	_ = conn.SetReadDeadline(time.Time{})
	_, err := conn.Read(make([]byte, 1))
	return err != nil && time.Since(start) > time.Second
}

// run sends audio until the client disconnects, loses access or falls behind, or the feed ends.
func (l *listener) run(cancel <-chan struct{}, write func(*net.Buffers) (int64, error)) {
	s := l.server
	s.metrics.listeners.Inc()
	defer s.metrics.listeners.Dec()
	if err := l.copyBlocks(cancel, write); errors.Is(err, ErrSlow) || errors.Is(err, os.ErrDeadlineExceeded) {
		s.metrics.slowListeners.Inc()
	}
}

// copyBlocks writes the feed's blocks as they appear. It checks access before each write.
func (l *listener) copyBlocks(cancel <-chan struct{}, write func(*net.Buffers) (int64, error)) error {
	var scratch, bufs net.Buffers
	for {
		blocks, changed, endErr := l.feed.ring.read(l.position)
		switch err := l.server.opts.Source.Authorize(l.request); {
		case errors.Is(err, relay.ErrUnavailable): // try again with the next block
		case err != nil:
			return err
		case len(blocks) > 0:
			if l.probe {
				blocks, endErr = blocks[:1], io.EOF
			}
			l.position += uint64(len(blocks))
			scratch = l.appendBlocks(scratch[:0], blocks)
			bufs = scratch // write consumes its argument
			n, err := write(&bufs)
			l.server.metrics.sentBytes.Add(float64(n))
			if err != nil {
				return err
			}
		}
		if endErr != nil {
			return endErr
		}
		select {
		case <-changed:
		case <-cancel:
			return io.EOF
		}
	}
}

// appendBlocks appends the audio that the listener may receive. It skips blocks from an earlier
// broadcast, which may have had stricter privacy, and blocks from a withdrawn replay.
func (l *listener) appendBlocks(out net.Buffers, blocks []block) net.Buffers {
	// This is the last argument of AdmitEpoch. A feed is always checked as a running stream.
	const streamHasEnded = false
	firstAllowed, _ := relay.FirstSegment(l.server.opts.Source.Gate, l.request.Stream)
	for i := range blocks {
		b := &blocks[i]
		if b.segment < firstAllowed || !l.server.opts.Source.Gate.AdmitEpoch(l.request.Stream, b.epoch, streamHasEnded) {
			continue
		}
		if l.icy != nil {
			out = l.icy.append(out, b)
		} else {
			out = append(out, b.data)
		}
	}
	return out
}
