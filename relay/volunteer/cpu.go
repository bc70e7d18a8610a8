package volunteer

import (
	"context"
	"runtime"
	"time"

	"shoal/internal/live/capacity"
	"shoal/internal/sys/retry"
	"shoal/relay/mesh/wire"
	"shoal/relay/volunteer/link"
)

// Loads are the process's CPU use, in percent of all cores.
const (
	fullLoad = 60 // the relay takes no more viewers
	overload = 80 // the relay gives up a tenth of its viewers with each report
	// rampViewers is how many viewers per core an idle relay adds to a swarm between two reports. A
	// crowd would otherwise be admitted before the load reflected it.
	rampViewers = 8
)

// measureLoad updates r.load until ctx ends.
func (r *Relay) measureLoad(ctx context.Context) {
	lastCPU, lastAt := capacity.ProcessCPU(), time.Now()
	for range retry.Every(ctx, link.ReportInterval) {
		cpu, now := capacity.ProcessCPU(), time.Now()
		availableCPU := max(now.Sub(lastAt)*time.Duration(runtime.GOMAXPROCS(0)), 1) // never divide by 0
		r.load.Store(int32(100 * (cpu - lastCPU) / availableCPU))
		lastCPU, lastAt = cpu, now
	}
}

// cpuSlots returns how many slots the CPU allows in a swarm (the viewers who share a rendition),
// given the number in use. The stream is split among wire.Trees distribution trees, and a slot
// feeds one viewer in one tree. load is in percent of all cores.
func cpuSlots(used, load, cores int) int {
	switch {
	case load >= overload:
		return used * 9 / 10
	case load >= fullLoad:
		return used
	}
	// Add fewer viewers as the load nears fullLoad, but at least one.
	viewers := max(rampViewers*cores*(fullLoad-load)/fullLoad, 1)
	return used + min(viewers*wire.Trees, wire.MaxRelaySlots)
}
