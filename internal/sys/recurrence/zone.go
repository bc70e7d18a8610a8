package recurrence

import (
	"fmt"
	"strings"
	"sync"
	"time"
	_ "time/tzdata" // an appliance or a container may have no time zone database
)

// zones caches time.LoadLocation, which reads a file.
var zones sync.Map

// Zone returns the time zone with an IANA name. With an error, it returns UTC.
func Zone(name string) (*time.Location, error) {
	if zone, ok := zones.Load(name); ok {
		return zone.(*time.Location), nil
	}
	zone, err := time.LoadLocation(name)
	if err != nil {
		return time.UTC, fmt.Errorf("unknown time zone %q", name)
	}
	// LoadLocation accepts some names that are rejected here. "" and "Local" are not IANA names,
	// and the local zone would differ between nodes. Dots and empty path elements would allow
	// unlimited spellings of one zone, which could fill the cache.
	dependsOnNode := name == "" || name == "Local"
	isRespelled := strings.Contains(name, ".") || strings.Contains(name, "//")
	if dependsOnNode || isRespelled {
		return time.UTC, fmt.Errorf("unknown time zone %q", name)
	}
	zones.Store(name, zone)
	return zone, nil
}

// firstReached returns the first instant at which the zone's clock has reached a local time. The
// wall argument holds that local time, expressed as if it were UTC. A time that daylight saving
// skips thus becomes the instant of the change, and a time that repeats becomes its first
// occurrence. Unlike time.Date, this keeps periods in order and leaves no gap between adjacent ones.
func firstReached(wall time.Time, zone *time.Location) time.Time {
	// Step through the spans in which the zone's offset is constant, starting a day early. reached
	// is when the clock would show the local time under the current span's offset.
	for t := wall.Add(-day).In(zone); ; {
		_, offset := t.Zone()
		_, end := t.ZoneBounds()
		reached := wall.Add(-time.Duration(offset) * time.Second).In(zone)
		switch {
		case reached.Before(t): // the clock jumped over the local time at the start of this span
			return t
		case !end.After(t), reached.Before(end): // end is zero if the offset never changes
			return reached
		}
		t = end
	}
}
