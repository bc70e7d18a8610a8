package app

import (
	"context"
	"errors"
	"io"
	"maps"
	"net/http"
	"os"
	"slices"
	"time"

	"shoal/federation/rest"
	"shoal/federation/rest/shape"
	"shoal/firmware/board"
	"shoal/firmware/helper"
	"shoal/internal/api/schema"
	"shoal/internal/network/forward"
	"shoal/internal/network/httpd"
)

// reportTimeout is how long the node waits for the helper before it reads the sensors itself.
const reportTimeout = 10 * time.Second

// machine implements rest.Board and, on an appliance, rest.BoardControl.
type machine struct {
	helper     *helper.Client // nil unless this is an appliance
	streams    func() int
	onClockSet func()
}

// configureBoardAPI sets the options of the board endpoints.
func (n *Node) configureBoardAPI(o *rest.Options) {
	m := machine{n.helper, n.runningStreams, n.dates.ClockSet}
	o.Board = m
	if n.helper != nil {
		o.BoardControl = m
	}
}

// mountBoardAPI forwards a board request to the cluster member that its "node" parameter names. That
// member authenticates the request.
func (n *Node) mountBoardAPI(api http.Handler) {
	forward := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		node := r.URL.Query().Get("node")
		if node == "" || node == n.agent.ID() || n.proxy == nil || forward.IsForwarded(r) || !n.agent.Knows(r.Context(), node) {
			api.ServeHTTP(w, r)
			return
		}
		if r.TLS != nil { // setting the clock can renew the session cookies, which must stay Secure
			r = r.Clone(r.Context())
			r.Header.Set("X-Forwarded-Proto", "https")
		}
		if err := n.proxy.Pass(w, r, node); err != nil {
			w.Header().Set("Retry-After", "5")
			httpd.WriteError(w, &httpd.Error{Status: http.StatusServiceUnavailable, Message: "The node is unreachable.", Cause: err})
		}
	})
	n.mux.Handle(rest.BoardPath, forward)
	n.mux.Handle(rest.BoardPath+"/", forward)
}

// Status prefers the helper's report, which also shows whether the helper responds.
func (m machine) Status(ctx context.Context) shape.Board {
	var r board.Report
	var helperError string
	if m.helper != nil {
		ctx, cancel := context.WithTimeout(ctx, reportTimeout)
		defer cancel()
		if err := m.helper.Call(ctx, board.CallReport, nil, &r); err != nil {
			helperError = err.Error()
		}
	}
	if m.helper == nil || helperError != "" {
		r = board.Machine{Root: os.DirFS("/"), Synchronized: board.ClockSynchronized}.Report()
	}
	disks := []shape.BoardDisk{}
	for _, name := range slices.Sorted(maps.Keys(r.WrittenBytes)) {
		disks = append(disks, shape.BoardDisk{Name: name, Written: r.WrittenBytes[name]})
	}
	return shape.Board{
		HelperError: helperError, Model: r.Model, System: r.System, Image: r.Image, Kernel: r.Kernel,
		Uptime: int64(r.Uptime / time.Second), Temperature: r.Celsius, Undervoltage: r.Undervoltage, Throttled: r.Throttled,
		Disks: disks, Time: time.Now().UTC(), Synchronized: r.Synchronized, Streams: m.streams(),
	}
}

func (m machine) Reboot(ctx context.Context) error {
	return m.helper.Call(ctx, board.CallReboot, nil, nil)
}

func (m machine) Shutdown(ctx context.Context) error {
	return m.helper.Call(ctx, board.CallShutdown, nil, nil)
}

func (m machine) Logs(ctx context.Context) ([]byte, error) {
	logs, err := m.helper.Stream(ctx, board.CallLogs, nil)
	if err != nil {
		return nil, err
	}
	defer logs.Close()
	return io.ReadAll(io.LimitReader(logs, board.MaxLogBytes))
}

func (m machine) SetClock(ctx context.Context, t time.Time) error {
	err := m.helper.Call(ctx, board.CallSetClock, t.UnixMilli(), nil)
	if err == nil {
		m.onClockSet()
	}
	if e, ok := errors.AsType[*helper.Error](err); ok {
		switch e.Code {
		case helper.CodeInvalid:
			return schema.FieldErrors{{Field: "unixMilli", Text: e.Message}}
		case board.CodeSynchronized:
			return rest.ErrClockSynchronized
		}
	}
	return err
}
