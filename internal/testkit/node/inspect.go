package node

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net/http"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/prometheus/common/expfmt"
	"github.com/prometheus/common/model"

	"shoal/federation/rest/shape"
	"shoal/internal/sys/proc"
	"shoal/internal/sys/retry"
)

// Live is a stream or replay as /api/v1/shoal/lives returns it.
type Live = shape.Live

// State is the value of Live.State.
type State = string

// Stream states.
const (
	Waiting     State = "waiting"
	OnAir       State = "live"
	Interrupted State = "interrupted"
	Ended       State = "ended"
	Replayed    State = "replay"
)

// Get fetches a URL.
func (n *Node) Get(ctx context.Context, url string) (status int, body []byte, err error) {
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
	if err != nil {
		return 0, nil, err
	}
	res, err := n.http.Do(req)
	if err != nil {
		return 0, nil, err
	}
	defer func() { _ = res.Body.Close() }()
	body, err = io.ReadAll(res.Body)
	if err != nil {
		return res.StatusCode, nil, fmt.Errorf("read %s: %w", url, err)
	}
	return res.StatusCode, body, nil
}

// Live fetches a stream's status from the web UI's API.
func (n *Node) Live(ctx context.Context, name string) (Live, error) {
	var l Live
	status, body, err := n.Get(ctx, n.URL("/api/v1/shoal/lives/"+name))
	switch {
	case err != nil:
		return l, err
	case status != http.StatusOK:
		return l, fmt.Errorf("live %s: status %d: %s", name, status, body)
	}
	if err := json.Unmarshal(body, &l); err != nil {
		return l, fmt.Errorf("live %s: %w", name, err)
	}
	return l, nil
}

// AwaitState waits until a stream is in the given state.
func (n *Node) AwaitState(ctx context.Context, name string, want State) error {
	var seen State
	for range retry.Poll(ctx, 20*time.Millisecond) {
		l, err := n.Live(ctx, name)
		if err == nil {
			seen = l.State
		}
		if seen == want {
			return nil
		}
	}
	return fmt.Errorf("stream %s is %q, want %q: %w", name, seen, want, ctx.Err())
}

// Metric returns the sum of a metric's samples, or 0 if there are none. The labels are pairs of a
// name and a value, and only samples that match all pairs are counted.
func (n *Node) Metric(ctx context.Context, name string, labels ...string) (float64, error) {
	status, body, err := n.Get(ctx, n.URL("/metrics"))
	if err != nil {
		return 0, err
	}
	if status != http.StatusOK {
		return 0, fmt.Errorf("/metrics returned status %d: %s", status, body)
	}
	parser := expfmt.NewTextParser(model.UTF8Validation)
	families, err := parser.TextToMetricFamilies(strings.NewReader(string(body)))
	if err != nil {
		return 0, fmt.Errorf("read /metrics: %w", err)
	}
	var sum float64
	for _, m := range families[name].GetMetric() {
		values := map[string]string{}
		for _, l := range m.GetLabel() {
			values[l.GetName()] = l.GetValue()
		}
		matches := true
		for i := 0; i < len(labels); i += 2 {
			matches = matches && values[labels[i]] == labels[i+1]
		}
		if matches {
			// A sample has only one of these types, and the others count as 0.
			sum += m.GetCounter().GetValue() + m.GetGauge().GetValue() + m.GetUntyped().GetValue()
		}
	}
	return sum, nil
}

// Memory returns the node's anonymous memory (RssAnon) in bytes.
func (n *Node) Memory() (int64, error) {
	m, err := proc.ReadMemory(n.PID())
	if err == nil && m.RSS == 0 {
		err = errors.New("the node has exited")
	}
	return m.Anon, err
}

// Goroutines returns the node's goroutine count.
func (n *Node) Goroutines(ctx context.Context) (int, error) {
	v, err := n.Metric(ctx, "go_goroutines")
	return int(v), err
}

// CPU returns the CPU time that the node has used so far.
func (n *Node) CPU() (time.Duration, error) { return proc.ReadCPU(n.PID()) }

// Written returns how many bytes the node has written to storage.
func (n *Node) Written() (int64, error) { return proc.ReadBytesWritten(n.PID()) }

// SuspendChildren suspends the node's child processes.
func (n *Node) SuspendChildren() error {
	lists, err := filepath.Glob(fmt.Sprintf("/proc/%d/task/*/children", n.cmd.Process.Pid))
	for _, path := range lists {
		text, readErr := os.ReadFile(path)
		if errors.Is(readErr, fs.ErrNotExist) {
			continue // the thread has ended
		}
		err = errors.Join(err, readErr)
		for s := range strings.FieldsSeq(string(text)) {
			pid, atoiErr := strconv.Atoi(s)
			err = errors.Join(err, atoiErr)
			if atoiErr == nil {
				err = errors.Join(err, syscall.Kill(pid, syscall.SIGSTOP))
			}
		}
	}
	return err
}

// PID returns the ID of the node's process.
func (n *Node) PID() int { return n.cmd.Process.Pid }
