package app

import (
	"context"
	"time"

	"shoal/federation/follows"
	"shoal/internal/sys/retry"
)

// takeName sets PublicURL from the cluster's stored domain if it is not configured. A node that has
// always been standalone does not inherit the domain. Neither does a restored backup, which may be
// a test copy and must not federate as the instance.
func (n *Node) takeName(ctx context.Context) error {
	n.named = n.cfg.PublicURL != ""
	host, doubtful, err := follows.New(n.cluster, n.cluster).Domain(ctx)
	inherits := !n.named && host != "" && !doubtful && (n.agent.Credentials().Joined || n.agent.Several())
	if inherits || n.cfg.IsLegacyDomain(host) {
		n.cfg.PublicURL = "https://" + host
	}
	return err
}

// silent warns if the instance has federated before, but this node cannot although federation is
// enabled.
func (n *Node) silent(ctx context.Context) error {
	host, _, err := follows.New(n.cluster, n.cluster).Domain(ctx)
	if host != "" && n.cfg.Federation.Enabled {
		n.log.Warn("federation is off on this node although the instance has federated before; set public_url, and also federation.private if the domain is on a private network",
			"name", host)
	}
	return err
}

// followName restarts a node that inherits its domain when the cluster's domain changes. It waits
// until the node has no streams.
func (n *Node) followName(ctx context.Context) error {
	known := follows.New(n.cluster, n.cluster)
	seen := uint64(0)
	for range retry.Every(ctx, time.Second) {
		now := n.cluster.Index()
		if now == seen || len(n.hub.Streams()) > 0 {
			continue
		}
		seen = now
		host, doubtful, err := known.Domain(ctx)
		if err == nil && host != "" && !doubtful && "https://"+host != n.cfg.PublicURL && n.agent.Several() {
			n.log.Info("instance domain changed; restarting", "name", host)
			return ErrRestart
		}
	}
	return nil
}
