package rest

import (
	"fmt"
	"net/http"
	"testing"
	"time"

	"shoal/internal/api"
	"shoal/internal/catalog"
	"shoal/internal/testkit/assert"
)

func TestCollaborators(t *testing.T) {
	t.Parallel()
	s := newFixture(t)
	const crew, myVideos = "/api/v1/video-channels/alice_channel/collaborators", "/api/v1/users/me/videos"
	invite := func(as, handle string) response {
		return s.do(as, "POST", crew+"/invite", map[string]any{"accountHandle": handle})
	}
	inviteBob := func() string { return fmt.Sprint(crew, "/", invite("alice", "bob").want(200).at("collaborator.id")) }
	other, err := s.catalog.CreateChannel(t.Context(), catalog.NewChannel{AccountID: s.users["alice"].Account.ID, Name: "other", DisplayName: "Other"})
	assert.NoError(t, err)
	room := s.createStream("alice", func(n *catalog.NewLive) { n.Privacy = catalog.Private })
	secret := s.createStream("alice", func(n *catalog.NewLive) { n.Privacy, n.ChannelID = catalog.Private, other.ID })
	studio := "/api/v1/shoal/studio/" + room.UUID

	invite("bob", "bob").want(403)
	invite("mod", "mod").want(403)
	invite("alice", "alice").want(400)
	invite("alice", "nobody").want(404)
	member := inviteBob()
	invite("alice", "bob").wantProblem(409, catalog.ErrAlreadyCrew.Code)
	s.do("alice", "GET", crew, nil).want(200).wantFields("total", 1, "data.0.state.id", 1, "data.0.state.label", "Pending", "data.0.account.name", "bob")
	s.do("bob", "GET", crew, nil).want(403)
	s.do("bob", "GET", studio, nil).want(403)
	s.do("alice", "POST", member+"/accept", nil).want(400)
	s.do("bob", "POST", member+"/reject", nil).want(204)
	s.do("bob", "POST", member+"/accept", nil).want(404)

	member = inviteBob()
	s.do("bob", "POST", member+"/accept", nil).want(204)
	s.do("bob", "POST", member+"/reject", nil).want(400)
	s.do("bob", "GET", crew, nil).want(200).wantFields("data.0.state.id", 2, "data.0.state.label", "Accepted")
	s.do("bob", "GET", "/api/v1/users/me", nil).want(200).wantFields("videoChannelCollaborations.0.name", "alice_channel")
	s.do("bob", "GET", myVideos, nil).want(200).wantFields("total", 0)
	s.do("bob", "GET", myVideos+"?includeCollaborations=true", nil).want(200).wantFields("total", 1, "data.0.uuid", room.UUID)
	s.do("bob", "GET", fmt.Sprint(myVideos, "?includeCollaborations=true&channelId=", other.ID), nil).want(200).wantFields("total", 0)
	s.do("bob", "GET", studio, nil).want(200).wantFields("streamKey", room.Live.Key)
	s.do("bob", "PUT", "/api/v1/videos/"+room.UUID, map[string]any{"name": "Main hall"}).want(204)
	s.do("bob", "POST", "/api/v1/videos/live", map[string]any{"name": "Workshop", "channelId": room.Channel.ID}).want(200)

	// The crew administers nothing, and has no access to the owner's other channel.
	for _, o := range s.api.server.Operations() {
		if o.Access == api.Owner || o.Access == api.Moderator || o.Access == api.Admin {
			s.do("bob", o.Method, s.path(&o, secret), nil).wantProblem(http.StatusForbidden, "")
		}
	}
	invite("bob", "mod").want(403)
	s.do("bob", "POST", "/api/v1/videos/live", map[string]any{"name": "Workshop", "channelId": other.ID}).wantInvalid("channelId")
	for _, channel := range []int64{other.ID, s.createStream("bob").Channel.ID} {
		s.do("bob", "PUT", "/api/v1/videos/"+room.UUID, map[string]any{"channelId": channel}).wantInvalid("channelId")
	}

	s.do("bob", "DELETE", member+"?resetKeys=true", nil).want(403)
	s.do("mod", "DELETE", member, nil).want(403)
	s.do("bob", "DELETE", member, nil).want(204)
	s.do("bob", "GET", studio, nil).want(403)
	s.do("alice", "GET", studio, nil).want(200).wantFields("streamKey", room.Live.Key)
	s.do("root", "DELETE", inviteBob()+"?resetKeys=true", nil).want(204)
	if s.do("alice", "GET", studio, nil).at("streamKey") == room.Live.Key {
		t.Error("the key was not reset")
	}
	s.do("alice", "GET", "/api/v1/shoal/studio/"+secret.UUID, nil).want(200).wantFields("streamKey", secret.Live.Key)
}

func TestRooms(t *testing.T) {
	t.Parallel()
	s := newFixture(t)
	create := func(name string, p catalog.Privacy, starts ...time.Time) catalog.Video {
		return s.createStream("alice", func(n *catalog.NewLive) {
			n.Name, n.Privacy, n.Event = name, p, &catalog.EventChange{Schedules: &starts}
		})
	}
	want := func(as string, v catalog.Video, want string) {
		t.Helper()
		var names []any
		rooms, _ := s.do(as, "GET", "/api/v1/shoal/lives/"+v.UUID, nil).want(200).object()["rooms"].([]any)
		for _, room := range rooms {
			names = append(names, room.(map[string]any)["name"])
		}
		if got := fmt.Sprint(names); got != want {
			t.Errorf("%q on the page of %s: got %s, want %s", as, v.Name, got, want)
		}
	}
	hall, unlisted := create("Hall", catalog.Public), create("Unlisted", catalog.Unlisted)
	create("Private", catalog.Private)
	create("Staff", catalog.Internal)
	create("Next week", catalog.Public, s.api.server.Now().Add(7*24*time.Hour))
	s.createStream("bob")
	want("", hall, "[]")
	create("Workshop", catalog.Public, s.api.server.Now().Add(time.Hour))
	want("bob", hall, "[Hall Staff Workshop]")
	want("", hall, "[Hall Workshop]")
	want("", unlisted, "[]")
}
