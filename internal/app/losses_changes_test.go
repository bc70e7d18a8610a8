package app_test

import (
	"fmt"
	"strings"
	"time"

	"golang.org/x/net/webdav"

	"shoal/internal/catalog"
)

// furnish creates what the changes cannot create themselves.
func (s *lossSite) furnish() {
	member, second := s.addUser("member", catalog.RegularUser), s.addUser("second", catalog.Admin)
	s.users = map[string]adminClient{
		"": s.adminClient, "member": member.adminClient, "second": second.adminClient, "guest": s.guest(),
	}
	channel := member.field("id", "POST", "/../video-channels", `{"name":"boats","displayName":"Boats"}`)
	track := member.field("uuid", "POST", "/../videos/live", `{"name":"Shanty","channelId":`+channel+`,"privacy":1,"saveReplay":true}`)
	eve := s.addUser("eve", catalog.RegularUser)
	spam := eve.field("id", "POST", "/../video-channels", `{"name":"spam","displayName":"Spam"}`)
	eve.must("POST", "/../videos/live", `{"name":"Spam","channelId":`+spam+`,"privacy":1}`, nil)
	folder := s.newReceiver(&webdav.Handler{FileSystem: webdav.NewMemFS(), LockSystem: webdav.NewMemLS()})
	s.values = map[string]string{
		"replay":   s.replay(),
		"replayID": s.field("id", "GET", "/../videos/"+s.replay(), ""),
		"track":    member.recordStream(s.node, track),
		"day":      time.Now().AddDate(0, 0, 7).Format(time.DateOnly),
		"other":    s.startBroadcast(),
		"live":     s.startBroadcast(),
		"member":   strings.TrimPrefix(member.path, "/../users/"),
		"second":   strings.TrimPrefix(second.path, "/../users/"),
		"receiver": s.newReceiver(replyOK).URL,
		"folder":   folder.URL,
		"rtmp":     s.node.Addr("rtmp").String(),
		"plugin":   strings.TrimPrefix(s.installPlugin("removed"), "/plugins/"),
		"mail":     fmt.Sprintf(`"host":"127.0.0.1","port":%d,"security":"none","from":"shoal@example.org"`, s.mail().Port),
	}
	s.covered["installPlugin"], s.covered["setUp"] = true, true
}

const (
	longPassword = `"password":"a long password"`
	scheduleOf   = `{"timeZone":"UTC","slots":[{"name":"Music",` + allDay + `,"playlist":"$music"}]}`
)

