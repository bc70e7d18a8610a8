package shape

import "time"

// Notification is one of the caller's notifications. Type determines which optional field is set.
type Notification struct {
	ID             int64                 `json:"id"`
	Type           int64                 `json:"type" doc:"PeerTube notification type. Specific to Shoal are 100 (a new instance is awaiting approval), 101 (a stream has no source), 102 (a stream is silent), 103 (a transcoded rendition was dropped), 104 (a stream's secret links were replaced), 105 (a pulled stream became unlisted), 106 (a former crew member's restream target or source was turned off) and 107 (a track of an upload was left out)."`
	Read           bool                  `json:"read"`
	Video          *NoticedVideo         `json:"video,omitempty"`
	VideoImport    *NoticedImport        `json:"videoImport,omitempty" doc:"An upload or replay that failed to process."`
	VideoBlacklist *NoticedRemoval       `json:"videoBlacklist,omitempty" doc:"The caller's video as it was before a moderator deleted it."`
	Comment        *NoticedComment       `json:"comment,omitempty"`
	Abuse          *NoticedAbuse         `json:"abuse,omitempty"`
	ActorFollow    *NoticedFollow        `json:"actorFollow,omitempty"`
	Registration   *NoticedRegistration  `json:"registration,omitempty"`
	Account        *Actor                `json:"account,omitempty" doc:"The newly registered account."`
	Shoal          *NotificationInstance `json:"shoal,omitempty"`
	CreatedAt      time.Time             `json:"createdAt"`
	UpdatedAt      time.Time             `json:"updatedAt"`
}

// NoticedVideo is a video in a notification.
type NoticedVideo struct {
	ID        int64    `json:"id"`
	UUID      string   `json:"uuid" format:"uuid"`
	ShortUUID string   `json:"shortUUID"`
	Name      string   `json:"name"`
	State     Constant `json:"state"`
	Channel   *Actor   `json:"channel,omitempty"`
}

// NoticedImport is an upload or replay that failed to process.
type NoticedImport struct {
	ID        int64         `json:"id"`
	Video     *NoticedVideo `json:"video,omitempty"`
	TargetURL string        `json:"targetUrl" doc:"The video's title, because uploads and replays have no source URL."`
}

// NoticedRemoval is a video that a moderator deleted.
type NoticedRemoval struct {
	ID    int64        `json:"id"`
	Video NoticedVideo `json:"video"`
}

// NoticedComment is a comment in a notification.
type NoticedComment struct {
	ID       int64        `json:"id"`
	ThreadID int64        `json:"threadId"`
	Account  Actor        `json:"account"`
	Video    NoticedVideo `json:"video"`
	Held     bool         `json:"heldForReview" doc:"Whether the comment is awaiting the caller's approval."`
}

// NoticedAbuse is a report in a notification, with the reported content if that content still
// exists.
type NoticedAbuse struct {
	ID      int64                `json:"id"`
	State   int64                `json:"state" doc:"1 pending, 2 rejected, 3 accepted."`
	Video   *NoticedVideo        `json:"video,omitempty"`
	Comment *NoticedAbuseComment `json:"comment,omitempty"`
	Account *Actor               `json:"account,omitempty"`
}

// NoticedAbuseComment is a comment that was reported.
type NoticedAbuseComment struct {
	ThreadID int64        `json:"threadId"`
	Video    NoticedVideo `json:"video"`
}

// NoticedFollow is a follow in a notification. Either the caller or the instance has a new
// follower, or the instance has automatically followed another instance back.
type NoticedFollow struct {
	ID        int64         `json:"id"`
	Follower  Actor         `json:"follower"`
	State     string        `json:"state" enum:"pending,accepted,rejected"`
	Following NoticedActors `json:"following"`
}

// NoticedActors is the account, channel or instance that is followed in a NoticedFollow.
type NoticedActors struct {
	Type        string `json:"type" enum:"account,channel,instance"`
	Name        string `json:"name"`
	DisplayName string `json:"displayName"`
	Host        string `json:"host"`
}

// NoticedRegistration is a registration request in a notification.
type NoticedRegistration struct {
	ID       int64  `json:"id"`
	Username string `json:"username"`
}

// NotificationInstance is a remote instance whose videos await review.
type NotificationInstance struct {
	Host string `json:"host"`
}

// ReadNotifications lists the notifications to mark as read.
type ReadNotifications struct {
	IDs []int64 `json:"ids" rule:"required,max=1000"`
}

// Notifications are PeerTube's notification settings: 1 for the web UI and 0 for off. PeerTube's
// values 2 and 3 ask for email, which is not supported.
type Notifications struct {
	NewCommentOnMyVideo           *int64 `json:"newCommentOnMyVideo" rule:"min=0,max=3"`
	NewVideoFromSubscription      *int64 `json:"newVideoFromSubscription" rule:"min=0,max=3"`
	AbuseAsModerator              *int64 `json:"abuseAsModerator" rule:"min=0,max=3"`
	VideoAutoBlacklistAsModerator *int64 `json:"videoAutoBlacklistAsModerator" rule:"min=0,max=3" doc:"Videos from a new instance are awaiting approval."`
	BlacklistOnMyVideo            *int64 `json:"blacklistOnMyVideo" rule:"min=0,max=3" doc:"A moderator deleted one of your videos."`
	MyVideoPublished              *int64 `json:"myVideoPublished" rule:"min=0,max=3"`
	MyVideoImportFinished         *int64 `json:"myVideoImportFinished" rule:"min=0,max=3" doc:"An upload or replay failed to process."`
	NewUserRegistration           *int64 `json:"newUserRegistration" rule:"min=0,max=3"`
	CommentMention                *int64 `json:"commentMention" rule:"min=0,max=3" doc:"Someone replied to your comment or mentioned you."`
	NewFollow                     *int64 `json:"newFollow" rule:"min=0,max=3"`
	NewInstanceFollower           *int64 `json:"newInstanceFollower" rule:"min=0,max=3"`
	AutoInstanceFollowing         *int64 `json:"autoInstanceFollowing" rule:"min=0,max=3"`
	AbuseNewMessage               *int64 `json:"abuseNewMessage" rule:"min=0,max=3"`
	AbuseStateChange              *int64 `json:"abuseStateChange" rule:"min=0,max=3"`
	NewPeerTubeVersion            *int64 `json:"newPeerTubeVersion" rule:"min=0,max=3"`
	MyVideoStudioEditionFinished  *int64 `json:"myVideoStudioEditionFinished" rule:"min=0,max=3"`
	MyVideoTranscriptionGenerated *int64 `json:"myVideoTranscriptionGenerated" rule:"min=0,max=3"`
	NewPluginVersion              *int64 `json:"newPluginVersion" rule:"min=0,max=3"`
}

// NotificationsChange is the request to update notification settings. Omitted settings stay
// unchanged.
type NotificationsChange struct{ Notifications }
