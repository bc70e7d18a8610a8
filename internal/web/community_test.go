package web_test

import (
	"fmt"
	"net/http"
	"testing"
	"time"

	"shoal/federation/activitypub"
	"shoal/internal/app"
	"shoal/internal/simulate/encoder"
)

// community is a federated instance with some of everything that the pages show. Root's channel has
// two configured streams, a stream that has ended, and a replay.
type community struct {
	server
	ended, replay, playlist string // UUIDs
	remoteHost              string // an instance that this one follows
	remoteLive, remoteVideo string // UUIDs of its videos
	videoReport             int    // by ada, of the replay
	accountReport           int    // by ada, of alice on the remote instance
	thread, reply           int    // a comment on the replay, and a reply to a reply to it
}

// sharedCommunity also has a running stream. Tests may add users, but must change nothing else.
var sharedCommunity = fixture[*community]{build: func(t testing.TB) *community {
	c := newCommunity(t)
	c.site(t).publishWith(stream{liveUUID, festivalKey}, encoder.Publisher{Source: headStart(flawedClip.get(t).Loop(), 25*time.Second)})
	return c
}}

// notificationTypes are PeerTube's numbers for what root is notified of.
var notificationTypes = []int{1, 2, 3, 4, 6, 9, 10, 11, 13, 14, 16, 20, 21, 100}

func newCommunity(t testing.TB) *community {
	t.Helper()
	c := &community{server: startServer(t, app.Options{}, federationFlags(t)...)}
	s := c.site(t)
	s.root.changeSettings(object{"name": "Harbour TV", "description": "Run by the harbour office.", "terms": "Be kind.", "follows.back": true})
	s.root.put("/users/me", object{"displayName": "Harbour master"})
	s.root.put("/video-channels/root_channel", object{"displayName": "Town channel", "description": "All that is public."})
	s.root.put("/videos/"+liveUUID, object{"description": "Boats, bands and fireworks.\n\nProgramme: https://harbour.example/programme."})
	ada, mod := s.namedUser("ada", roleUser), s.namedUser("mod", roleModerator)
	c.addVideos(s, ada)
	c.addRemoteInstances(s)
	c.addComments(s, ada)
	c.addModeration(s, ada, mod)
	eventually(t, func() string {
		seen := map[int]bool{}
		for _, n := range s.root.get("/users/me/notifications?count=100").list("data") {
			seen[n.number("type")] = true
		}
		for _, kind := range notificationTypes {
			if !seen[kind] {
				return fmt.Sprintf("root has no notification of type %d, only %v", kind, seen)
			}
		}
		return ""
	})
	return c
}

func (c *community) addVideos(s *site, ada *user) {
	c.replay = s.newReplay(s.root, "Regatta, the final race", 4*time.Second)
	ended := s.root.newStream("School play", nil)
	sendAtOnce(s.t, s.rtmp, ended.key, 2*time.Second)
	c.ended = s.awaitState(ended.uuid, "ended").text("uuid")

	hidden := ada.newStream("Rehearsal", nil).uuid
	c.playlist = s.root.post("/video-playlists", object{
		"displayName": "Boats", "description": "What floats.", "privacy": public, "videoChannelId": s.root.channelID,
	}).text("videoPlaylist.uuid")
	for _, uuid := range []string{hidden, c.replay, liveUUID} {
		s.root.post("/video-playlists/"+c.playlist+"/videos", object{"videoId": uuid})
	}
	ada.put("/videos/"+hidden, object{"privacy": private})
}

