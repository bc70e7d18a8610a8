// Package app builds a Shoal node, or a volunteer's Relay, and runs it and stops it in order.
//
// The package has little logic of its own. It connects components that may not import each other.
// New builds a node in steps. Each step returns a struct that embeds the result of the previous
// step, in this order:
//
//	core, sockets, database, identity, storage, streams, services, outputs, features, site
//
// A function that receives one of these structs therefore cannot use the parts of a later step.
// Within a step, the order is not checked. Where two parts need each other, the earlier one reaches
// the later one through laterParts.
//
// The receiver of every step is named n, for node. Functions named attachX build a feature and
// register its routes and background work.
package app

import (
	"context"
	"errors"
	"io/fs"
	"log/slog"
	"maps"
	"net"
	"slices"
	"time"

	"shoal/cluster/agent"
	"shoal/cluster/backup"
	"shoal/internal/admin/alerts"
	"shoal/internal/admin/hallcheck"
	"shoal/internal/admin/netconfig"
	"shoal/internal/admin/nodesettings"
	"shoal/internal/admin/updatecheck"
	"shoal/internal/config"
	"shoal/internal/event/calendar"
	"shoal/internal/network/httpd"
	"shoal/internal/network/listen"
	"shoal/internal/sys/damage"
)

// stopTimeout is how long each part has to stop gracefully.
const stopTimeout = 5 * time.Second

// ErrRestart is returned by Run when the node must be started again, such as after joining a
// cluster or a change of its network settings.
var ErrRestart = errors.New("restart required")

// Options holds what a node needs besides its configuration.
type Options struct {
	Version string
	// SourceURL is where users can get this build's source code (AGPL-3.0, section 13).
	SourceURL string
	// UpdateKeyring holds the PEM certificates that verify the update manifest. It may be empty.
	UpdateKeyring []byte
	Log           *slog.Logger
	// OnRootCreated, if set, receives the password generated for root on the first start. The
	// password cannot be retrieved later, so this is called even if New then fails.
	OnRootCreated func(http net.Addr, password string)
	// OnProgress, if set, is called every few seconds while New waits for the disk or the cluster.
	OnProgress func(activity string)
	// Demo is set only by "shoal demo".
	Demo *Demo
	// Doctor, if set, checks the machine for the admin overview page. In production it is
	// doctor.Findings.
	Doctor func(ctx context.Context, cfg *config.Config, thorough bool) []alerts.Problem
	// MeasureCost measures the CPU for a hall check. In production it is doctor.MeasureCost.
	MeasureCost func(context.Context) (hallcheck.Cost, error)
	// Now replaces the system's wall clock in tests.
	Now func() time.Time
	// IsClockCorrect replaces the system's report on that clock in tests.
	IsClockCorrect func() bool
	// Boot replaces the machine's boot ID and uptime in tests.
	Boot func() calendar.Boot
	// Sensors replaces the machine's root file system in tests, for the check of the power supply.
	Sensors fs.FS
	// AdjustAlerts lets tests add problems, and shorten the time between emails.
	AdjustAlerts func(*alerts.Options)
	// AdjustUpdateCheck lets tests shorten the waits before an automatic update.
	AdjustUpdateCheck func(*updatecheck.Options)
}

// Node is one Shoal node.
type Node struct {
	*site
	httpServer *httpd.Server
	network    *netconfig.Service
}

// New opens a node's sockets and data directory and builds its parts. It adds the network settings
// in the data directory to a copy of cfg. The caller must call Run or Close. If New fails, nothing
// stays open.
func New(ctx context.Context, cfg *config.Config, o Options) (*Node, error) {
	if err := awaitWritable(ctx, cfg, o); err != nil {
		return nil, err
	}
	unlock, err := lockData(cfg.Data)
	if err != nil {
		return nil, err
	}
	target := restoreTarget(cfg, o.Version)
	target.Log = o.Log
	// Finish a restore that the previous run has prepared, if there is one.
	if err := backup.Complete(target); err != nil {
		unlock()
		return nil, err
	}
	if agent.WasRemoved(cfg.Data) {
		unlock()
		return nil, ErrRemoved
	}
	// The arguments of a deferred call are evaluated now. So logRepairs gets the list of earlier
	// repairs, and can log only those that this start adds.
	defer logRepairs(o.Log, cfg.Data, damage.Repairs(cfg.Data))
	if err := damage.RepairFiles(cfg.Data, smallFiles...); err != nil {
		unlock()
		return nil, err
	}
	if err := nodesettings.Adopt(cfg.Data); err != nil {
		o.Log.Error("failed to restore the network settings", "error", err)
	}
	settings, ports := netconfig.Open(cfg, o.Log), listen.TakePorts(cfg.Data)
	// If the network settings keep the node from starting, try again without the faulty settings.
	for {
		core := newCore(settings.Config(), o, networkState{
			previousPorts:   maps.Clone(ports),
			urlOnTrial:      settings.URLOnTrial(),
			networkFailures: settings.Failures,
		})
		node, err := build(ctx, core, settings)
		if err == nil {
			// Closers run in reverse order, so the data directory is unlocked last.
			core.closers = slices.Insert(core.closers, 0, unlock)
			return node, nil
		}
		core.Close()
		if errors.Is(err, ErrRestart) { // the operator has forced a promotion during the start
			continue
		}
		failed, _ := errors.AsType[listenError](err) // its name is "" unless a listener has failed
		// Recover drops the failed listener or undoes the last change, and returns false if it
		// cannot.
		if ctx.Err() != nil || errors.Is(err, ErrRemoved) || !settings.Recover(failed.name, err) {
			unlock()
			return nil, err
		}
	}
}

// build runs all build steps that follow newCore, in order. If it fails, the caller must call
// core.Close.
func build(ctx context.Context, core *core, settings *netconfig.Store) (*Node, error) {
	sockets, err := openSockets(ctx, core)
	if err != nil {
		return nil, err
	}
	database, err := openDatabase(ctx, sockets)
	if err != nil {
		return nil, err
	}
	identity, err := newIdentity(ctx, database)
	if err != nil {
		return nil, err
	}
	storage, err := openStorage(ctx, identity)
	if err != nil {
		return nil, err
	}
	streams, err := newStreams(ctx, storage)
	if err != nil {
		return nil, err
	}
	services, err := newServices(ctx, streams)
	if err != nil {
		return nil, err
	}
	outputs, err := newOutputs(services)
	if err != nil {
		return nil, err
	}
	site, err := newSite(newFeatures(outputs))
	if err != nil {
		return nil, err
	}
	httpServer := site.serveHTTP()
	site.servePush()
	site.attachStorageSettings()
	for _, attach := range sockets.attach {
		if err := attach(site); err != nil {
			return nil, err
		}
	}
	network := site.attachNetworkSettings(settings)
	site.api.Mount(core.apiRoutes...)
	return &Node{site: site, httpServer: httpServer, network: network}, nil
}
