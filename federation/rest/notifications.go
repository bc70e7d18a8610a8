package rest

import (
	"errors"
	"slices"
	"strconv"
	"strings"

	"shoal/federation/activitypub"
	"shoal/federation/follows"
	"shoal/federation/moderation"
	"shoal/federation/notices"
	"shoal/federation/rest/shape"
	"shoal/internal/api"
	"shoal/internal/catalog"
	"shoal/internal/catalog/auth"
	"shoal/internal/catalog/comments"
)

// This file converts stored notifications (notices.Notice) to PeerTube's form. A Notice has the
// same few fields for every kind. Video is the UUID of the video concerned, if any. Depending on
// the kind, Ref is the ID of a comment, report, follow or registration request, and Name is a
// video's title, a user name or a host.

func (a *API) notificationOperations() []api.Operation {
	return []api.Operation{
		handle(api.Operation{
			ID:      "listNotifications",
			Method:  "GET",
			Path:    "/users/me/notifications",
			Access:  api.User,
			Summary: "List your notifications.",
		}, a.getNotifications),
		handle(api.Operation{
			ID:      "readNotifications",
			Method:  "POST",
			Path:    "/users/me/notifications/read",
			Access:  api.User,
			Summary: "Mark notifications as read.",
		}, a.postRead),
		handle(api.Operation{
			ID:      "readAllNotifications",
			Method:  "POST",
			Path:    "/users/me/notifications/read-all",
			Access:  api.User,
			Summary: "Mark all notifications as read.",
		}, a.postReadAll),
		handle(api.Operation{
			ID:       "updateNotificationSettings",
			Method:   "PUT",
			Path:     "/users/me/notification-settings",
			Access:   api.User,
			Resource: meResource,
			Summary:  "Update your web notification settings. Email notifications are not supported.",
		}, a.putNotificationSettings),
	}
}

// notificationsQuery is PeerTube's query for listing notifications.
type notificationsQuery struct {
	page
	Sort      string  `json:"sort" rule:"line,max=40" default:"-createdAt" doc:"Any value sorts by creation time. Prefix with - for newest first."`
	Unread    *bool   `json:"unread"`
	TypeOneOf []int64 `json:"typeOneOf" rule:"max=50"`
}

// recipient returns the caller as a recipient of notifications.
func (c *call) recipient() notices.Reader {
	return notices.Reader{User: c.User.ID, Name: c.User.Account.Name, Moderates: auth.CanModerate(*c.User)}
}

func (a *API) getNotifications(c *call, q *notificationsQuery, _ *None) (reply shape.Page[shape.Notification], err error) {
	// Old sorts the oldest notification first.
	f := notices.Filter{Old: !strings.HasPrefix(q.Sort, "-"), Start: q.Start, Count: q.Count}
	if q.Unread != nil {
		f.Read = new(!*q.Unread)
	}
	for _, t := range q.TypeOneOf {
		f.Kinds = append(f.Kinds, notices.Kind(t))
	}
	all, total, err := a.Notices.List(c.Context(), c.recipient(), f)
	if err != nil {
		return reply, err
	}
	return tryPageReply(&q.page, total, all, c.notificationOf)
}

func (a *API) postRead(c *call, _ *None, b *shape.ReadNotifications) (None, error) {
	return None{}, a.Notices.Read(c.Context(), c.recipient(), b.IDs...)
}

func (a *API) postReadAll(c *call, _ *None, _ *None) (None, error) {
	return None{}, a.Notices.ReadAll(c.Context(), c.recipient())
}

// notificationOf converts a notification, including the video, comment or other item that it refers
// to, if that item still exists.
func (c *call) notificationOf(n *notices.Notice) (reply shape.Notification, err error) {
	reply = shape.Notification{ID: n.ID, Type: int64(n.Kind), Read: n.Read, CreatedAt: n.At, UpdatedAt: n.At}
	var v *shape.NoticedVideo
	// Look up the notification's video, unless the notification reports that video's deletion.
	if n.Video != "" && n.Kind != notices.Removed {
		const isReport = false
		v, err = c.notificationVideo(n.Video, isReport)
		if err != nil {
			return reply, err
		}
		if v == nil { // deleted or hidden, so the notification has no details
			return reply, nil
		}
	}
	switch n.Kind {
	case notices.NewVideo, notices.NewLive, notices.Ready, notices.NoSource, notices.Silence, notices.RungDropped,
		notices.LinksReplaced, notices.PullUnlisted, notices.Suspended, notices.TrackLeftOut:
		reply.Video = v
	case notices.Failed:
		// PeerTube has no notification for failed processing, so report a failed import. There is
		// no source URL, so the video's title takes its place.
		reply.VideoImport = &shape.NoticedImport{ID: v.ID, Video: v, TargetURL: v.Name}
	case notices.Removed:
		reply.VideoBlacklist = &shape.NoticedRemoval{ID: n.Ref, Video: shape.NoticedVideo{
			UUID: n.Video, ShortUUID: catalog.ShortUUID(n.Video), Name: n.Name, State: shape.Named(shape.States, int64(catalog.Published)),
		}}
	case notices.NewComment, notices.Answer:
		reply.Comment, err = c.notificationComment(n, v)
	case notices.NewReport, notices.ReportJudged, notices.ReportMessage:
		reply.Abuse, err = c.notificationAbuse(n.Ref)
	case notices.NewFollower, notices.NewInstance, notices.FollowedBack:
		reply.ActorFollow, err = c.notificationFollow(n)
	case notices.NewRequest:
		reply.Registration = &shape.NoticedRegistration{ID: n.Ref, Username: n.Name}
	case notices.NewUser:
		account, lookupErr := c.accountOrStub(n.Name)
		reply.Account, err = &account.Actor, lookupErr
	case notices.HostWaiting:
		reply.Shoal = &shape.NotificationInstance{Host: n.Name}
	}
	return reply, err
}

