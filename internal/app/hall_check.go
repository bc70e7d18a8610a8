package app

import (
	"net/http"
	"os"
	"slices"
	"time"

	"shoal/internal/admin/hallcheck"
	"shoal/internal/network/nodes"
)

func (n *streams) openHallBudget() *hallcheck.BudgetFile {
	return hallcheck.OpenBudget(hallcheck.BudgetOptions{
		Dir:      n.cfg.Data,
		Networks: func() []hallcheck.Network { return hallcheck.ReadNetworks(os.DirFS("/"), nodes.ReadSubnets()) },
		Clock:    n.calendarClock.Read,
		Log:      n.log,
	})
}

// attachHallCheck adds the check of how many phones the hall can carry.
func (n *streams) attachHallCheck() *hallcheck.Service {
	cpu := hallcheck.CPU{MeasureCost: n.opts.MeasureCost, Sandbox: n.sandbox, Encoders: n.encoders, Log: n.log}
	service := hallcheck.New(hallcheck.Options{
		Broadcasts: n.broadcastNames,
		IsOutside:  n.line.Meter.IsOutside,
		MeasureCPU: cpu.Measure,
		Budget:     n.hallBudget,
		Log:        n.log,
	})
	n.mount(service)
	n.mux.Handle(hallcheck.SocketPath, service)
	n.mux.Handle("POST "+hallcheck.UnconnectedPath, http.HandlerFunc(service.ServeUnconnected))
	n.serve(untilCanceled("hall check", service.Run))
	return service
}

// broadcastNames implements hallcheck.Options.Broadcasts. It leaves out rehearsals, and a demo's
// loops, which never end.
func (n *streams) broadcastNames() []string {
	var names []string
	for _, s := range n.lives.Running() {
		isLoop := n.opts.Demo != nil && slices.Contains(n.opts.Demo.Loops, s.ID)
		if s.RehearsalOf == "" && !isLoop {
			names = append(names, s.Name)
		}
	}
	return names
}

// hallViewers implements capacity.Options.HallViewers.
func (n *streams) hallViewers() (limit, watching int) {
	return n.hallBudget.Phones(), n.audience.Local(time.Now())
}
