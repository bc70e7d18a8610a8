package app

import (
	"context"
	"errors"
	"net/http"

	"shoal/cluster/admin"
	"shoal/internal/admin/netconfig"
	"shoal/internal/admin/removed"
	"shoal/internal/catalog"
	"shoal/internal/catalog/auth"
	"shoal/internal/config"
	"shoal/internal/network/carrier"
	"shoal/internal/network/control"
	"shoal/internal/network/listen"
	"shoal/internal/web"
)

// ErrRemoved is returned by New and Node.Run if the node was removed from its cluster. The caller
// must run NewRemoved instead.
var ErrRemoved = errors.New("this node was removed from its cluster")

// Removed runs instead of a Node that was removed from its cluster. The node's copy of the site is
// outdated, so none of its features is built. Removed only explains that, and can join again.
type Removed struct{ *core }

// NewRemoved opens the HTTP ports and the cluster's socket. The caller must call Run or Close.
func NewRemoved(ctx context.Context, cfg *config.Config, o Options) (_ *Removed, err error) {
	unlock, err := lockData(cfg.Data)
	if err != nil {
		return nil, err
	}
	n := &Removed{newCore(netconfig.ConfirmedConfig(cfg), o, networkState{previousPorts: listen.TakePorts(cfg.Data)})}
	n.onClose(unlock)
	defer func() {
		if err != nil {
			n.Close()
		}
	}()
	member, err := n.openAgent(ctx, n.agentOptions())
	if err != nil {
		return nil, err
	}
	service := &admin.Service{
		Agent:   member,
		Catalog: catalog.New(member.Node(), member.Node()),
		Auth:    auth.New(auth.Options{Config: n.cfg.Auth, Log: n.log, Metrics: n.metrics}),
		Restart: n.requestRestart,
	}
	handler, err := n.newHandler(service)
	if err != nil {
		return nil, err
	}
	if err := n.serveWithoutState(ctx, handler); err != nil {
		return nil, err
	}
	socket, err := control.Listen(n.cfg.Data)
	if err != nil {
		return nil, err
	}
	n.onClose(func() { _ = socket.Close() })
	n.serve(n.controlActor(control.NewJoinServer(removed.Control{Service: service}, removed.ErrRefused, n.log), socket))
	n.attachSupervision()
	n.log.Warn("this node was removed from its cluster; serving only a page that says so")
	return n, nil
}

func (n *Removed) newHandler(service *admin.Service) (http.Handler, error) {
	routes, err := removed.NewHandler(removed.Options{Service: service, Log: n.log})
	if err != nil {
		return nil, err
	}
	pages, err := web.NewRemoved(n.log)
	if err != nil {
		return nil, err
	}
	n.health.Ready("state", func(context.Context) error { return ErrRemoved })
	mux := n.statelessMux(pages, routes)
	if !service.Standalone() {
		n.addrs.Set("cluster", service.Addr())
		mux.Handle(carrier.Path, service.Transport()) // for pairing where UDP is blocked
	}
	return n.withPortal(mux), nil
}

// Run serves until ctx ends. It returns ErrRestart once the node has joined again.
func (n *Removed) Run(ctx context.Context) error { return n.runServers(ctx) }

// awaitRemoval returns ErrRemoved when the node learns of its removal, or nil when ctx ends.
func (n *database) awaitRemoval(ctx context.Context) error {
	select {
	case <-n.agent.Removed():
		return ErrRemoved
	case <-ctx.Done():
		return nil
	}
}
