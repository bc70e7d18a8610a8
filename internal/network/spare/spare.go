// Package spare moves an appliance to Wi-Fi or a tethered phone while its wired line does not reach
// the cluster's public server, and back again.
//
// The kernel only notices a pulled cable. A router that has lost its own uplink keeps the default
// route, so each line is tested by contacting the server through it.
package spare

import (
	"cmp"
	"context"
	"log/slog"
	"slices"
	"sync"
	"time"

	"shoal/internal/sys/retry"
)

const (
	checkInterval = time.Second
	// returnAfter is how long a better line must work before it replaces one that works.
	returnAfter = 20 * time.Second
)

// Options configures Run.
type Options struct {
	// Servers returns the cluster addresses (host:port) of the public servers, and whether this
	// node is connected to one of them.
	Servers func() (addresses []string, connected bool)
	// Prefer makes an interface's default routes the preferred ones. An empty name undoes that.
	Prefer func(ctx context.Context, iface string) error
	// OnSpare reports whether a spare line is in use, whenever that changes.
	OnSpare func(bool)
	// OnMoved is called when another line is in use, so that connections have a wrong address.
	OnMoved func()
	Log     *slog.Logger
}

// monitor chooses the line, that is, the network interface whose default route is used. Lines are
// ranked by route metric, lowest first: a cable, Wi-Fi (wifiMetric), then a phone (phoneMetric).
// The kernel uses the best line, unless Options.Prefer has made another one "preferred". The line
// in use is the "active" one. A "spare" line is a fallback that may be metered.
type monitor struct {
	Options
	routes func() routes
	probe  func(ctx context.Context, iface string, addresses []string) bool

	active       string
	isSpare      bool
	sawWired     bool
	workingSince map[string]time.Time // by interface, for those that passed their last test
	failing      bool                 // the last call of Prefer failed
}

// Run chooses the line until ctx ends. While the best line is connected, it sends nothing.
func Run(ctx context.Context, o Options) {
	(&monitor{Options: o, routes: readRoutes, probe: probe}).run(ctx)
}

func (m *monitor) run(ctx context.Context) {
	for range retry.Poll(ctx, checkInterval) {
		addresses, connected := m.Servers()
		table := m.routes()
		wanted := m.lineToPrefer(ctx, table, addresses, connected)
		if wanted.route != table.preferred {
			m.prefer(ctx, wanted)
		}
	}
}

// lineToPrefer chooses the line to use. It returns the zero line if no line is to be preferred, so
// that the kernel uses the best one. It also passes the active line to report.
func (m *monitor) lineToPrefer(ctx context.Context, table routes, addresses []string, connected bool) line {
	if len(addresses) == 0 {
		m.report(line{}) // without a public server, no line counts as a spare
		return line{}
	}
	if len(table.lines) == 0 {
		return line{}
	}
	m.report(table.active())
	best := table.lines[0]
	if best.metric < wifiMetric {
		m.sawWired = true
	}
	chosen := m.choose(ctx, table, addresses, connected)
	// A spare line is marked as preferred even if it is the only one. Otherwise a cable would take
	// over as soon as it is plugged in, whether or not it works.
	if chosen != best || m.countsAsSpare(chosen) {
		return chosen
	}
	return line{}
}

// choose tests the lines that could replace the active one, and returns the line to use.
func (m *monitor) choose(ctx context.Context, table routes, addresses []string, connected bool) line {
	active, candidates := table.active(), table.lines
	// While the server is connected, or there is no alternative, test only the lines that are
	// better than the active one.
	if connected || len(candidates) == 1 {
		candidates = candidates[:slices.Index(candidates, active)]
	}
	works := make([]bool, len(candidates))
	var probes sync.WaitGroup
	for i, l := range candidates {
		probes.Go(func() { works[i] = m.probe(ctx, l.iface, addresses) })
	}
	probes.Wait()
	previous := m.workingSince
	m.workingSince = map[string]time.Time{}
	for i, l := range candidates {
		if works[i] {
			m.workingSince[l.iface] = cmp.Or(previous[l.iface], time.Now())
		}
	}
	_, activeWorks := m.workingSince[active.iface]
	// Take the best working line that is already active, or has worked for returnAfter. If the
	// server cannot be reached through the active line, take the best working line at once.
	for i, l := range candidates {
		isCutOff := !connected && !activeWorks
		isStable := time.Since(m.workingSince[l.iface]) >= returnAfter
		if works[i] && (l == active || isCutOff || isStable) {
			return l
		}
	}
	return active
}

// countsAsSpare reports whether a line may be metered. Wi-Fi is the main line of a board that has no
// cable.
func (m *monitor) countsAsSpare(l line) bool {
	return l.metric >= phoneMetric || l.metric >= wifiMetric && m.sawWired
}

func (m *monitor) prefer(ctx context.Context, l line) {
	attempt, cancel := context.WithTimeout(ctx, 10*time.Second)
	defer cancel()
	err := m.Prefer(attempt, l.iface)
	if err != nil && !m.failing && ctx.Err() == nil {
		m.Log.Warn("failed to change the Internet line; retrying", "interface", l.iface, "error", err)
	}
	m.failing = err != nil
	m.report(m.routes().active())
}

// report calls OnSpare and OnMoved if the active line has changed in a way that concerns them.
func (m *monitor) report(active line) {
	if isSpare := m.countsAsSpare(active); isSpare != m.isSpare {
		m.isSpare = isSpare
		m.OnSpare(isSpare)
	}
	if m.active != "" && active.iface != "" && active.iface != m.active {
		m.Log.Info("Internet line changed", "interface", active.iface, "spare", m.isSpare)
		m.OnMoved()
	}
	m.active = active.iface
}
