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

// goRTMP adapts yutopp/go-rtmp v0.0.7. It relies on the guard's filtering: the library sees only
// commands that it knows, at most maxStreams streams and no media.
type goRTMP struct {
	log logrus.FieldLogger
}

func newLibrary(log *slog.Logger) library { return newGoRTMP(log) }

func newGoRTMP(log *slog.Logger) goRTMP {
	l := logrus.New()
	l.Out = io.Discard
	l.Formatter = silence{}
	l.Level = logrus.PanicLevel
	if log.Enabled(context.Background(), slog.LevelDebug) {
		l.Level = logrus.ErrorLevel // more verbose levels log stream keys
		l.AddHook(hook{log})
	}
	return goRTMP{l}
}

func (g goRTMP) start(rw io.ReadWriteCloser, h handler) {
	c := &conversation{h: h}
	cfg := &gortmp.ConnConfig{
		Handler:                                 c,
		SkipHandshakeVerification:               true, // the echo proves nothing over TCP, and not all encoders send it
		IgnoreMessagesOnNotExistStream:          true,
		IgnoreMessagesOnNotExistStreamThreshold: 100,
		ReaderBufferSize:                        1 << 10, // commands are a few hundred bytes
		WriterBufferSize:                        1 << 10, // more than a chunk, so that each is one Write (see guard)
		ControlState:                            gortmp.StreamControlStateConfig{MaxMessageStreams: maxStreams},
		Logger:                                  g.log,
	}
	server := gortmp.NewServer(&gortmp.ServerConfig{
		OnConnect: func(net.Conn) (io.ReadWriteCloser, *gortmp.ConnConfig) { return waiting{rw, c}, cfg },
	})
	// Serve is the library's only server entry point. It starts the connection's goroutine and
	// calls Accept again, which closes the server so that Serve returns.
	_ = server.Serve(&single{server: server})
}

// single is a listener that yields one connection. It is nil, because OnConnect replaces it.
type single struct {
	server *gortmp.Server
	given  bool
}

func (s *single) Accept() (net.Conn, error) {
	if !s.given {
		s.given = true
		return nil, nil
	}
	_ = s.server.Close()
	return nil, net.ErrClosed
}

func (s *single) Close() error   { return nil }
func (s *single) Addr() net.Addr { return &net.TCPAddr{} }

// waiting is a connection whose Close also waits for the library's writer goroutine.
type waiting struct {
	io.ReadWriteCloser
	c *conversation
}

// Write replaces the library's reply to connect, which has no room for Enhanced RTMP properties.
// The library writes one chunk per call.
func (w waiting) Write(p []byte) (int, error) {
	const first, continued = commandChunks, 3<<6 | commandChunks
	switch {
	case len(p) > 0 && p[0] == first && w.c.connecting.CompareAndSwap(true, false):
		w.c.replaced = true
		_, err := w.ReadWriteCloser.Write(guard.Chunked(commandChunks, typeCommand, 0, amf0.Append(nil, connectResult()...)))
		return len(p), err
	case len(p) > 0 && p[0] == continued && w.c.replaced:
		return len(p), nil
	case len(p) > 0 && p[0]&63 == commandChunks:
		w.c.replaced = false
	}
	return w.ReadWriteCloser.Write(p)
}

func (w waiting) Close() error {
	w.c.stopped()
	return w.ReadWriteCloser.Close()
}

// conversation adapts a handler to the library.
type conversation struct {
	gortmp.DefaultHandler
	h    handler
	conn *gortmp.Conn

	connecting atomic.Bool // connect was accepted, and its reply is next
	replaced   bool        // the writer is within that reply
}

// stopped waits for the library's writer goroutine. It cannot block for long: the library has just
// stopped the writer, and the socket is closed or discards writes. Before the handshake the writer
// is idle and cannot be waited for.
func (c *conversation) stopped() {
	if c.conn != nil {
		<-c.conn.GetChunkStreamer().Done()
	}
}

// OnServe is called after the handshake.
func (c *conversation) OnServe(conn *gortmp.Conn) { c.conn = conn }

// OnConnect is called for connect.
func (c *conversation) OnConnect(_ uint32, cmd *message.NetConnectionConnect) error {
	err := c.h.connect(cmd.Command.App, cmd.Command.FlashVer)
	c.connecting.Store(err == nil)
	return err
}

// OnPublish is called for publish.
func (c *conversation) OnPublish(_ *gortmp.StreamContext, _ uint32, cmd *message.NetStreamPublish) error {
	return c.h.publish(cmd.PublishingName)
}

// OnFCUnpublish is called for FCUnpublish.
func (c *conversation) OnFCUnpublish(uint32, *message.NetStreamFCUnpublish) error {
	c.h.goodbye()
	return nil
}

// OnDeleteStream is called for deleteStream.
func (c *conversation) OnDeleteStream(uint32, *message.NetStreamDeleteStream) error {
	c.h.goodbye()
	return nil
}

// OnUnknownCommandMessage is called for closeStream, which the library decodes but does not handle.
func (c *conversation) OnUnknownCommandMessage(_ uint32, cmd *message.CommandMessage) error {
	if cmd.CommandName == "closeStream" {
		c.h.goodbye()
	}
	return nil
}

// OnClose is called once, before the connection is closed.
func (c *conversation) OnClose() { c.h.closing() }

// hook passes the library's errors to slog.
type hook struct{ log *slog.Logger }

// Levels implements logrus.Hook.
func (hook) Levels() []logrus.Level { return logrus.AllLevels }

// Fire implements logrus.Hook.
func (h hook) Fire(e *logrus.Entry) error {
	h.log.Debug("RTMP library message", "message", e.Message)
	return nil
}

// silence is a logrus formatter that produces no output.
type silence struct{}

// Format implements logrus.Formatter.
func (silence) Format(*logrus.Entry) ([]byte, error) { return nil, nil }
