package app

import (
	"cmp"
	"os"

	"shoal/firmware/board"
	"shoal/internal/admin/admission"
	"shoal/internal/admin/netconfig"
	"shoal/internal/admin/netconfig/internet"
	"shoal/internal/admin/servers"
	"shoal/internal/event/languages"
	"shoal/internal/event/talks"
	"shoal/internal/live/speech"
	"shoal/internal/network/acme"
	"shoal/internal/storage/lifecycle"
	"shoal/internal/sys/damage"
)

// attachChecks runs the node's checks; see package health. It adds those of the parts that the earlier
// steps have built. A feature that is built later adds its own.
func (n *features) attachChecks() {
	n.checks.Add(n.monitor.Checks()...)
	n.checks.Add(n.lives.RecordingCheck())
	n.checks.Add(n.mistakes.Check())
	n.checks.Add(n.capacity.Check())
	n.checks.Add(admission.Viewers{Limiter: n.capacity, Lives: n.lives}.Check())
	n.checks.Add(n.calendar.Check(localRecorder{n.streams}))
	n.checks.Add(n.captions.SavingCheck())
	n.checks.Add(n.screener.Check())
	n.checks.Add(n.talkStarter.OverrunCheck())

	n.checks.Add(n.store.Checks()...)
	n.checks.Add(n.replicas.Check())
	n.checks.Add(n.replicas.BucketCheck(n.venue.IsHere))
	n.checks.Add(n.retention.Check(), n.retention.TalksCheck(), n.retention.ArchiveCheck())
	n.checks.Add(n.trims.Check(), n.recuts.Check())
	n.checks.Add(n.backups.Check())
	n.checks.Add(lifecycle.Outcomes{Catalog: n.catalog, Node: n.agent, Clock: n.cluster}.Checks()...)

	n.checks.Add(n.serverChecks().Checks()...)
	n.checks.Add(n.queue.Checks()...)
	n.checks.Add(n.review.Check())
	n.checks.Add(damage.Check(n.cfg.Data))
	n.checks.Add(board.PowerCheck(cmp.Or(n.opts.Sensors, os.DirFS("/"))))
	n.checks.Add(netconfig.StartCheck(n.networkFailures))
	n.checks.Add(acme.Check(n.acme))
	n.checks.Add(internet.CertificateCheck(n.internet))
	n.checks.Add(n.updateCheck.Check())
	n.checks.Add(n.webhooks.Check())

	n.serve(untilCanceled("checks", n.checks.Run))
}

// attachSpeechChecks adds the checks of a stream's interpreters and captioner. To know whether
// anyone is speaking, they need the results of the stream's ingest node, which n.alerts collects.
func (n *features) attachSpeechChecks() {
	detector := speech.Detector{Results: n.alerts, Program: n.talkIntervals()}
	n.checks.Add(languages.Interpreters{Store: n.languages.Store, Lives: n.lives, Speech: detector}.Check())
	n.checks.Add(n.captions.CaptionerCheck(detector))
}

func (n *streams) talkIntervals() talks.Intervals {
	return talks.Intervals{Store: n.talks, Library: n.library, StartsByItself: n.calendar.HasCalendar}
}

func (n *features) serverChecks() servers.Cluster {
	return servers.Cluster{
		Data:       n.cfg.Data,
		Agent:      n.agent,
		Lives:      n.lives,
		Catalog:    n.catalog,
		Streams:    n.monitor,
		Controller: n.controller,
		Relay:      n.relay,
	}
}