// changes run in order, before the edits in editables.
var changes = []change{
	// Streams.
	{op: "createLive", body: `{"name":"Hall","channelId":1,"privacy":1,"permanentLive":true}`, keep: "hall=uuid"},
	{op: "rotateKey", args: "$hall", takes: "stream_key"},
	{op: "putStreamTimeZone", args: "$hall", body: `{"timeZone":"Europe/Paris"}`},
	{op: "putStreamCalendar", args: "$hall", body: nextWeek},
	{op: "skipBroadcast", args: "$hall", body: `{"start":"${day}T18:00:00Z"}`, takes: "live_schedule"},
	{op: "updateLive", args: "$hall", body: `{"rehearsal":true}`},
	{op: "goLive", args: "$hall"},
	{op: "cancelGoLive", args: "$hall"},
	{op: "reportWaitingViewer", args: "$hall", body: `{"sessionId":"abcdefgh"}`},
	{op: "updateVideo", args: "$hall", body: `{"privacy":5,"videoPasswords":["open sesame"]}`},
	{op: "unlockLive", args: "$hall", body: `{"password":"open sesame"}`, as: "guest", takes: "signing_keys"}, // creates the first one,
	{op: "createVideoToken", args: "$hall", body: `{}`},
	{op: "putControlSetting", args: "$live", body: `{}`, keep: "control=key"},
	{op: "controlBreak", args: "$control"},
	{op: "controlResume", args: "$control", takes: "stream_config"},
	{op: "putTalks", args: "$live", body: `{"talks":[` + oneTalk + `"title":"Opening"},` + secondTalk + `}]}`},
	{op: "startTalk", args: "$live", body: `{"talk":"a"}`},
	{op: "controlNextTalk", args: "$control"},
	// Withdrawals ask nothing.
	{
		op:   "putTalks",
		args: "$live",
		body: `{"revision":1,"talks":[` + oneTalk + `"title":"Opening"},` + secondTalk + `,"doNotRecord":true}]}`,
	},
	{op: "putRestreamSetting", args: "$live", body: `{"targets":[{"url":"rtmp://$rtmp/live","key":"absent"}]}`},
	{op: "updateVideo", args: "$live", body: `{"privacy":3}`, takes: "restream"},
	{op: "controlEnd", args: "$control"},
	{op: "endLive", args: "$other"},

	// A station, its music and a fallback.
	{op: "createLive", body: `{"name":"Radio","channelId":1,"privacy":1,"permanentLive":true,"saveReplay":false}`, keep: "radio=uuid"},
	{op: "putStationSetting", args: "$radio", body: `{}`},
	{op: "addPresenter", args: "$radio", body: `{"name":"Ada"}`, keep: "presenter=id"},
	{op: "deletePresenter", args: "$radio $presenter", takes: "presenter stream_config"},
	{op: "clearRefusals", args: "$radio"},
	{op: "publishOnlyShows", args: "$radio"},
	{op: "createPlaylist", body: `{"displayName":"Music","privacy":1,"videoChannelId":1}`, keep: "music=uuid"},
	{op: "addToPlaylist", args: "$music", body: `{"videoId":"$replay"}`, keep: "element=id"},
	{op: "addToPlaylist", args: "$music", body: `{"videoId":"$track"}`},
	{op: "putScheduleSetting", args: "$radio", body: scheduleOf},
	{op: "reorderPlaylist", args: "$music", body: `{"startPosition":1,"insertAfterPosition":2}`},
	{op: "removeFromPlaylist", args: "$music $element", takes: "playlist_video"},
	{op: "createPlaylist", body: `{"displayName":"Loop","privacy":1,"videoChannelId":1}`, keep: "loop=uuid"},
	{op: "addToPlaylist", args: "$loop", body: `{"videoId":"$replay"}`, keep: "element=id"},
	{op: "putFallbackSetting", args: "$hall", body: `{"playlist":"$loop"}`},
	{op: "removeFromPlaylist", args: "$loop $element", takes: "playlist_video", asks: "playout"},
	{op: "addToPlaylist", args: "$loop", body: `{"videoId":"$replay"}`},
	{op: "removeTracks", args: "$loop", body: `{"ids":[$replayID]}`, takes: "playlist_video", asks: "playout"},
	{op: "addToPlaylist", args: "$loop", body: `{"videoId":"$replay"}`},
	{op: "deletePlaylist", args: "$loop", asks: "playout"},

	// What belongs to a video.
	{op: "putCaption", args: "$replay fr", body: "WEBVTT\n\n00:01.000 --> 00:02.000\nBonjour\n"},
	{op: "deleteCaption", args: "$replay fr", asks: "captions"},
	{op: "addShortLink", args: "$replay", body: `{"name":"concert"}`},
	{op: "deleteShortLink", args: "$replay concert", takes: "short_link"},
	{op: "addView", args: "$replay", body: `{"currentTime":1}`},
	{op: "rateVideo", args: "$replay", body: `{"rating":"like"}`},
	{op: "updateVideo", args: "$replay", body: `{"commentsPolicy":3}`},
	{op: "createThread", args: "$replay", body: `{"text":"Bravo"}`, as: "member", keep: "comment=id"},
	{op: "approveComment", args: "$replay $comment"},
	{op: "answerComment", args: "$replay $comment", body: `{"text":"Thanks"}`},
	{op: "deleteComment", args: "$replay $comment"},
	{op: "reportAbuse", body: `{"reason":"Spam","account":{"id":1}}`, as: "member", keep: "report=id"},
	{op: "addAbuseMessage", args: "$report", body: `{"message":"Where?"}`, keep: "message=id"},
	{op: "deleteAbuseMessage", args: "$report $message", takes: "moderation_message"},
	{op: "deleteAbuse", args: "$report", takes: "moderation_report"},
	{op: "connectDestination", body: `{"kind":"webdav","url":"$folder","username":"u","password":"p"}`, keep: "destination=id"},
	{op: "publishVideos", args: "$destination", body: `{"videos":["$replay"],"action":"replace"}`},
	{op: "disconnectDestination", args: "$destination", takes: "publishing_destination publishing_copy publishing_account"},

	// Images.
	{op: "pickInstanceAvatar", body: "image in avatarfile"},
	{op: "deleteInstanceAvatar", takes: "face"},
	{op: "pickInstanceBanner", body: "image in bannerfile"},
	{op: "deleteInstanceBanner", takes: "face"},
	{op: "pickMyAvatar", body: "image in avatarfile"},
	{op: "deleteMyAvatar", takes: "face"},
	{op: "pickChannelAvatar", args: "boats", body: "image in avatarfile"},
	{op: "deleteChannelAvatar", args: "boats", takes: "face"},
	{op: "pickChannelBanner", args: "boats", body: "image in bannerfile"},
	{op: "deleteChannelBanner", args: "boats", takes: "face"},

	// The site.
	{op: "createStoredBackup"},
	{op: "checkNodes"},
	{op: "retryDeliveries"},
	{op: "removePlugin", args: "$plugin", takes: "plugin"},
	{op: "createAPIToken", body: `{"name":"Script"}`, keep: "token=id"},
	{op: "revokeAPIToken", args: "$token", takes: "api_token API_token"},
	{op: "createJoinToken", body: `{"role":"media","ttl":3600}`, keep: "join=id"},
	{op: "revokeJoinToken", args: "$join", takes: "member_token join_token"},
	{op: "inviteRelay", body: `{"name":"Library"}`, keep: "relay=id"},
	{op: "revokeRelay", args: "$relay", takes: "relay site_config"},
	{op: "openHallCheck"},
	{op: "closeHallCheck", takes: "hall_check site_config"},
	{op: "createWebhook", body: `{"name":"Bot","url":"$receiver","events":["stream.ended"]}`, keep: "webhook=id"},
	{op: "testWebhook", args: "$webhook"},
	{op: "rotateWebhookSecret", args: "$webhook", takes: "webhook"},
	{op: "deleteWebhook", args: "$webhook", takes: "webhook site_config"},
	{op: "testEmail", body: `{$mail,"to":["root@example.org"],"repeatMinutes":60}`},
	{op: "blockServer", body: `{"host":"spam.example"}`},
	{op: "unblockServer", args: "spam.example", takes: "moderation_block"},
	{op: "blockAccount", body: `{"accountName":"eve@spam.example"}`},
	{op: "unblockAccount", args: "eve@spam.example", takes: "moderation_block"},

	// A user's own things.
	{op: "muteServer", body: `{"host":"spam.example"}`},
	{op: "unmuteServer", args: "spam.example", takes: "moderation_block"},
	{op: "muteAccount", body: `{"accountName":"member"}`},
	{op: "unmuteAccount", args: "member", takes: "moderation_block"},
	{op: "subscribe", body: `{"uri":"boats"}`},
	{op: "unsubscribe", args: "boats", takes: "subscription"},
	{op: "renewFeedToken", takes: "feed"},
	{op: "readNotifications", body: `{"ids":[1]}`},
	{op: "readAllNotifications"},
	{op: "changePassword", body: `{"current":"a long password","new":"another password"}`, as: "member", takes: "password"},
	{op: "logIn", body: `{"username":"member","password":"another password"}`, as: "member"},
	{op: "refreshSession", as: "member"},

	// Accounts and crews.
	{op: "createUser", body: `{"username":"spammer",` + longPassword + `}`, keep: "spammer=id"},
	{op: "blockUser", args: "$spammer", body: `{}`, takes: "user password"},
	{op: "unblockUser", args: "$spammer"},
	{op: "setModerationRules", body: `{"registration":"open","mostUsers":100,"newHosts":false}`},
	{op: "register", body: `{"username":"visitor",` + longPassword + `}`, as: "guest"},
	{op: "setModerationRules", body: `{"registration":"approval","mostUsers":100,"newHosts":false}`},
	{
		op:   "requestRegistration",
		body: `{"username":"one","registrationReason":"Boats",` + longPassword + `}`,
		as:   "guest",
		keep: "request=id",
	},
	{op: "acceptRegistration", args: "$request", body: `{}`},
	{
		op:   "requestRegistration",
		body: `{"username":"two","registrationReason":"Boats",` + longPassword + `}`,
		as:   "guest",
		keep: "request=id",
	},
	{op: "rejectRegistration", args: "$request", body: `{}`},
	{op: "deleteRegistration", args: "$request", takes: "moderation_request"},
	{op: "createChannel", body: `{"name":"sails","displayName":"Sails"}`, keep: "sails=id"},
	{op: "createLive", body: `{"name":"Regatta","channelId":$sails,"privacy":1}`, keep: "regatta=uuid"},
	{op: "inviteCollaborator", args: "sails", body: `{"accountHandle":"member"}`, keep: "crew=id"},
	{op: "rejectCollaboration", args: "sails $crew", as: "member", takes: "crew"},
	{op: "inviteCollaborator", args: "sails", body: `{"accountHandle":"member"}`, keep: "crew=id"},
	{op: "acceptCollaboration", args: "sails $crew", as: "member"},
	{op: "removeCollaborator", args: "sails $crew", takes: "crew stream_key"},
	{op: "createCrewLink", args: "sails"},
	{op: "listCrewLinks", args: "sails", keep: "link=id"},
	{op: "deleteCrewLink", args: "sails $link", takes: "invitation site_config"},
	{op: "createCrewLink", args: "sails", keep: "link=token"},
	{op: "checkCrewLink", args: "sails", body: `{"token":"$link"}`, as: "guest"},
	{
		op:    "registerWithCrewLink",
		args:  "sails",
		body:  `{"token":"$link","username":"invited",` + longPassword + `}`,
		as:    "guest",
		takes: usedLink,
	},
	{op: "logOut", as: "guest"},
	{op: "createCrewLink", args: "sails", keep: "link=token"},
	{op: "acceptCrewLink", args: "sails", body: `{"token":"$link"}`, as: "member", takes: usedLink},

	// An administrator's departure. The block asks nothing, although it ends as much.
	{op: "createWebhook", body: `{"name":"Chat","url":"$receiver","events":["stream.started"]}`, as: "second"},
	{op: "putHeartbeatSiteSetting", body: `{"url":"$receiver"}`, as: "second"},
	{op: "sendHeartbeat"},
	{
		op:    "putEmailSiteSetting",
		body:  `{$mail,"to":["author@example.org","root@example.org","2@example.org"],"repeatMinutes":60}`,
		as:    "second",
		takes: "mail_server",
	},
	{op: "updateUser", args: "$second", body: `{"role":2}`, takes: "administrator moderator", asks: "alert_recipient heartbeat webhook"},
	{op: "updateUser", args: "$second", body: `{"role":0}`},
	{op: "logIn", body: `{"username":"second",` + longPassword + `}`, as: "second"},
	{op: "createWebhook", body: `{"name":"Alarm","url":"$receiver","events":["stream.started"]}`, as: "second"},
	{op: "blockAndReport", args: "$second", body: `{}`, takes: "user password administrator moderator webhook"},

	// Deletions. The member's video is the station's last track.
	{op: "putFallbackSetting", args: "$regatta", body: `{"video":"$track"}`},
	{op: "createPlaylist", body: `{"displayName":"Favorites","privacy":3}`, as: "member"},
	{op: "deleteUser", args: "$member", takes: "user password crew", asks: "channel playlist playout stream_key video"},
	{op: "deleteChannel", args: "sails", takes: "crew", asks: "stream"},
	{op: "deleteVideo", args: "$radio"},
	{op: "purgeAccount", args: "eve", body: `{"block":true}`, takes: "user password", asks: "stream"},
}