// notificationVideo returns a video's summary, or nil if it is deleted or hidden from the caller. A
// video in an abuse report (isReport) is returned only to a moderator or to a caller who may list
// it, because the reporter may have guessed its ID.
func (c *call) notificationVideo(ref string, isReport bool) (*shape.NoticedVideo, error) {
	v, err := c.api.catalog.Video(c.Context(), ref)
	switch {
	case err != nil:
		return nil, catalog.IgnoreNotFound(err)
	case isReport && !auth.CanModerate(*c.User) && !c.CanList(&v):
		return nil, nil
	case !isReport && auth.CanWatch(*c.User, &v) == auth.Denied:
		return nil, nil
	}
	return &shape.NoticedVideo{
		ID: v.ID, UUID: v.UUID, ShortUUID: catalog.ShortUUID(v.UUID), Name: v.Name,
		State: shape.Named(shape.States, int64(v.State)), Channel: new(c.channelOf(&v.Channel).Actor),
	}, nil
}

// notificationComment describes the comment in a notification. It returns nil if the comment was
// deleted.
func (c *call) notificationComment(n *notices.Notice, v *shape.NoticedVideo) (*shape.NoticedComment, error) {
	comment, err := c.api.Remarks.Comment(c.Context(), n.Ref)
	if errors.Is(err, comments.ErrNotFound) || comment.State == comments.Deleted {
		return nil, nil // deleted since the list was read
	}
	return &shape.NoticedComment{
		ID:       comment.ID,
		ThreadID: comment.Thread,
		Account:  c.accountActor(c.commentAuthor(&comment.Author)),
		Video:    *v,
		Held:     comment.State == comments.Held,
	}, err
}

// notificationAbuse describes the report in a notification, with the reported content if the caller
// may see it.
func (c *call) notificationAbuse(id int64) (*shape.NoticedAbuse, error) {
	report, err := c.api.Moderator.Moderation.ReportByID(c.Context(), id)
	if err != nil {
		return nil, err
	}
	const isReport = true
	reply := &shape.NoticedAbuse{ID: report.ID, State: int64(report.State)}
	switch report.About.Kind {
	case moderation.OfVideo:
		reply.Video, err = c.notificationVideo(report.About.Ref, isReport)
	case moderation.OfComment:
		commentID, _ := strconv.ParseInt(report.About.Ref, 10, 64) // Ref is a formatted number
		comment, lookupErr := c.api.Remarks.Comment(c.Context(), commentID)
		if errors.Is(lookupErr, comments.ErrNotFound) {
			return reply, nil
		}
		v, err := c.notificationVideo(report.About.Video, isReport)
		if v != nil {
			reply.Comment = &shape.NoticedAbuseComment{ThreadID: comment.Thread, Video: *v}
		}
		return reply, errors.Join(lookupErr, err)
	case moderation.OfAccount:
		a, lookupErr := c.accountOrStub(report.About.Account)
		reply.Account, err = &a.Actor, lookupErr
	}
	return reply, err
}

// notificationFollow describes the follow in a notification. In the Notice, Who is the remote actor
// and Name is the local instance, account or channel.
func (c *call) notificationFollow(n *notices.Notice) (*shape.NoticedFollow, error) {
	remote, err := c.accountOrStub(n.Who)
	if err != nil {
		return nil, err
	}
	// This instance has automatically followed a remote instance back, so it is the follower. In
	// all other cases, the remote actor is the follower.
	if n.Kind == notices.FollowedBack {
		instance, err := c.accountOrStub(activitypub.InstanceName)
		return &shape.NoticedFollow{
			ID: n.Ref, Follower: instance.Actor, State: followStates[follows.State(n.State)],
			Following: shape.NoticedActors{Type: "instance", Name: remote.Name, DisplayName: remote.Name, Host: remote.Host},
		}, err
	}
	reply := &shape.NoticedFollow{
		ID: n.Ref, Follower: remote.Actor, State: followStates[follows.State(n.State)],
		Following: shape.NoticedActors{Type: "instance", Name: n.Name, DisplayName: n.Name, Host: c.Origin.Host},
	}
	if n.Name == activitypub.InstanceName {
		return reply, nil
	}
	// The name is that of an account or else of a channel.
	reply.Following.Type = "account"
	a, err := c.api.catalog.Account(c.Context(), n.Name)
	if errors.Is(err, catalog.ErrNotFound) {
		var ch catalog.Channel
		ch, err = c.api.catalog.Channel(c.Context(), n.Name)
		reply.Following.Type, a.DisplayName = "channel", ch.DisplayName
	}
	reply.Following.DisplayName = a.DisplayName
	return reply, err
}

