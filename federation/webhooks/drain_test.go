package webhooks

import (
	"context"
	"errors"
	"log/slog"
	"strings"
	"testing"

	"shoal/cluster/state"
)

type failingReader struct{ state.Reader }

func (failingReader) Read(context.Context, func(state.Querier) error) error {
	return errors.New("disk I/O error")
}

func TestDrainLogsFailedRead(t *testing.T) {
	var log strings.Builder
	leader := new(leadership)
	leader.Store(true)
	s := &Sender{Store: &Store{reader: failingReader{}}, Cluster: leader, Log: slog.New(slog.NewTextHandler(&log, nil))}
	s.drain(t.Context(), "pager")
	s.drain(t.Context(), "pager")
	if n := strings.Count(log.String(), "disk I/O error"); n != 1 {
		t.Errorf("the failure was logged %d times, want once: %s", n, &log)
	}
}
