package spare

import (
	"cmp"
	"os"
	"slices"
	"strconv"
	"strings"
)

// These are the route metrics that package firmware/provision assigns. The kernel uses the default
// route with the lowest metric. Options.Prefer selects a line by adding a copy of its route with
// preferredMetric.
const (
	preferredMetric = 10
	wifiMetric      = 600
	phoneMetric     = 700
)

type route struct{ iface, gateway string }

// line is an interface with a default route.
type line struct {
	route
	metric int64
}

// routes holds the IPv4 default routes.
type routes struct {
	lines     []line // the lowest metric first
	preferred route  // zero if there is none
}

// active returns the line in use, or the zero value if there is none.
func (r routes) active() line {
	if len(r.lines) == 0 {
		return line{}
	}
	// Without a preferred line, the index is -1, and the best line is in use.
	return r.lines[max(slices.IndexFunc(r.lines, func(l line) bool { return l.iface == r.preferred.iface }), 0)]
}

func readRoutes() routes {
	text, _ := os.ReadFile("/proc/net/route") // without it, there is nothing to choose from
	return parseRoutes(string(text))
}

// parseRoutes reads the columns Iface, Destination, Gateway, Flags, RefCnt, Use, Metric and Mask.
func parseRoutes(text string) (r routes) {
	const none = "00000000"
	for row := range strings.Lines(text) {
		f := strings.Fields(row)
		// A default route has a zero mask and a gateway.
		if len(f) < 8 || f[7] != none || f[2] == none {
			continue
		}
		switch metric, err := strconv.ParseInt(f[6], 10, 64); {
		case err != nil: // not a route
		case metric == preferredMetric:
			r.preferred = route{iface: f[0], gateway: f[2]}
		case !slices.ContainsFunc(r.lines, func(l line) bool { return l.iface == f[0] }):
			r.lines = append(r.lines, line{route: route{iface: f[0], gateway: f[2]}, metric: metric})
		}
	}
	slices.SortStableFunc(r.lines, func(a, b line) int { return cmp.Compare(a.metric, b.metric) })
	return r
}
