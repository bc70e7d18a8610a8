// Package machine implements the admin operations on the appliance's hardware and system, such as
// status, reboot, clock and network settings. Package internal/api/appliance defines their routes.
// Most operations call shoal-helper, the appliance's root process.
package machine

import (
	"context"
	"errors"
	"io"
	"maps"
	"net/http"
	"os"
	"slices"
	"time"

	"shoal/firmware/board"
	"shoal/firmware/helper"
	"shoal/internal/api/appliance"
	"shoal/internal/api/schema"
	"shoal/internal/network/forward"
	"shoal/internal/network/httpd"
)

// reportTimeout is how long the node waits for the helper before it reads the sensors itself.
const reportTimeout = 10 * time.Second

// Machine implements appliance.BoardReporter and, if it has a Helper, appliance.BoardControl.
type Machine struct {
	Helper     *helper.Client // nil unless this is an appliance
	Streams    func() int     // counts the streams that the node ingests or relays
	OnClockSet func()         // called after SetClock has succeeded
}

// Forward returns a handler that routes a board request by its "node" parameter. If the parameter
// names another cluster member, the request is proxied to that member, which authenticates it. All
// other requests go to the local handler. The proxy is nil on a standalone node.
func Forward(local http.Handler, proxy *forward.Proxy, self string, isMember func(context.Context, string) bool) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		node := r.URL.Query().Get("node")
		// A request that another node has already forwarded is served here, so that it cannot loop.
		if node == "" || node == self || proxy == nil || forward.IsForwarded(r) || !isMember(r.Context(), node) {
			local.ServeHTTP(w, r)
			return
		}
		if r.TLS != nil { // setting the clock can renew the session cookies, which must stay Secure
			r = r.Clone(r.Context())
			r.Header.Set("X-Forwarded-Proto", "https")
		}
		if err := proxy.Pass(w, r, node); err != nil {
			w.Header().Set("Retry-After", "5")
			httpd.WriteError(w, &httpd.Error{Status: http.StatusServiceUnavailable, Message: "The node is unreachable.", Cause: err})
		}
	})
}

// Status returns the board's sensors and versions. It asks the helper first, which also shows
// whether the helper responds. Without a reply, it reads the sensors directly.
func (m Machine) Status(ctx context.Context) appliance.Board {
	var report board.Report
	var helperError string
	if m.Helper != nil {
		ctx, cancel := context.WithTimeout(ctx, reportTimeout)
		defer cancel()
		if err := m.Helper.Call(ctx, board.CallReport, nil, &report); err != nil {
			helperError = err.Error()
		}
	}
	if m.Helper == nil || helperError != "" {
		report = board.Machine{Root: os.DirFS("/"), Synchronized: board.ClockSynchronized}.Report()
	}
	disks := []appliance.BoardDisk{}
	for _, name := range slices.Sorted(maps.Keys(report.WrittenBytes)) {
		disks = append(disks, appliance.BoardDisk{Name: name, Written: report.WrittenBytes[name]})
	}
	return appliance.Board{
		HelperError:  helperError,
		Model:        report.Model,
		System:       report.System,
		Image:        report.Image,
		Kernel:       report.Kernel,
		Uptime:       int64(report.Uptime / time.Second),
		Temperature:  report.Celsius,
		Undervoltage: report.Undervoltage,
		Throttled:    report.Throttled,
		Disks:        disks,
		Time:         time.Now().UTC(),
		Synchronized: report.Synchronized,
		Streams:      m.Streams(),
	}
}

// Reboot restarts the board.
func (m Machine) Reboot(ctx context.Context) error {
	return m.Helper.Call(ctx, board.CallReboot, nil, nil)
}

// Shutdown powers the board off.
func (m Machine) Shutdown(ctx context.Context) error {
	return m.Helper.Call(ctx, board.CallShutdown, nil, nil)
}

// Logs returns the end of the system log.
func (m Machine) Logs(ctx context.Context) ([]byte, error) {
	logs, err := m.Helper.Stream(ctx, board.CallLogs, nil)
	if err != nil {
		return nil, err
	}
	defer logs.Close()
	return io.ReadAll(io.LimitReader(logs, board.MaxLogBytes))
}

// SetClock sets the system clock.
func (m Machine) SetClock(ctx context.Context, t time.Time) error {
	err := m.Helper.Call(ctx, board.CallSetClock, t.UnixMilli(), nil)
	if err == nil {
		m.OnClockSet()
	}
	if e, ok := errors.AsType[*helper.Error](err); ok {
		switch e.Code {
		case helper.CodeInvalid:
			return schema.FieldErrors{{Field: "unixMilli", Text: e.Message}}
		case board.CodeSynchronized:
			return appliance.ErrClockSynchronized
		}
	}
	return err
}
