// Package app builds a Shoal node from its configuration, runs it and stops it in order.
//
// It only connects packages that cannot import each other. New builds a node in steps, and each
// step's result embeds the previous one:
//
//	core, sockets, database, identity, storage, streams, services, outputs, features, site
//
// A function can therefore reach only the parts that exist by the step that it takes.
package app

import (
	"context"
	"errors"
	"log/slog"
	"net"
	"time"

	"shoal/internal/config"
)

// stopTimeout is how long each part has to stop gracefully.
const stopTimeout = 5 * time.Second

// ErrRestart is returned by Run when the node must be started again: after joining a cluster, a
// forced promotion or a change of the instance's domain.
var ErrRestart = errors.New("restart required")

// Options holds what a node needs besides its configuration.
type Options struct {
	Version string
	// SourceURL is where users can get this build's source code (AGPL-3.0, section 13).
	SourceURL string
	Log       *slog.Logger
	// OnRootCreated, if set, receives the password generated for root on the first start. The
	// password cannot be retrieved later, so this is called even if New then fails.
	OnRootCreated func(http net.Addr, password string)
	// OnProgress, if set, is called every few seconds while New waits for the disk or the cluster.
	OnProgress func(activity string)
	// DemoStream names a configured stream whose key is shown on the home page.
	DemoStream string
	// Now replaces the system's wall clock in tests.
	Now func() time.Time
}

// Node is one Shoal node.
type Node struct{ *site }

// New opens a node's sockets and data directory and builds its parts. The caller must call Run or
// Close. If New fails, nothing stays open.
func New(ctx context.Context, cfg *config.Config, o Options) (_ *Node, err error) {
	core := newCore(cfg, o)
	defer func() {
		if err != nil {
			core.Close()
		}
	}()
	if err := core.lockData(); err != nil {
		return nil, err
	}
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
	storage, err := openStorage(identity)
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
	site.serveHTTP()
	site.servePush()
	for _, attach := range sockets.attach {
		if err := attach(site); err != nil {
			return nil, err
		}
	}
	site.api.Mount(core.apiRoutes...)
	return &Node{site}, nil
}
