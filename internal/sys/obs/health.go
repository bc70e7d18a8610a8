package obs

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"net"
	"net/http"
	"slices"
	"sync"
)

// Check returns nil if a component is healthy, or an error that is safe to show. It runs for every
// probe, so it must not block or do I/O.
type Check func(context.Context) error

// Health holds the liveness and readiness checks. It is safe for concurrent use.
type Health struct {
	mu    sync.Mutex
	alive map[string]Check // guarded by mu
	ready map[string]Check // guarded by mu
}

// NewHealth returns a Health without checks, which is alive and ready.
func NewHealth() *Health {
	return &Health{alive: map[string]Check{}, ready: map[string]Check{}}
}

// Alive adds a liveness check, whose failure means that the process must be restarted. It replaces
// any check with the same name.
func (h *Health) Alive(name string, check Check) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.alive[name] = check
}

// Ready adds a check that must pass before the node receives encoders and viewers. It replaces any
// check with the same name.
func (h *Health) Ready(name string, check Check) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.ready[name] = check
}

// Report is the response to a probe.
type Report struct {
	OK         bool                 `json:"ok"`
	Components map[string]Component `json:"components"`
}

// Component is the result of one check.
type Component struct {
	OK     bool   `json:"ok"`
	Reason string `json:"reason,omitempty"` // set if the check failed
}

// HandleAlive serves GET /healthz: 200 if all liveness checks pass, and 503 otherwise.
func (h *Health) HandleAlive(w http.ResponseWriter, r *http.Request) { h.respond(w, r, h.alive) }

// HandleReady serves GET /readyz: 200 if all readiness checks pass, and 503 otherwise.
func (h *Health) HandleReady(w http.ResponseWriter, r *http.Request) { h.respond(w, r, h.ready) }

func (h *Health) respond(w http.ResponseWriter, r *http.Request, registered map[string]Check) {
	h.mu.Lock()
	checks := maps.Clone(registered)
	h.mu.Unlock()

	report := Report{OK: true, Components: make(map[string]Component, len(checks))}
	for name, check := range checks {
		c := Component{OK: true}
		if err := check(r.Context()); err != nil {
			c = Component{Reason: err.Error()}
			report.OK = false
		}
		report.Components[name] = c
	}

	w.Header().Set("Content-Type", "application/json")
	w.Header().Set("Cache-Control", "no-store")
	if !report.OK {
		w.WriteHeader(http.StatusServiceUnavailable)
	}
	// A write fails only if the client is gone.
	_ = json.NewEncoder(w).Encode(report)
}

// ProbeReady requests /readyz from a local listener, and returns an error for the first failed
// check. Checks that are named in ignore are skipped.
func ProbeReady(ctx context.Context, addr net.TCPAddr, ignore ...string) error {
	if addr.IP.IsUnspecified() {
		addr.IP = net.IPv4(127, 0, 0, 1)
	}
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://localhost/readyz", nil)
	if err != nil {
		return err
	}
	req.URL.Host = addr.String()
	res, err := (&http.Transport{DisableKeepAlives: true}).RoundTrip(req)
	if err != nil {
		return fmt.Errorf("request /readyz: %w", err)
	}
	defer res.Body.Close()
	if res.StatusCode == http.StatusOK {
		return nil
	}
	var report Report
	// If the body is invalid, the status code is reported instead.
	_ = json.NewDecoder(res.Body).Decode(&report)
	for _, name := range slices.Sorted(maps.Keys(report.Components)) {
		if c := report.Components[name]; !c.OK && !slices.Contains(ignore, name) {
			return fmt.Errorf("%s: %s", name, c.Reason)
		}
	}
	if len(report.Components) > 0 { // every check that failed is one to ignore
		return nil
	}
	return fmt.Errorf("/readyz returned status %d", res.StatusCode)
}
