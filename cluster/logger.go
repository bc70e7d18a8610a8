package cluster

import (
	"context"
	"fmt"
	"io"
	"log/slog"
	"sync"
	"time"

	"github.com/hashicorp/go-hclog"
	"golang.org/x/time/rate"
)

// raftLogger adapts a slog.Logger for Raft, and lowers the level of each message. Raft's warnings,
// such as a missed heartbeat or a skipped entry, are of no use to an operator. Its errors either
// resolve themselves or are reported by Node.Err.
func raftLogger(log *slog.Logger) hclog.Logger {
	l := hclog.NewInterceptLogger(&hclog.LoggerOptions{Output: io.Discard, Level: hclog.Off})
	l.RegisterSink(&raftSink{log: log.With("by", "raft")})
	return l
}

// raftSink is an hclog.SinkAdapter.
type raftSink struct {
	log      *slog.Logger
	warnings sync.Map // *rate.Sometimes by message
}

// Accept logs Raft's errors as warnings and everything else at debug level. It repeats a warning
// only every ten minutes, because Raft reports every failed heartbeat, and a node at an event venue
// may be switched off most of the time.
func (s *raftSink) Accept(_ string, level hclog.Level, message string, args ...any) {
	slogLevel := slog.LevelDebug
	if level >= hclog.Error {
		limit, _ := s.warnings.LoadOrStore(message, &rate.Sometimes{Interval: 10 * time.Minute})
		limit.(*rate.Sometimes).Do(func() { slogLevel = slog.LevelWarn })
	}
	if !s.log.Enabled(context.Background(), slogLevel) {
		return
	}
	for i, a := range args {
		// An hclog.Format is a format string followed by its arguments, which slog would not expand.
		if f, ok := a.(hclog.Format); ok && len(f) > 0 {
			args[i] = fmt.Sprintf(fmt.Sprint(f[0]), f[1:]...)
		}
	}
	s.log.Log(context.Background(), slogLevel, message, args...)
}
