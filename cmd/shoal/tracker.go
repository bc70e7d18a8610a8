package main

import (
	"context"
	"net/http"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"shoal/internal/catalog"
	"shoal/internal/network/rendezvous"
	"shoal/tracker/socket"
)

// makeTracker makes where viewers meet who share what they watch, as far as the admin lets them.
func (n *node) makeTracker(mux *http.ServeMux, reg prometheus.Registerer) (err error) {
	o := socket.Options{Self: n.cluster.Status().ID, Mode: sharing(n.catalog), Metrics: reg}
	if n.fleet != nil {
		o.Home, o.Network = n.fleet.tracker, n.fleet
	}
	if n.tracker, err = socket.New(o); err != nil {
		return err
	}
	if n.fleet != nil {
		n.fleet.Handle(socket.Service, n.tracker.Handle)
	}
	mux.Handle(socket.Path, n.tracker)
	return nil
}

// sharing is what the admin has set about viewers who share.
func sharing(c *catalog.Catalog) func() socket.Mode {
	modes := map[catalog.Sharing]socket.Mode{catalog.NeighboursShare: socket.Local, catalog.EverybodyShares: socket.On}
	return func() socket.Mode {
		ctx, cancel := context.WithTimeout(context.Background(), time.Second)
		defer cancel()
		s, err := c.Settings(ctx)
		if err != nil {
			return socket.Off
		}
		return modes[s.Sharing]
	}
}

// tracker is the node at which all viewers meet.
func (f *fleet) tracker() string {
	living := f.living()
	if len(living) == 0 {
		return f.id
	}
	ids := make([]string, len(living))
	for i, n := range living {
		ids[i] = n.ID
	}
	return rendezvous.Rank("tracker", ids)[0]
}