func (c *community) addRemoteInstances(s *site) {
	tube := s.newRemoteInstance()
	c.remoteHost = tube.Host()
	tube.follow(tube.actor(), "/accounts/peertube")
	tube.send(tube.Accept(tube.followRequest(), "1"))
	s.root.post("/users/me/subscriptions", object{"uri": "venue@" + tube.Host()})
	s.root.post("/users/me/subscriptions", object{"uri": "ada_channel"})
	// To a browser that uses a proxy, the node's own address is another origin.
	c.remoteLive = tube.announce("Storm over the pier", s.base+mediaPath+"hls/"+liveUUID+"/classic.m3u8", true)
	c.remoteVideo = tube.announce("How to tie knots", "https://media.example/knots.m3u8", false)
	s.root.await("/videos?isLocal=false", "total", 2)

	fan := tube.Person(activitypub.ActorFacts{Name: "a_very_long_name_of_an_account_somewhere_far_away", PublicKey: tube.Account.PublicKey.PEM})
	tube.ServeObject(fan.ID, fan)
	tube.follow(fan.ID, "/video-channels/root_channel")

	s.root.changeSettings(object{"follows.approve": true, "follows.back": false})
	lighthouse := s.newRemoteInstance()
	lighthouse.follow(lighthouse.actor(), "/accounts/peertube")
}

func (c *community) addComments(s *site, ada *user) {
	c.thread = ada.comment(c.replay, 0, "Well sailed")
	c.reply = ada.comment(c.replay, s.root.comment(c.replay, c.thread, "Thank you"), "Welcome")
	s.root.put("/videos/"+c.replay, object{"commentsPolicy": commentsNeedApproval})
	ada.comment(c.replay, 0, "Buy this")
	ada.comment(c.remoteVideo, s.root.comment(c.remoteVideo, 0, "Which knot is that?"), "A bowline")
}

func (c *community) addModeration(s *site, ada, mod *user) {
	c.videoReport = ada.post("/abuses", object{
		"reason": "This is not the final race.\n\nIt is the first: https://regatta.example/races.", "predefinedReasons": []string{"spamOrMisleading", "rights"},
		"video": object{"id": ada.get("/videos/" + c.replay).number("id"), "startAt": 2},
	}).number("abuse.id")
	ada.post(fmt.Sprintf("/abuses/%d/messages", c.videoReport), object{"message": "Please look soon."})
	seller := object{"id": ada.get("/accounts/alice@" + c.remoteHost).number("id")}
	c.accountReport = ada.post("/abuses", object{"reason": "Sells boats that are not there.", "account": seller}).number("abuse.id")
	own := s.root.post("/abuses", object{"reason": "A test report.", "account": seller}).number("abuse.id")
	mod.put(fmt.Sprint("/abuses/", own), object{"state": 2}) // rejected
	mod.call(http.MethodDelete, "/videos/"+s.root.newStream("Removed stream", nil).uuid, nil)

	s.root.post("/server/blocklist/servers", object{"host": "spam.example", "reason": "Nothing but advertisements"})
	s.root.post("/server/blocklist/accounts", object{"accountName": "seller@tube.example"})
	s.root.post("/users/me/blocklist/accounts", object{"accountName": "bore@tube.example"})

	setRegistration := func(mode string) {
		s.root.put("/shoal/moderation/rules", object{"registration": mode, "mostUsers": 100, "newHosts": true})
	}
	setRegistration("approval")
	s.anonymous.post("/users/registrations/request", object{"username": "carol", "password": password, "registrationReason": "I film the regatta."})
	setRegistration("open")
	s.anonymous.post("/users/register", object{"username": "dave", "password": password})
	// A subscription puts an unknown instance on the waiting list.
	ada.status(http.MethodPost, "/users/me/subscriptions", object{"uri": "venue@" + s.newRemoteInstance().Host()})
	s.root.put("/shoal/moderation/rules", object{"registration": "closed", "mostUsers": 100, "newHosts": false})
	blocked := s.root.get("/users?search=dave").number("data.0.id")
	s.root.post(fmt.Sprintf("/users/%d/block", blocked), object{"reason": "Spam"})
}

const commentsNeedApproval = 3

// comment replies to a comment, or starts a thread if parent is 0. It returns the new comment's ID.
func (u *user) comment(video string, parent int, text string) int {
	u.t.Helper()
	path := "/videos/" + video + "/comment-threads"
	if parent != 0 {
		path = fmt.Sprintf("/videos/%s/comments/%d", video, parent)
	}
	return u.post(path, object{"text": text}).number("comment.id")
}
