// Package metrics exports the board's sensors to Prometheus. It is separate from package board so
// that shoal-helper does not link the Prometheus client.
package metrics

import (
	"io/fs"

	"github.com/prometheus/client_golang/prometheus"

	"shoal/firmware/board"
)

var (
	temperatureDesc  = newDesc("temperature_celsius", "Temperature of the hottest thermal zone.")
	undervoltageDesc = newDesc("undervoltage", "1 if the supply voltage is too low.")
	throttledDesc    = newDesc("throttled", "1 if the CPU is slowed down by heat or low voltage.")
	clockDesc        = newDesc("clock_synchronized", "1 if a time service has set the clock.")
	writtenDesc      = newDesc("written_bytes_total", "Bytes written to a disk since boot.", "device")
)

func newDesc(name, help string, labels ...string) *prometheus.Desc {
	return prometheus.NewDesc("shoal_board_"+name, help, labels, nil)
}

// Collector reads the sensors under Root on each scrape. Missing sensors have no samples.
type Collector struct{ Root fs.FS }

// Describe implements prometheus.Collector.
func (Collector) Describe(ch chan<- *prometheus.Desc) {
	for _, d := range []*prometheus.Desc{temperatureDesc, undervoltageDesc, throttledDesc, clockDesc, writtenDesc} {
		ch <- d
	}
}

// Collect implements prometheus.Collector.
func (c Collector) Collect(ch chan<- prometheus.Metric) {
	s := board.Read(c.Root)
	if s.Celsius != nil {
		ch <- prometheus.MustNewConstMetric(temperatureDesc, prometheus.GaugeValue, *s.Celsius)
	}
	for desc, flag := range map[*prometheus.Desc]*bool{
		undervoltageDesc: s.Undervoltage, throttledDesc: s.Throttled, clockDesc: board.ClockSynchronized(),
	} {
		if flag == nil {
			continue
		}
		value := 0.0
		if *flag {
			value = 1
		}
		ch <- prometheus.MustNewConstMetric(desc, prometheus.GaugeValue, value)
	}
	for device, n := range s.WrittenBytes {
		ch <- prometheus.MustNewConstMetric(writtenDesc, prometheus.CounterValue, float64(n), device)
	}
}