// notificationSetting is one of PeerTube's notification settings, with the kinds of notification
// that it controls. If the list of kinds is empty, Shoal never sends such notifications.
type notificationSetting struct {
	name string
	// value is the address of the setting's field, which is a *int64 that is nil if it was omitted.
	value **int64
	kinds []notices.Kind
}

// notificationSettingFields lists the notification settings, each with a pointer to its field in
// the given struct.
func notificationSettingFields(n *shape.Notifications) []notificationSetting {
	return []notificationSetting{
		{"newCommentOnMyVideo", &n.NewCommentOnMyVideo, []notices.Kind{notices.NewComment}},
		{"newVideoFromSubscription", &n.NewVideoFromSubscription, []notices.Kind{notices.NewVideo, notices.NewLive}},
		{"abuseAsModerator", &n.AbuseAsModerator, []notices.Kind{notices.NewReport}},
		{"videoAutoBlacklistAsModerator", &n.VideoAutoBlacklistAsModerator, []notices.Kind{notices.HostWaiting}},
		{"blacklistOnMyVideo", &n.BlacklistOnMyVideo, []notices.Kind{notices.Removed}},
		{"myVideoPublished", &n.MyVideoPublished, []notices.Kind{notices.Ready}},
		{"myVideoImportFinished", &n.MyVideoImportFinished, []notices.Kind{notices.Failed}},
		{"newUserRegistration", &n.NewUserRegistration, []notices.Kind{notices.NewRequest, notices.NewUser}},
		{"commentMention", &n.CommentMention, []notices.Kind{notices.Answer}},
		{"newFollow", &n.NewFollow, []notices.Kind{notices.NewFollower}},
		{"newInstanceFollower", &n.NewInstanceFollower, []notices.Kind{notices.NewInstance}},
		{"autoInstanceFollowing", &n.AutoInstanceFollowing, []notices.Kind{notices.FollowedBack}},
		{"abuseNewMessage", &n.AbuseNewMessage, []notices.Kind{notices.ReportMessage}},
		{"abuseStateChange", &n.AbuseStateChange, []notices.Kind{notices.ReportJudged}},
		{"newPeerTubeVersion", &n.NewPeerTubeVersion, nil},
		{"myVideoStudioEditionFinished", &n.MyVideoStudioEditionFinished, nil},
		{"myVideoTranscriptionGenerated", &n.MyVideoTranscriptionGenerated, nil},
		{"newPluginVersion", &n.NewPluginVersion, nil},
	}
}

// The bits of a notification setting's value.
const (
	notifyWeb   = 1
	notifyEmail = 2 // not supported
)

// notificationSettings returns the caller's notification settings. The store keeps only the kinds
// that a user has turned off ("unwanted").
func (c *call) notificationSettings() (*shape.Notifications, error) {
	unwanted, err := c.api.Notices.Unwanted(c.Context(), c.User.ID)
	s := &shape.Notifications{}
	for _, item := range notificationSettingFields(s) {
		// A setting's kinds are turned off together, so checking the first one is enough.
		value := int64(0)
		if len(item.kinds) > 0 && !slices.Contains(unwanted, item.kinds[0]) {
			value = notifyWeb
		}
		*item.value = &value
	}
	return s, err
}

func (a *API) putNotificationSettings(c *call, _ *None, b *shape.NotificationsChange) (None, error) {
	unwanted, err := a.Notices.Unwanted(c.Context(), c.User.ID)
	if err != nil {
		return None{}, err
	}
	for _, item := range notificationSettingFields(&b.Notifications) {
		value := *item.value
		if value == nil {
			continue
		}
		if *value&notifyEmail != 0 {
			return None{}, api.Invalid(item.name, "must be 0 or 1 because email notifications are not supported")
		}
		unwanted = slices.DeleteFunc(unwanted, func(k notices.Kind) bool { return slices.Contains(item.kinds, k) })
		if *value == 0 {
			unwanted = append(unwanted, item.kinds...)
		}
	}
	return None{}, a.Notices.SetUnwanted(c.Context(), c.User.ID, unwanted)
}
