package app

import (
	"context"
	"crypto/tls"
	"time"

	"shoal/cluster/floating"
	"shoal/internal/admin/netconfig/internet"
	"shoal/internal/network/acme"
	"shoal/internal/sys/retry"
)

// identity holds the node's public identity: its domain, floating IP and certificates.
type identity struct {
	*database
	hasOwnDomain bool              // public_url is configured, not inherited from the cluster
	floating     *floating.Manager // nil on a standalone node
	tls          *tls.Config       // nil if HTTPS was off at the start
	httpsReady   chan *tls.Config  // receives the certificates once, when the HTTPS socket is open too
	acme         *acme.Manager     // nil unless certificates come from ACME
	internet     *internet.Service
}

func newIdentity(ctx context.Context, db *database) (_ *identity, err error) {
	n := &identity{database: db, hasOwnDomain: db.cfg.PublicURL != "", httpsReady: make(chan *tls.Config, 1)}
	if err := n.inheritDomain(ctx); err != nil {
		return nil, err
	}
	if c := n.cfg.Cluster; !n.agent.Standalone() {
		if n.floating, err = floating.NewManager(ctx, n.agent, n.siteConfig, c.VirtualIP, c.VirtualName, n.log); err != nil {
			return nil, err
		}
	}
	return n, n.setUpTLS(ctx)
}

// inheritDomain sets PublicURL from the cluster's stored domain, unless PublicURL is configured. A
// node that has always been standalone does not inherit the domain. A node restored from a backup
// does not inherit the domain either, because the node may be a test copy and must not federate as
// the instance.
func (n *identity) inheritDomain(ctx context.Context) error {
	host, unconfirmed, err := n.follows.Domain(ctx)
	// A domain is unconfirmed if it comes from a restored backup. The node is in a cluster if it
	// has joined one, or if other nodes have joined it (Several).
	inherits := !n.hasOwnDomain && host != "" && !unconfirmed && (n.agent.Joined() || n.agent.Several())
	if inherits || n.cfg.IsLegacyDomain(host) {
		n.cfg.PublicURL = "https://" + host
	}
	return err
}

// warnIfNotFederating is called when this node cannot federate. It logs a warning if federation is
// enabled and the instance has federated before.
func (n *identity) warnIfNotFederating(ctx context.Context) error {
	host, _, err := n.follows.Domain(ctx)
	if host != "" && n.cfg.Federation.Enabled {
		n.log.Warn("federation is off on this node although the instance has federated before; "+
			"set public_url, and also federation.private if the domain is on a private network",
			"name", host)
	}
	return err
}

// restartOnDomainChange returns ErrRestart when the cluster's domain changes. It runs only on a
// node that inherits its domain, and it waits until the node has no streams.
func (n *storage) restartOnDomainChange(ctx context.Context) error {
	lastIndex := uint64(0)
	for range retry.Every(ctx, time.Second) {
		index := n.cluster.Index()
		if index == lastIndex || len(n.hub.Streams()) > 0 {
			continue
		}
		lastIndex = index
		host, unconfirmed, err := n.follows.Domain(ctx)
		hasConfirmedDomain := err == nil && host != "" && !unconfirmed
		if hasConfirmedDomain && "https://"+host != n.cfg.PublicURL && n.agent.Several() {
			n.log.Info("instance domain changed; restarting", "name", host)
			return ErrRestart
		}
	}
	return nil
}
