package app

import (
	"context"

	"shoal/internal/sys/health"
)

// Checks returns the node's checks.
func (n *Node) Checks() *health.Monitor { return n.checks }

// SendsHeartbeat reports whether the node would send a heartbeat now. It sends one only once a minute.
func (n *Node) SendsHeartbeat(ctx context.Context) bool { return n.alerts.Healthy(ctx) }
