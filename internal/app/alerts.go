package app

import (
	"cmp"
	"context"
	"path/filepath"
	"slices"

	"shoal/federation/notices"
	"shoal/internal/admin/alerts"
	"shoal/internal/catalog"
	"shoal/internal/catalog/siteconfig"
	"shoal/internal/web"
)

// attachAlerts sets up the monitor that lists problems for administrators and sends alerts by
// email.
func (n *features) attachAlerts() *alerts.Monitor {
	o := alerts.Options{
		Self: n.agent.ID(), NodeName: n.agent.Name, Open: n.agent.Open, Checks: n.checks, Review: n.review, Log: n.log,
		OnSourceLost: n.ownerNotifier(notices.NoSource),
		Peers: func() []string {
			if !n.agent.Several() { // there are no other nodes
				return nil
			}
			return n.agent.Reachable()
		},
		Setting: siteconfig.Cached[alerts.Setting](n.siteConfig, alerts.SettingName),
		Texts:   web.ProblemTexts, PublicURL: n.cfg.PublicURL, HistoryFile: filepath.Join(n.cfg.Data, "alerts.json"),
		DismissedFile: filepath.Join(n.cfg.Data, "alerts-dismissed.json"),
		Store:         n.store,
		Clock:         n.calendarClock,
		Library:       n.library,
		SiteName: func(ctx context.Context) string {
			settings, _ := n.catalog.Settings(ctx)
			return cmp.Or(settings.Name, catalog.DefaultSettings().Name)
		},
	}
	skipDoctor := n.opts.Demo != nil && n.opts.Demo.SkipDoctor
	if n.opts.Doctor != nil && !skipDoctor {
		o.Doctor = n.doctorFindings
	}
	if n.opts.AdjustAlerts != nil {
		n.opts.AdjustAlerts(&o)
	}
	monitor := alerts.New(o)
	n.agent.Handle(alerts.PeerService, monitor.Handle)
	n.mount(monitor)
	n.checks.Add(monitor.Check())
	n.metrics.MustRegister(monitor)
	n.attachHeartbeat(monitor)
	n.serve(task("stream findings", func(ctx context.Context) { n.monitor.ReportChecks(ctx, monitor) }))
	n.serve(untilCanceled("alerts", monitor.Run))
	return monitor
}

// doctorFindings implements alerts.Options.Doctor. A demo reports only failures, because the warnings
// are about tuning a server, and a demo runs on someone's laptop.
func (n *features) doctorFindings(ctx context.Context, thorough bool) []alerts.Problem {
	findings := n.opts.Doctor(ctx, n.cfg, thorough)
	if n.opts.Demo == nil {
		return findings
	}
	return slices.DeleteFunc(findings, func(p alerts.Problem) bool { return p.Warning })
}
