package rest

import (
	"context"

	"shoal/federation/activitypub"
	"shoal/federation/inbox"
	"shoal/federation/rest/shape"
	"shoal/internal/catalog/playlists"
)

// getStats returns the instance's statistics in PeerTube's format.
func (a *API) getStats(c *call, _ *None, _ *None) (shape.Stats, error) {
	counts, err := a.catalog.Stats(c.Context())
	if err != nil {
		return shape.Stats{}, err
	}
	stats := shape.Stats{
		TotalUsers:               counts.Users,
		TotalAdmins:              counts.Admins,
		TotalModerators:          counts.Moderators,
		TotalLocalVideos:         counts.Videos,
		TotalVideos:              counts.Videos + counts.RemoteVideos,
		TotalLocalVideoViews:     counts.Views,
		TotalLocalVideoFilesSize: counts.Bytes,
		TotalLocalVideoChannels:  counts.Channels,
	}
	moderationCounts, err := a.Moderator.Moderation.Stats(c.Context())
	if err != nil {
		return stats, err
	}
	stats.TotalAbuses, stats.TotalAbusesProcessed = moderationCounts.Reports, moderationCounts.ReportsProcessed
	stats.TotalRegistrationRequests = moderationCounts.Requests
	stats.TotalRegistrationRequestsProcessed = moderationCounts.RequestsProcessed
	if a.InboxStats != nil {
		addInboxStats(&stats, a.InboxStats())
	}
	if stats.VideosRedundancy, err = a.mirrorStats(c.Context()); err != nil {
		return stats, err
	}
	if stats.TotalVideoComments, stats.TotalLocalVideoComments, err = a.Remarks.Count(c.Context()); err != nil {
		return stats, err
	}
	// Only the total is needed, so request the smallest page.
	_, stats.TotalLocalPlaylists, err = a.Playlists.List(c.Context(), playlists.Filter{LocalOnly: true, Count: 1})
	if err != nil {
		return stats, err
	}
	if a.Follows == nil {
		return stats, nil
	}
	stats.TotalInstanceFollowers, stats.TotalInstanceFollowing, err = a.Follows.Count(c.Context(), activitypub.InstanceName)
	return stats, err
}

// mirrorStats reports all mirrors under PeerTube's "manual" strategy, with one playlist per video.
func (a *API) mirrorStats(ctx context.Context) ([]shape.Redundancies, error) {
	if a.Mirrors == nil {
		return []shape.Redundancies{}, nil
	}
	n, err := a.Mirrors.CountMirrored(ctx)
	r := shape.Redundancies{Strategy: "manual", TotalVideos: n, TotalVideoFiles: n}
	if a.MirrorBytes != nil {
		r.TotalUsed = a.MirrorBytes()
	}
	return []shape.Redundancies{r}, err
}

// addInboxStats adds the counts of received ActivityPub activities.
func addInboxStats(s *shape.Stats, in inbox.Stats) {
	count := func(kind string) (successes, errors int) { return in.Successes[kind], in.Errors[kind] }
	s.TotalCreateMessagesSuccesses, s.TotalCreateMessagesErrors = count(activitypub.TypeCreate)
	s.TotalUpdateMessagesSuccesses, s.TotalUpdateMessagesErrors = count(activitypub.TypeUpdate)
	s.TotalDeleteMessagesSuccesses, s.TotalDeleteMessagesErrors = count(activitypub.TypeDelete)
	s.TotalFollowMessagesSuccesses, s.TotalFollowMessagesErrors = count(activitypub.TypeFollow)
	s.TotalAcceptMessagesSuccesses, s.TotalAcceptMessagesErrors = count(activitypub.TypeAccept)
	s.TotalRejectMessagesSuccesses, s.TotalRejectMessagesErrors = count(activitypub.TypeReject)
	s.TotalAnnounceMessagesSuccesses, s.TotalAnnounceMessagesErrors = count(activitypub.TypeAnnounce)
	s.TotalUndoMessagesSuccesses, s.TotalUndoMessagesErrors = count(activitypub.TypeUndo)
	s.TotalLikeMessagesSuccesses, s.TotalLikeMessagesErrors = count(activitypub.TypeLike)
	s.TotalDislikeMessagesSuccesses, s.TotalDislikeMessagesErrors = count(activitypub.TypeDislike)
	s.TotalFlagMessagesSuccesses, s.TotalFlagMessagesErrors = count(activitypub.TypeFlag)
	s.TotalViewMessagesSuccesses, s.TotalViewMessagesErrors = count(activitypub.TypeView)
	s.TotalApproveReplyMessagesSuccesses, s.TotalApproveReplyMessagesErrors = count(activitypub.TypeApproveReply)
	s.TotalRejectReplyMessagesSuccesses, s.TotalRejectReplyMessagesErrors = count(activitypub.TypeRejectReply)
	for _, n := range in.Successes {
		s.TotalMessagesSuccesses += n
	}
	for _, n := range in.Errors {
		s.TotalMessagesErrors += n
	}
	s.TotalMessagesProcessed = s.TotalMessagesSuccesses + s.TotalMessagesErrors
	s.TotalMessagesWaiting = in.Waiting
	s.ActivityPubMessagesProcessedPerSecond = float64(s.TotalMessagesProcessed) / max(in.Uptime.Seconds(), 1)
}
