package capacity

import (
	"runtime"
	"runtime/metrics"
	"time"
)

// recheckInterval is the minimum time between forced garbage collections while the node is full.
const recheckInterval = 5 * time.Second

// processMemory measures what the garbage collector cannot free. The resident size would include
// garbage, which says nothing about whether there is room.
type processMemory struct {
	threshold int64
	lastGC    time.Time
}

func (p *processMemory) inUse() int64 {
	used := liveBytes()
	// The value was measured at the last garbage collection, and a node that refuses all new
	// viewers rarely collects. Force a collection, so that the node notices when it has room again.
	if used >= p.threshold && time.Since(p.lastGC) >= recheckInterval {
		runtime.GC()
		p.lastGC, used = time.Now(), liveBytes()
	}
	return used
}

func liveBytes() int64 {
	samples := []metrics.Sample{{Name: "/gc/heap/live:bytes"}, {Name: "/memory/classes/heap/stacks:bytes"}}
	metrics.Read(samples)
	return int64(samples[0].Value.Uint64() + samples[1].Value.Uint64())
}
