package app

import (
	"shoal/cluster/agent"
	"shoal/cluster/floating"
	"shoal/federation/rest"
	"shoal/federation/search"
	"shoal/federation/webhooks"
	"shoal/ingest/capture"
	"shoal/ingest/fallback"
	"shoal/ingest/ladder"
	"shoal/ingest/pull"
	"shoal/internal/admin/alerts"
	"shoal/internal/admin/bucketconfig"
	"shoal/internal/admin/heartbeat"
	"shoal/internal/admin/recovery"
	"shoal/internal/admin/updatecheck"
	"shoal/internal/api/cdn"
	"shoal/internal/catalog/branding"
	"shoal/internal/catalog/grants"
	"shoal/internal/catalog/sharing"
	"shoal/internal/catalog/siteconfig"
	"shoal/internal/catalog/stations"
	"shoal/internal/catalog/streamconfig"
	"shoal/internal/event/calendar"
	"shoal/internal/event/controllink"
	"shoal/internal/event/crew"
	"shoal/internal/event/languages"
	"shoal/internal/event/livecaptions"
	"shoal/internal/live/breaks"
	"shoal/internal/live/capacity"
	"shoal/internal/live/deadair"
	"shoal/internal/live/delay"
	"shoal/internal/live/soundout"
	"shoal/relay/edge"
	"shoal/relay/restream"
	"shoal/relay/volunteer/pool"
	"shoal/segmenter/replay"
)

// streamSettings declares all per-stream settings. The node's stores refuse to write any other.
func streamSettings() []*streamconfig.Declaration {
	return []*streamconfig.Declaration{
		breaks.Declaration,
		calendar.Declaration,
		calendar.ZoneDeclaration,
		capture.Declaration,
		controllink.Link.Declaration,
		deadair.Declaration,
		delay.Declaration,
		fallback.Declaration,
		ladder.Declaration,
		languages.Declaration,
		languages.OpenBroadcastDeclaration,
		livecaptions.Link.Declaration,
		pull.Declaration,
		replay.Declaration,
		restream.Declaration,
		restream.AccountsDeclaration,
		soundout.Declaration,
		stations.ArchiveDeclaration,
		stations.PresenterDeclaration,
		stations.ScheduleDeclaration,
		stations.StationDeclaration,
	}
}

// siteSettings is like streamSettings for the instance-wide settings.
func siteSettings() []*siteconfig.Declaration {
	return []*siteconfig.Declaration{
		agent.VoterDeclaration,
		alerts.Declaration,
		branding.AppearanceDeclaration,
		branding.LogoDeclaration,
		bucketconfig.Declaration,
		capacity.UplinkDeclaration,
		cdn.Declaration,
		crew.Declaration,
		edge.Declaration,
		floating.Declaration,
		floating.EncodersDeclaration,
		grants.ReviewDeclaration,
		heartbeat.Declaration,
		pool.Declaration,
		recovery.LineageDeclaration,
		recovery.LoginDeclaration,
		rest.DefaultChannelDeclaration,
		search.Declaration,
		sharing.Declaration,
		updatecheck.Declaration,
		webhooks.AuthorDeclaration,
	}
}
