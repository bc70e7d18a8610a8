package provision

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strconv"

	"shoal/firmware/helper"
)

// CallNetworkPrefer takes the name of an interface, and sends Internet traffic through it until the
// next boot. An empty name restores the usual order.
const CallNetworkPrefer = "network/prefer"

// Route metrics; the lowest wins. Package internal/network/spare uses them to tell the
// board's Internet connections apart.
const (
	preferredMetric = 10
	wiredMetric     = 100
	wifiMetric      = 600
	phoneMetric     = 700
)

// preferInterface copies an interface's default routes with a better metric. The original routes
// from networkd stay, so that the node can still test the other Internet connections. Only an IPv4
// route is required.
func (s *System) preferInterface(ctx context.Context, iface string) (struct{}, error) {
	found, err := s.preferRoute(ctx, "-4", iface)
	_, err6 := s.preferRoute(ctx, "-6", iface)
	if err == nil && iface != "" && !found {
		err = &helper.Error{Code: helper.CodeInvalid, Message: "the interface has no default route"}
	}
	return struct{}{}, errors.Join(err, err6)
}

// preferRoute copies the interface's default route of one address family, "-4" or "-6", and reports
// whether there was one. If there is none, it deletes any earlier copy.
func (s *System) preferRoute(ctx context.Context, family, iface string) (found bool, err error) {
	type route struct {
		Dev, Gateway string
		Metric       int64
	}
	var routes []route
	out, err := s.runWithTimeout(ctx, "ip", family, "-json", "route", "show", "default")
	if err == nil {
		err = json.Unmarshal(out, &routes)
	}
	if err != nil {
		return false, fmt.Errorf("list default routes: %w", err)
	}
	isCopy := func(r route) bool { return r.Metric == preferredMetric }
	metric := strconv.Itoa(preferredMetric)
	i := slices.IndexFunc(routes, func(r route) bool { return r.Dev == iface && r.Gateway != "" && !isCopy(r) })
	if i >= 0 {
		_, err = s.runWithTimeout(ctx, "ip", family, "route", "replace", "default",
			"via", routes[i].Gateway, "dev", iface, "metric", metric)
	} else if slices.ContainsFunc(routes, isCopy) {
		_, err = s.runWithTimeout(ctx, "ip", family, "route", "delete", "default", "metric", metric)
	}
	return i >= 0, err
}
