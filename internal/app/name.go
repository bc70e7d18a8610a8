package app

import (
	"context"
	"time"

	"shoal/federation/follows"
)

// takeName gives a node whose configuration does not name the instance the name that the others have settled. One that was always
// alone goes by its configuration, and so do those of a restored backup: it may be a copy, to be tried out, and must not speak for the
// instance.
func (n *Node) takeName(ctx context.Context) error {
	n.named = n.cfg.PublicURL != ""
	host, doubtful, err := follows.New(n.cluster, n.cluster).Domain(ctx)
	inherits := !n.named && host != "" && !doubtful && (n.agent.Credentials().Joined || n.agent.Several())
	if inherits || n.cfg.IsLegacyDomain(host) {
		n.cfg.PublicURL = "https://" + host
	}
	return err
}

// silent says so where other instances know this one, and this node does not speak with them though it is not told to be silent.
func (n *Node) silent(ctx context.Context) error {
	host, _, err := follows.New(n.cluster, n.cluster).Domain(ctx)
	if host != "" && n.cfg.Federation.Enabled {
		n.log.Warn("federation is off on this node although the instance has federated before; set public_url, and also federation.private if the domain is on a private network",
			"name", host)
	}
	return err
}

// followName has a node that goes by the others' name start anew when they settle another one, as soon as no live is on it.
func (n *Node) followName(ctx context.Context) error {
	known := follows.New(n.cluster, n.cluster)
	t := time.NewTicker(time.Second)
	defer t.Stop()
	for seen := uint64(0); ; {
		select {
		case <-t.C:
		case <-ctx.Done():
			return nil
		}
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
}
