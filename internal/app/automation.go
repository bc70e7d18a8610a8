package app

import (
	"context"

	"shoal/internal/admin/alerts"
	"shoal/internal/admin/heartbeat"
	"shoal/internal/catalog/siteconfig"
	"shoal/internal/event/controllink"
)

// attachAutomation serves control links and API tokens.
func (n *features) attachAutomation() {
	n.mount(controllink.NewRoutes(controllink.Options{
		Programs: n.programs,
		Forward:  n.forwardToIngestNode,
	}))
	n.mount(n.apiTokens)
	n.serve(task("API tokens", n.apiTokens.Run))
}

// attachHeartbeat requests the heartbeat URL while all is well.
func (n *features) attachHeartbeat(monitor *alerts.Monitor) {
	sender := &heartbeat.Sender{
		Setting: siteconfig.Cached[heartbeat.Setting](n.siteConfig, heartbeat.SettingName),
		Review:  n.review,
		Healthy: func(ctx context.Context) bool {
			return n.serverChecks().IsComplete(ctx) && monitor.Healthy(ctx)
		},
	}
	n.mount(sender)
	n.checks.Add(sender.Check())
	n.serve(task("heartbeat", sender.Run))
}
