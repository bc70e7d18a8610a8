package rest

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	"shoal/federation/activitypub"
	"shoal/federation/follows"
	"shoal/federation/moderation"
	"shoal/federation/notices"
	"shoal/internal/catalog"
	"shoal/internal/testkit/assert"
)

// TestNotifications triggers and reads a notification of each kind.
func TestNotifications(t *testing.T) {
	t.Parallel()
	s := newFixture(t)
	const mine = "/api/v1/users/me/notifications"
	v := s.createStream("alice")
	base := "/api/v1/videos/" + v.UUID
	s.do("bob", "POST", base+"/comment-threads", jsonObject{"text": "Bravo"}).want(200)
	s.do("alice", "POST", base+"/comments/1", jsonObject{"text": "Thank you"}).want(200)
	s.do("bob", "GET", mine, nil).want(200).wantFields("total", 1, "data.0.type", int(notices.Answer), "data.0.read", false, "data.0.comment.id", 2,
		"data.0.comment.threadId", 1, "data.0.comment.account.name", "alice", "data.0.comment.video.uuid", v.UUID)
	s.endWithReplay(v, s.begin(v))
	for _, local := range []string{"alice", "alice_channel", activitypub.InstanceName} {
		at := "https://a.example/" + local
		_, err := s.flows.Followed(t.Context(), follows.Actor{URL: at, Name: "bea", Inbox: at}, local, at+"/follow", follows.Accepted)
		assert.NoError(t, err)
	}
	const back = "https://a.example/" + activitypub.InstanceName
	_, err := s.flows.Follows.Follow(t.Context(), follows.Actor{URL: back, Name: "bea", Inbox: back}, activitypub.InstanceName)
	assert.NoError(t, err)
	all := s.do("alice", "GET", mine, nil).want(200)
	all.wantFields("total", 4, "data.0.actorFollow.following.type", "channel", "data.0.actorFollow.follower.host", "a.example", "data.0.actorFollow.state", "accepted",
		"data.1.actorFollow.following.type", "account", "data.1.actorFollow.following.displayName", "alice", "data.2.type", int(notices.Ready),
		"data.2.video.name", "Concert", "data.2.video.channel.name", "alice_channel", "data.3.comment.heldForReview", false)
	s.do("alice", "POST", mine+"/read", jsonObject{"ids": []any{all.at("data.0.id"), all.at("data.3.id"), 4711}}).want(204)
	s.do("alice", "GET", mine+"?unread=true&count=0", nil).want(200).wantFields("total", 2, "data.0", nil)
	s.do("alice", "GET", mine+"?unread=false&sort=createdAt&count=1", nil).want(200).wantFields("total", 2, "data.0.type", int(notices.NewComment), "data.1", nil)
	s.do("alice", "GET", fmt.Sprintf("%s?typeOneOf=%d&typeOneOf=%d", mine, notices.Ready, notices.NewLive), nil).want(200).wantFields("total", 1)
	s.do("alice", "POST", mine+"/read-all", nil).want(204)
	s.do("alice", "GET", mine+"?unread=true", nil).want(200).wantFields("total", 0)

	// Notifications for moderators and reporters.
	id := s.do("bob", "POST", "/api/v1/abuses", jsonObject{"reason": "It is loud", "video": jsonObject{"id": v.ID}}).want(200).at("abuse.id")
	_, err = s.moderation.Report(t.Context(), moderation.Report{
		Reporter: "bob", Text: "So is this", About: moderation.Subject{Kind: moderation.OfComment, Ref: "2", Account: "alice", Video: v.UUID},
	})
	assert.NoError(t, err)
	s.do("bob", "POST", "/api/v1/abuses", jsonObject{"reason": "So is she", "account": jsonObject{"id": s.users["alice"].Account.ID}}).want(200)
	s.pendingRegistration()
	_, err = s.moderation.Admits(t.Context(), "new.example")
	assert.NoError(t, err)
	s.do("mod", "GET", mine, nil).want(200).wantFields("data.0.registration.username", "dave", "data.1.abuse.account.name", "alice", "data.2.abuse.comment.video.uuid", v.UUID,
		"data.3.abuse.video.name", "Concert", "data.3.abuse.state", 1, "data.4.type", int(notices.FollowedBack), "data.4.actorFollow.following.host", "a.example", "data.4.actorFollow.follower.name", activitypub.InstanceName,
		"data.5.actorFollow.following.type", "instance", "data.6.account.name", "bob", "total", 8)
	s.do("mod", "POST", fmt.Sprintf("/api/v1/abuses/%v/messages", id), jsonObject{"message": "How loud?"}).want(200)
	s.do("mod", "PUT", fmt.Sprintf("/api/v1/abuses/%v", id), jsonObject{"state": 3}).want(204)
	s.do("bob", "GET", mine, nil).want(200).wantFields("total", 3, "data.0.type", int(notices.ReportJudged), "data.0.abuse.state", 3, "data.1.type", int(notices.ReportMessage))
	s.do("mod", "DELETE", "/api/v1/videos/"+s.createStream("alice").UUID, nil).want(204)
	s.do("alice", "GET", mine, nil).want(200).wantFields("data.0.type", int(notices.Removed), "data.0.videoBlacklist.video.name", "Concert")
	_, err = s.catalog.UpdateVideo(t.Context(), v.UUID, catalog.VideoChange{Privacy: new(catalog.Private)})
	assert.NoError(t, err)
	s.do("bob", "GET", mine, nil).want(200).wantFields("total", 2, "data.0.abuse.id", id, "data.0.abuse.video", nil)
}

func TestNotificationSettings(t *testing.T) {
	t.Parallel()
	s := newFixture(t)
	const path = "/api/v1/users/me/notification-settings"
	wantSettings := func(comments, videos, reports int) {
		t.Helper()
		s.do("alice", "GET", "/api/v1/users/me", nil).want(200).wantFields("notificationSettings.newCommentOnMyVideo", comments,
			"notificationSettings.newVideoFromSubscription", videos, "notificationSettings.abuseAsModerator", reports, "notificationSettings.newPluginVersion", 0)
	}
	wantSettings(1, 1, 1)
	s.do("alice", "PUT", path, jsonObject{"newCommentOnMyVideo": 0, "newVideoFromSubscription": 0, "newPluginVersion": 1}).want(204)
	wantSettings(0, 0, 1)
	s.do("alice", "PUT", path, jsonObject{"newVideoFromSubscription": 1, "abuseAsModerator": 0}).want(204)
	wantSettings(0, 1, 0)
	s.do("alice", "PUT", path, jsonObject{"newCommentOnMyVideo": 3}).wantInvalid("newCommentOnMyVideo")
	if p := s.do("alice", "PUT", path, jsonObject{"newFollow": 2}).wantProblem(http.StatusBadRequest, ""); !strings.Contains(p["detail"].(string), "email notifications are not supported") {
		t.Errorf("refused: %v", p)
	}
	wantSettings(0, 1, 0)
}
