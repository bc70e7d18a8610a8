package rest

import (
	"context"
	"encoding/json"
	"net/http"
	"net/netip"
	"strings"
	"sync"
	"testing"

	"shoal/internal/api"
	"shoal/internal/catalog"
	"shoal/internal/catalog/streamconfig"
	"shoal/internal/live/jobs"
	"shoal/internal/media"
	"shoal/internal/network/fetch"
)

type runningJobs struct{}

func (runningJobs) Status(context.Context, media.LiveID, string) []jobs.Status {
	return []jobs.Status{{State: jobs.Running}}
}

func TestSetting(t *testing.T) {
	t.Parallel()
	type camera struct {
		Host     string `json:"host"`
		Password string `json:"password,omitempty"`
		Mute     bool   `json:"mute"`
	}
	s := newFixture(t, func(o *Options) { o.Jobs = runningJobs{} })
	s.api.Mount(Setting[camera, camera, camera]{
		Name: "camera", Summary: "camera",
		Save: func(_ context.Context, r SettingRequest, in camera, old *camera) (camera, error) {
			if in.Host == "" && old != nil {
				in.Host, in.Password = old.Host, old.Password
			}
			if in.Host == "" {
				return in, Invalid("host", "is required")
			}
			if !r.Admin {
				return in, fetch.CheckHost(in.Host)
			}
			return in, nil
		},
		KeepsTarget: func(in, _ camera) bool { return in.Host == "" },
		Show:        func(c camera) camera { return camera{Host: c.Host} },
	})
	if text, err := s.api.server.Document(); err != nil || json.Unmarshal(text, &s.mounted) != nil {
		t.Fatalf("invalid OpenAPI document (error: %v)", err)
	}
	v := s.createStream("alice")
	path := "/api/v1/shoal/lives/" + v.UUID + "/camera"
	mute := func(user string, wantAdmin bool) {
		t.Helper()
		s.do(user, "PUT", path, camera{Mute: true}).want(http.StatusOK)
		if c, admin, err := streamconfig.Lookup[camera](t.Context(), s.api.Settings, v.LiveID(), "camera"); err != nil || !c.Mute || admin != wantAdmin {
			t.Errorf("muted by %s: got %+v, admin %v, error %v", user, c, admin, err)
		}
	}
	s.do("alice", "GET", path, nil).want(http.StatusOK).wantFields("value", nil)
	s.do("alice", "PUT", path, camera{}).wantInvalid("host")
	s.do("alice", "PUT", path, camera{Host: "127.0.0.1"}).wantProblem(http.StatusForbidden, api.CodePrivateAddress)
	s.do("alice", "PUT", path, camera{Host: "camera.example"}).want(http.StatusOK)
	mute("root", false)
	saved := s.do("root", "PUT", path, camera{Host: "127.0.0.1", Password: "hunter2"}).want(http.StatusOK)
	mute("alice", true)
	s.do("alice", "PUT", path, camera{Host: "127.0.0.2"}).wantProblem(http.StatusForbidden, api.CodePrivateAddress)
	read := s.do("alice", "GET", path, nil).want(http.StatusOK)
	read.wantFields("value.host", "127.0.0.1", "status.0.state", "running")
	if strings.Contains(saved.Body.String()+read.Body.String(), "hunter2") {
		t.Error("a reply contains the password")
	}
	for _, method := range []string{"GET", "PUT", "DELETE"} {
		s.do("", method, path, camera{Host: "a"}).want(http.StatusUnauthorized)
		s.do("bob", method, path, camera{Host: "a"}).want(http.StatusForbidden)
		s.do("mod", method, path, camera{Host: "a"}).want(http.StatusForbidden)
	}
	s.do("alice", "DELETE", path, nil).want(http.StatusNoContent)
	s.do("alice", "GET", path, nil).want(http.StatusOK).wantFields("value", nil)
}

func TestSettingKeepsConcurrentRevocation(t *testing.T) {
	t.Parallel()
	type link struct {
		Key   string `json:"key"`
		Label string `json:"label"`
	}
	s := newFixture(t, func(o *Options) { o.Jobs = runningJobs{} })
	v := s.createStream("alice")
	meanwhile := func() error { return nil }
	s.api.Mount(Setting[link, link, link]{
		Name: "link", Summary: "link",
		Save: func(_ context.Context, _ SettingRequest, in link, old *link) (link, error) {
			if old != nil {
				in.Key = old.Key
			}
			return in, meanwhile()
		},
	})
	if text, err := s.api.server.Document(); err != nil || json.Unmarshal(text, &s.mounted) != nil {
		t.Fatalf("invalid OpenAPI document (error: %v)", err)
	}
	path := "/api/v1/shoal/lives/" + v.UUID + "/link"
	s.do("alice", "PUT", path, link{Key: "old"}).want(http.StatusOK)

	meanwhile = sync.OnceValue(func() error {
		return s.api.Settings.Set(t.Context(), v.LiveID(), "link", link{Key: "new"}, false)
	})
	s.do("alice", "PUT", path, link{Label: "edited"}).want(http.StatusOK)
	s.do("root", "GET", path, nil).want(http.StatusOK).wantFields("value.key", "new", "value.label", "edited")

	meanwhile = func() error {
		_, err := s.api.catalog.UpdateUser(t.Context(), v.Channel.Account.UserID, catalog.UserChange{Blocked: new(true)})
		return err
	}
	s.do("alice", "PUT", path, link{Label: "blocked"}).want(http.StatusForbidden)
	s.do("root", "GET", path, nil).want(http.StatusOK).wantFields("value.label", "edited")
}

func TestEndpoints(t *testing.T) {
	t.Parallel()
	s := newFixture(t, func(o *Options) {
		o.Endpoints = func() []Endpoint {
			return []Endpoint{{"rtsp", netip.MustParseAddrPort("[::]:8554"), []Field{
				{"url", "rtsp://{addr}/live/{key}"}, {"play", "rtsp://{addr}/play/{uuid}"},
			}}}
		}
	})
	s.host = "live.example:8080"
	v := s.createStream("alice")
	s.do("alice", "GET", "/api/v1/shoal/studio/"+v.UUID, nil).want(http.StatusOK).wantFields(
		"endpoints.0.fields.0.value", "rtsp://live.example:8554/live/"+v.Live.Key, "endpoints.0.fields.0.secret", true,
		"endpoints.0.fields.1.value", "rtsp://live.example:8554/play/"+v.UUID, "endpoints.0.fields.1.secret", false)
	if body := s.do("mod", "GET", "/api/v1/shoal/studio/"+v.UUID, nil).want(http.StatusOK).Body.String(); strings.Contains(body, v.Live.Key) {
		t.Error("a moderator can read the stream key")
	}
	v = s.createStream("alice", func(n *catalog.NewLive) { n.Privacy = catalog.Private })
	if body := s.do("alice", "GET", "/api/v1/shoal/studio/"+v.UUID, nil).want(http.StatusOK).Body.String(); strings.Contains(body, "/play/") {
		t.Error("a private stream shows a playback URL that needs a token")
	}
}
