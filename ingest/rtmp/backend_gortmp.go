//go:build !(386 || arm || mips || mipsle)

package rtmp

import (
	"context"
	"io"
	"log/slog"
	"net"
	"sync/atomic"

	"github.com/sirupsen/logrus"
	gortmp "github.com/yutopp/go-rtmp"
	"github.com/yutopp/go-rtmp/message"

	"shoal/ingest/guard"
	"shoal/internal/media/amf0"
)

// goRTMP adapts yutopp/go-rtmp v0.0.7. Package guard filters the client's data first, so the
// library sees only commands that it knows, at most maxStreams streams and no media.
type goRTMP struct {
	log logrus.FieldLogger
}

func newBackend(log *slog.Logger) rtmpBackend { return newGoRTMP(log) }

func newGoRTMP(log *slog.Logger) goRTMP {
	l := logrus.New()
	l.Out = io.Discard
	l.Formatter = nullFormatter{}
	l.Level = logrus.PanicLevel
	if log.Enabled(context.Background(), slog.LevelDebug) {
		l.Level = logrus.ErrorLevel // more verbose levels log stream keys
		l.AddHook(logHook{log})
	}
	return goRTMP{l}
}

func (g goRTMP) start(rw io.ReadWriteCloser, h handler) {
	c := &handlerAdapter{handler: h}
	cfg := &gortmp.ConnConfig{
		Handler: c,
		// The echo proves nothing over TCP, and not all encoders send it.
		SkipHandshakeVerification:               true,
		IgnoreMessagesOnNotExistStream:          true,
		IgnoreMessagesOnNotExistStreamThreshold: 100,
		ReaderBufferSize:                        1 << 10, // commands are a few hundred bytes
		// The buffer is larger than a chunk, so that each chunk is one Write (see guard).
		WriterBufferSize: 1 << 10,
		ControlState:     gortmp.StreamControlStateConfig{MaxMessageStreams: maxStreams},
		Logger:           g.log,
	}
	server := gortmp.NewServer(&gortmp.ServerConfig{
		OnConnect: func(net.Conn) (io.ReadWriteCloser, *gortmp.ConnConfig) { return libraryConn{rw, c}, cfg },
	})
	// Serve is the library's only server entry point. It starts the connection's goroutine and
	// calls Accept again, which closes the server so that Serve returns.
	_ = server.Serve(&singleListener{server: server})
}

// singleListener is a listener that yields one connection. That connection is nil, because
// OnConnect replaces it.
type singleListener struct {
	server   *gortmp.Server
	accepted bool
}

func (s *singleListener) Accept() (net.Conn, error) {
	if !s.accepted {
		s.accepted = true
		return nil, nil
	}
	_ = s.server.Close()
	return nil, net.ErrClosed
}

func (s *singleListener) Close() error   { return nil }
func (s *singleListener) Addr() net.Addr { return &net.TCPAddr{} }

// libraryConn is the connection that the library gets. Its Write replaces the library's reply to
// connect, and its Close waits for the library's writer goroutine.
type libraryConn struct {
	io.ReadWriteCloser
	adapter *handlerAdapter
}

// Write replaces the library's reply to connect, which has no room for Enhanced RTMP properties.
// The library writes one chunk per call.
func (w libraryConn) Write(p []byte) (int, error) {
	// A chunk's first byte holds its header format in the top two bits, and its chunk stream below.
	const firstChunk, continuationChunk = commandChunkStream, 3<<6 | commandChunkStream
	switch {
	// The library starts its reply to connect. Send Shoal's reply instead.
	case len(p) > 0 && p[0] == firstChunk && w.adapter.connectReplyDue.CompareAndSwap(true, false):
		w.adapter.discardingReply = true
		_, err := w.ReadWriteCloser.Write(guard.Chunked(commandChunkStream, typeCommand, 0, amf0.Append(nil, connectResult()...)))
		return len(p), err
	// Discard the remaining chunks of the library's own reply.
	case len(p) > 0 && p[0] == continuationChunk && w.adapter.discardingReply:
		return len(p), nil
	// Any other chunk on the command chunk stream starts a new message, so that reply is over.
	case len(p) > 0 && p[0]&63 == commandChunkStream:
		w.adapter.discardingReply = false
	}
	return w.ReadWriteCloser.Write(p)
}

func (w libraryConn) Close() error {
	w.adapter.awaitStop()
	return w.ReadWriteCloser.Close()
}

// handlerAdapter adapts a handler to the library.
type handlerAdapter struct {
	gortmp.DefaultHandler
	handler handler
	conn    *gortmp.Conn

	connectReplyDue atomic.Bool // connect was accepted, and its reply is next
	discardingReply bool        // the library is still writing chunks of that reply
}

// awaitStop waits for the library's writer goroutine. It cannot block for long: the library has
// just stopped the writer, and the socket is closed or discards writes. Before the handshake the
// writer is idle, and the library offers no way to wait for it.
func (h *handlerAdapter) awaitStop() {
	if h.conn != nil {
		<-h.conn.GetChunkStreamer().Done()
	}
}

// OnServe is called after the handshake.
func (h *handlerAdapter) OnServe(conn *gortmp.Conn) { h.conn = conn }

// OnConnect is called for connect.
func (h *handlerAdapter) OnConnect(_ uint32, cmd *message.NetConnectionConnect) error {
	err := h.handler.connect(cmd.Command.App, cmd.Command.FlashVer)
	h.connectReplyDue.Store(err == nil)
	return err
}

// OnPublish is called for publish.
func (h *handlerAdapter) OnPublish(_ *gortmp.StreamContext, _ uint32, cmd *message.NetStreamPublish) error {
	return h.handler.publish(cmd.PublishingName)
}

// OnFCUnpublish is called for FCUnpublish.
func (h *handlerAdapter) OnFCUnpublish(uint32, *message.NetStreamFCUnpublish) error {
	h.handler.onUnpublish()
	return nil
}

// OnDeleteStream is called for deleteStream.
func (h *handlerAdapter) OnDeleteStream(uint32, *message.NetStreamDeleteStream) error {
	h.handler.onUnpublish()
	return nil
}

// OnUnknownCommandMessage is called for closeStream, which the library decodes but does not handle.
func (h *handlerAdapter) OnUnknownCommandMessage(_ uint32, cmd *message.CommandMessage) error {
	if cmd.CommandName == "closeStream" {
		h.handler.onUnpublish()
	}
	return nil
}

// OnClose is called once, before the connection is closed.
func (h *handlerAdapter) OnClose() { h.handler.onClose() }

// logHook passes the library's errors to slog.
type logHook struct{ log *slog.Logger }

// Levels implements logrus.Hook.
func (logHook) Levels() []logrus.Level { return logrus.AllLevels }

// Fire implements logrus.Hook.
func (h logHook) Fire(e *logrus.Entry) error {
	h.log.Debug("RTMP library message", "message", e.Message)
	return nil
}

// nullFormatter is a logrus formatter that produces no output.
type nullFormatter struct{}

// Format implements logrus.Formatter.
func (nullFormatter) Format(*logrus.Entry) ([]byte, error) { return nil, nil }
