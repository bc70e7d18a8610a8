package capacity

import "shoal/internal/sys/obs"

func (l *Limiter) registerMetrics() {
	f := obs.Must(l.o.Metrics)
	gauge := func(name, help string, value func(Status) float64) {
		f.GaugeFunc(name, help, func() float64 { return value(l.Status()) })
	}
	gauge("shoal_capacity_memory_budget_bytes", "Memory budget.",
		func(s Status) float64 { return float64(s.MemoryBudget) })
	gauge("shoal_capacity_memory_used_bytes", "Live heap and stacks.",
		func(s Status) float64 { return float64(s.MemoryUsed) })
	gauge("shoal_capacity_uplink_budget_bytes_per_second", "Uplink budget, or 0 if there is none.",
		func(s Status) float64 { return float64(s.UplinkBudget) / 8 })
	gauge("shoal_capacity_uplink_used_bytes_per_second", "Traffic to viewers and restream targets over the last 10 s.",
		func(s Status) float64 { return float64(s.UplinkUsed) / 8 })
	gauge("shoal_capacity_window_seconds", "Longest live window that the memory budget allows.",
		func(s Status) float64 { return s.Window.Seconds() })
	gauge("shoal_capacity_full", "1 while new viewers are refused.",
		func(s Status) float64 { return obs.OneIf(s.Full) })
	l.refused = f.CounterVec("shoal_capacity_refused_total",
		"Viewers and streams refused, by the budget that was exhausted.", "what", "budget")
	// Create these series now, so that they are exported as 0 before the first refusal.
	for _, labels := range [][]string{{"viewer", "memory"}, {"viewer", "uplink"}, {"viewer", "line"}, {"stream", "memory"}} {
		l.refused.WithLabelValues(labels...)
	}
}
