package cluster

import (
	"context"
	"fmt"
	"io"
	"log/slog"

	"github.com/hashicorp/go-hclog"
)

// raftLogger adapts a slog.Logger for Raft, and lowers the level of each message. Raft's warnings,
// such as a missed heartbeat or a skipped entry, are of no use to an operator. Its errors either
// resolve themselves or are reported by Node.Err.
func raftLogger(log *slog.Logger) hclog.Logger {
	l := hclog.NewInterceptLogger(&hclog.LoggerOptions{Output: io.Discard, Level: hclog.Off})
	l.RegisterSink(raftSink{log.With("by", "raft")})
	return l
}

// raftSink is an hclog.SinkAdapter.
type raftSink struct{ log *slog.Logger }

// Accept logs Raft's errors as warnings and everything else at debug level.
func (s raftSink) Accept(_ string, level hclog.Level, message string, args ...any) {
	slogLevel := slog.LevelDebug
	if level >= hclog.Error {
		slogLevel = slog.LevelWarn
	}
	if !s.log.Enabled(context.Background(), slogLevel) {
		return
	}
	for i, a := range args {
		if f, ok := a.(hclog.Format); ok && len(f) > 0 {
			args[i] = fmt.Sprintf(fmt.Sprint(f[0]), f[1:]...)
		}
	}
	s.log.Log(context.Background(), slogLevel, message, args...)
}
