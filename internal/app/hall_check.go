package app

import (
	"time"

	"shoal/internal/admin/hallcheck"
)

// attachHallCheck adds the check of how many phones the hall can carry.
func (n *streams) attachHallCheck() *hallcheck.Service {
	cpu := hallcheck.CPU{MeasureCost: n.opts.MeasureCost, Sandbox: n.sandbox, Encoders: n.encoders, Log: n.log}
	service := hallcheck.New(hallcheck.Options{
		OnAir:      n.lives.IsOnAir,
		IsOutside:  n.line.meter.IsOutside,
		MeasureCPU: cpu.Measure,
		Budget:     n.hallBudget,
		Log:        n.log,
	})
	n.mount(service)
	n.mux.Handle(hallcheck.SocketPath, service)
	n.serve(untilCanceled("hall check", service.Run))
	return service
}

// hallViewers implements capacity.Options.HallViewers.
func (n *streams) hallViewers() (limit, watching int) {
	return n.hallBudget.Phones(), n.audience.Local(time.Now())
}
