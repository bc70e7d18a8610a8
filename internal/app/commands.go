package app

import (
	"slices"
	"strings"

	"shoal/cluster/members"
	"shoal/cluster/session"
	"shoal/cluster/state"
	"shoal/federation/delivery"
	"shoal/federation/follows"
	"shoal/federation/mirrors"
	"shoal/federation/moderation"
	"shoal/federation/notices"
	"shoal/federation/webhooks"
	"shoal/firmware/update/rollout"
	"shoal/internal/admin/streammon"
	"shoal/internal/catalog"
	"shoal/internal/catalog/apitokens"
	"shoal/internal/catalog/attendance"
	"shoal/internal/catalog/avatars"
	"shoal/internal/catalog/comments"
	"shoal/internal/catalog/expiry"
	"shoal/internal/catalog/offline"
	"shoal/internal/catalog/partial"
	"shoal/internal/catalog/playlists"
	"shoal/internal/catalog/plugins"
	"shoal/internal/catalog/podcasts"
	"shoal/internal/catalog/posts"
	"shoal/internal/catalog/redate"
	"shoal/internal/catalog/shortlinks"
	"shoal/internal/catalog/siteconfig"
	"shoal/internal/catalog/stations"
	"shoal/internal/catalog/streamconfig"
	"shoal/internal/catalog/subscriptions"
	"shoal/internal/catalog/tracks"
	"shoal/internal/catalog/withdrawals"
	"shoal/internal/event/eventname"
	"shoal/internal/event/talks"
	"shoal/internal/network/acme"
	"shoal/internal/storage/aircheck"
	"shoal/internal/storage/publishing"
	"shoal/internal/storage/replaylanguages"
	"shoal/internal/storage/replica"
	"shoal/internal/storage/review"
	"shoal/internal/storage/trim"
	"shoal/internal/sys/effect"
	"shoal/internal/sys/effect/precondition"
	"shoal/relay/restream"
)

// commands registers every command and schema of the replicated state.
func commands(version string) *state.Registry {
	reg := state.NewRegistry()
	reg.Program = version
	catalog.Register(reg)
	session.Register(reg)
	acme.Register(reg)
	members.Register(reg)
	members.RegisterRotation(reg)
	replica.Register(reg)
	follows.Register(reg)
	delivery.Register(reg)
	moderation.Register(reg)
	comments.Register(reg)
	posts.Register(reg)
	subscriptions.Register(reg)
	mirrors.Register(reg)
	notices.Register(reg)
	catalog.RegisterFormerOwners(reg)
	follows.RegisterDepartures(reg)
	avatars.Register(reg)
	playlists.Register(reg)
	tracks.Register(reg)
	tracks.RegisterSilence(reg)
	tracks.RegisterPauses(reg)
	podcasts.Register(reg)
	trim.Register(reg)
	trim.RegisterCuts(reg)
	trim.RegisterSplits(reg)
	shortlinks.Register(reg)
	attendance.Register(reg)
	stations.Register(reg)
	plugins.Register(reg)
	webhooks.Register(reg)
	rollout.Register(reg)
	streamconfig.Register(reg)
	catalog.RegisterEvents(reg)
	catalog.RegisterCrew(reg)
	catalog.RegisterReopen(reg)
	siteconfig.Register(reg)
	redate.Register(reg)
	expiry.Register(reg)
	catalog.RegisterWithheld(reg)
	stations.RegisterListening(reg)
	streammon.Register(reg)
	offline.Register(reg)
	talks.Register(reg)
	catalog.RegisterOutcomes(reg)
	catalog.RegisterReplayCaptions(reg)
	talks.RegisterEndings(reg)
	talks.RegisterDetails(reg)
	talks.RegisterRefusals(reg)
	talks.RegisterConsent(reg)
	catalog.RegisterGeneratedTitles(reg)
	publishing.Register(reg)
	apitokens.Register(reg)
	catalog.RegisterDeletions(reg)
	withdrawals.Register(reg)
	catalog.RegisterAudienceMarks(reg)
	offline.RegisterStaging(reg)
	precondition.Register(reg)
	publishing.RegisterOrphans(reg)
	partial.Register(reg)
	replica.RegisterUnexplained(reg)
	trim.RegisterRecuts(reg)
	eventname.Register(reg)
	replaylanguages.Register(reg)
	catalog.RegisterDropouts(reg)
	catalog.RegisterQuotas(reg)
	aircheck.Register(reg)
	review.Register(reg)
	webhooks.RegisterReviews(reg)
	talks.RegisterReviews(reg)
	talks.RegisterScreening(reg)
	catalog.RegisterFormerKeys(reg)
	catalog.RegisterCrewAccounts(reg)
	catalog.RegisterHiddenVideos(reg)
	restream.RegisterPause(reg)
	trim.RegisterRestoredEdits(reg)
	catalog.RegisterUnconfirmed(reg)
	aircheck.RegisterUnconfirmed(reg)
	trim.RegisterHistory(reg)
	markEssential(reg)
	return reg
}

// markEssential lets some commands use the disk space that a node keeps in reserve: those that can
// take content or access away (withdrawals), those that free space, and essentialCommands.
func markEssential(reg *state.Registry) {
	names := slices.Clone(essentialCommands)
	for kind, d := range effect.ByKind(reg) {
		if d.Withdraws.Possible() || d.Withdraws == effect.FreesSpace {
			name, _, _ := strings.Cut(kind, "/") // a kind is "name/version"
			names = append(names, name)
		}
	}
	reg.MarkEssential(names...)
}

// essentialCommands keep streams on the air and let the owner recover when the disk is nearly full.
// Do not list a command that lets visitors or remote instances add data.
var essentialCommands = []string{
	// Starting a node and staying reachable.
	"catalog.secret.create", "redate.shift", "members.node.update", "members.node.drain",
	"acme.file.put", "acme.file.remove", "acme.lock.take", "acme.lock.release",
	// Logging in, and logging what was done.
	"catalog.token.issue", "catalog.token.refresh", "moderation.log.note",
	// Broadcasting.
	"session.live.claim", "session.live.reserve", "session.live.release", "session.live.shadow", "catalog.live.reopen",
	"catalog.session.begin", "catalog.session.end", "catalog.session.end-empty", "catalog.session.rollover",
	"catalog.rehearsal.begin", "catalog.rehearsal.end", "streamconfig.assign",
	"stations.plays.add", "stations.playout.save", "catalog.session.abandon", "catalog.session.resume-saving",
	// Recording that work has ended, so that it is not repeated.
	"catalog.upload.fail", "delivery.outcome.note", "webhooks.attempt",
}
