package activitypub

import "shoal/federation/ldsig"

// The @context values of outgoing documents, as PeerTube writes them. An activity uses the context
// of its object.
var (
	contextPlain = ldsig.Context()
	contextActor = ldsig.Context("playlists", "support", "lemmy", "postingRestrictedToMods", "icons", "toot", "discoverable", "indexable")
	contextVideo = ldsig.Context("Hashtag", "category", "licence", "subtitleLanguage", "automaticallyGenerated", "sensitive", "language",
		"identifier", "isLiveBroadcast", "liveSaveReplay", "permanentLive", "latencyMode", "dvrWindow", "Infohash",
		"tileWidth", "tileHeight", "tileDuration", "aspectRatio", "uuid", "originallyPublishedAt", "schedules", "startDate",
		"uploadDate", "embedUrl", "hasParts", "views", "state", "size", "fps", "commentsEnabled", "canReply", "commentsPolicy",
		"downloadEnabled", "waitTranscoding", "support", "likes", "dislikes", "shares", "comments", "PropertyValue", "value")
	contextNote        = ldsig.Context("Hashtag", "sensitive", "replyApproval")
	contextCache       = ldsig.Context("expires", "CacheFile", "size", "fps")
	contextView        = ldsig.Context("WatchAction", "InteractionCounter", "interactionType", "userInteractionCount")
	contextWatchAction = ldsig.Context("WatchAction", "startTimestamp", "endTimestamp", "uuid", "actionStatus", "watchSections",
		"addressRegion", "addressCountry")
	contextPlaylist = ldsig.Context("Playlist", "PlaylistElement", "position", "startTimestamp", "stopTimestamp", "uuid")
	contextFlag     = ldsig.Context("Hashtag", "startAt", "endAt")
	contextReply    = ldsig.Context("ApproveReply", "RejectReply")
)