const (
	secondTalk = `{"id":"b","start":"2100-01-01T11:00:00Z","end":"2100-01-01T12:00:00Z","title":"Closing"`
	nextWeek   = `{"timeZone":"UTC","times":[{"repeat":"once","date":"$day","start":"18:00","end":"19:00"}]}`
	usedLink   = "invitation site_config"
)

// editTakes is change.takes for the edits in editables. That of a setting also includes its kind of grant.
var editTakes = map[string]string{
	"updateVideo":         "video_password video_tag",
	"putEmailSiteSetting": "mail_server",
	"putPullSetting":      "source_audio",
	"putStreamCalendar":   "calendar",
	"putTalks":            "talk_program",
	"setBucket":           "bucket",
	"updateWebhook":       "webhook",
	"updateUser":          "moderator password",
}

// changesNotRun lists the remaining operations, by the reason why the test does not run them.
var changesNotRun = map[string]string{
	"They act on a machine, and not on the replicated state.": `rebootBoard shutDownBoard discardBundle downloadBundle uploadBundle
		setBoardClock setBoardNetwork changeInternet changeNetworkSettings confirmNetworkSettings setUpUsbDisk forgetDisk applyBucket
		setHallBudget deleteHallBudget measureHall testLine liftAudienceLimit confirmClock`,
	"They only read, although they are a POST.": `getInterpreterStatus getPresenterStatus chooseServer previewTimeline readProgram
		importTalks testBucket checkForUpdate`,
	"They work only on a new server.": `claimAppliance becomeRelay joinCluster startPairing restoreBackup restoreStoredBackup
		confirmGrants`,
	"They need several nodes, or an appliance.": `addNode removeNode drainNode undrainNode promoteNode chooseVoter takeOver revokeNodes
		dismissRevocation takeOverRestream startRollout forceRollout cancelRollout`,
	"They need a remote instance.": `followInstances unfollowInstance acceptFollower rejectFollower removeFollower updateRedundancy
		passAbuse acceptHost rejectHost refreshSearchIndex refreshChannels publishLive withdrawDestination`,
	"They need ffmpeg.": `uploadVideo beginUpload continueUpload cancelUpload
		createTranscoding addTracks editTracks`,
	"They need a station on the air.": `startPlayout disconnectSource queueTrack unqueueTrack skipTrack createArchiveEpisode`,
	"They need a recorded event.": `editTimeline moveCut finishReview decideTalk mergeProgram deleteReplayLanguage reopenLive
		extendBroadcast controlGoLive`,
	"They only dismiss a problem, or begin or end a login.": `dismissCheck dismissProblem createToken revokeToken`,
	"TestGrantsAfterEvents covers what it calls.":           `revokeGrant`,
}
