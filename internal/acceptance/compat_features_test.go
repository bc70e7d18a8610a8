//go:build linux

package acceptance

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"image"
	"image/jpeg"
	"net/http"
	"net/http/httptest"
	"os"
	"path"
	"path/filepath"
	"strings"
	"time"

	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/foreign"
	"shoal/internal/testkit/node"
)

// heartbeatSecret is the path of the monitor's URL, which no node may reveal.
const heartbeatSecret = "/secret-of-the-monitor"

// newFeatures uses the features of 0.5.0 during a rolling upgrade from 0.4.0.
type newFeatures struct {
	*rollingUpgrade
	owner   *site
	station string   // path of a station's settings
	room    string   // path of an idle stream's settings
	tracks  []string // UUIDs of the station's private tracks
	monitor string   // URL for heartbeats
	folder  string   // WebDAV URL
	davRoot string   // the WebDAV server's directory

	presenterKey string
}

// A featureRequest turns a feature on.
type featureRequest struct {
	method, path string
	body         string // JSON
}

// prepareNewFeatures puts a station on the air while all nodes run 0.4.0.
func prepareNewFeatures(u *rollingUpgrade) *newFeatures {
	h := logInAsRoot(u.t, u.nodes[0])
	room, _ := h.createLive("Room", map[string]any{"permanentLive": true})
	monitor := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
	h.Cleanup(monitor.Close)
	webdav := foreign.FreeAddress(u.t)
	davRoot := h.TempDir()
	foreign.NginxWebDAV(u.t, webdav, davRoot, "user", "password")
	f := &newFeatures{
		rollingUpgrade: u,
		owner:          h,
		station:        h.startStation(),
		room:           "/api/v1/shoal/lives/" + room.UUID,
		monitor:        monitor.URL,
		folder:         "http://" + webdav + "/talks",
		davRoot:        davRoot,
	}

	var presenter struct{ Password string }
	h.mustCall(http.MethodPost, f.station+"/presenters", map[string]any{"name": "Host"}, &presenter)
	f.presenterKey = presenter.Password

	var cover bytes.Buffer
	assert.NoError(u.t, jpeg.Encode(&cover, image.NewGray(image.Rect(0, 0, 200, 200)), nil))
	var library struct{ Data []struct{ UUID string } }
	h.mustCall(http.MethodGet, "/api/v1/shoal/tracks", nil, &library)
	for _, track := range library.Data {
		h.mustCall(http.MethodPut, "/api/v1/videos/"+track.UUID, node.Files{"previewfile": cover.Bytes()}, nil)
		f.tracks = append(f.tracks, track.UUID)
	}
	return f
}

func (f *newFeatures) siteAt(i int) *site {
	return &site{T: f.t, Account: f.owner.At(f.nodes[i]), node: f.nodes[i], channel: f.owner.channel}
}

// gatedRequests lists the requests that must wait for the last node.
func (f *newFeatures) gatedRequests() []featureRequest {
	date := time.Now().AddDate(0, 1, 0).Format(time.DateOnly)
	once := fmt.Sprintf(`"repeat": "once", "date": %q, "start": "10:00", "end": "11:00"`, date)
	talk := fmt.Sprintf(`"title": "Opening", "start": "%sT10:00:00Z", "end": "%[1]sT11:00:00Z"`, date)
	camera := strings.Replace(f.monitor, "http:", "rtsp:", 1) // only the setting matters
	target := strings.Replace(f.monitor, "http:", "rtmp:", 1)
	return []featureRequest{
		{"PUT", f.room + "/calendar", `{"timeZone": "UTC", "times": [{` + once + `}]}`},
		{"PUT", f.room + "/control", `{}`},
		{"PUT", f.room + "/soundout", `{"device": "unplugged"}`},
		{"PUT", f.room + "/pull", `{"url": "` + camera + `", "sound": {"device": "unplugged"}}`},
		{"PUT", f.room + "/restream", `{"targets": [{"url": "` + target + `/live", "key": "key", "keepFrame": true}]}`},
		{"PUT", f.room + "/talks", `{"talks": [{` + talk + `, "abstract": "Welcome."}]}`},
		{"PUT", f.station + "/schedule", `{"timeZone": "UTC", "slots": [{"name": "Special", "show": true, ` + once + `}]}`},
		{"PUT", "/api/v1/shoal/storage/bucket", `{}`},
		{"POST", "/api/v1/shoal/api-tokens", `{"name": "Script"}`},
		{"POST", publishingPath, `{"kind": "webdav", "url": "` + f.folder + `", "username": "user", "password": "password"}`},
	}
}

// checkMixed uses the features through an upgraded node, and looks at the result through an old one.
func (f *newFeatures) checkMixed(upgraded, old int) {
	h := f.siteAt(upgraded)
	for _, r := range f.gatedRequests() {
		h.expectNotYet(r.method, r.path, json.RawMessage(r.body))
	}
	if _, err := os.Stat(filepath.Join(f.davRoot, "talks")); err == nil {
		h.Error("the refused request has created the WebDAV folder")
	}
	for _, route := range newMachineRoutes {
		h.expectNotYet(http.MethodGet, route+"?node="+f.status(old).Node, nil)
	}
	h.mustCall(http.MethodPut, "/api/v1/shoal/settings/heartbeat", map[string]any{"url": f.monitor + heartbeatSecret}, nil)
	f.checkUngated(h)
	f.awaitConverged()

	h = f.siteAt(old)
	playing := string(awaitBody(f.t, h.node, "/listen/harbor.json", "Sine - "))
	for _, track := range f.tracks {
		if strings.Contains(playing, track) {
			h.Errorf("the old node reveals a private track: %s", playing)
		}
	}
	for _, route := range []string{"/settings", "/moderation/log", "/problems", "/status"} {
		var reply json.RawMessage
		h.mustCall(http.MethodGet, "/api/v1/shoal"+route, nil, &reply)
		if strings.Contains(string(reply), heartbeatSecret) {
			h.Errorf("the old node reveals the heartbeat URL in %s", route)
		}
	}
}

// newMachineRoutes are forwarded to the node that a request names. 0.4.0 does not have them.
var newMachineRoutes = []string{"/api/v1/shoal/network/internet", "/api/v1/shoal/storage/bucket", "/api/v1/shoal/storage/disks"}

func (h *site) expectNotYet(method, path string, body any) {
	h.Helper()
	err := h.Call(waitContext(h.T), method, path, body, nil)
	refusal, ok := errors.AsType[*node.StatusError](err)
	if !ok || refusal.Status != http.StatusBadRequest || !strings.Contains(refusal.Body, `"not_yet"`) {
		h.Errorf("%s %s: got %v, want the error not_yet", method, path, err)
	}
}

// checkUngated checks what works on an upgraded node, with or without the new tables.
func (f *newFeatures) checkUngated(h *site) {
	for _, route := range []string{
		f.room + "/calendar",
		f.room + "/talks",
		f.station + "/listeners",
		f.station + "/listener-hours.csv",
		f.station + "/music-replays",
		publishingPath,
		"/api/v1/shoal/api-tokens",
		"/api/v1/shoal/archive?videos=" + f.tracks[0],
		"/api/v1/shoal/event-report",
		"/api/v1/shoal/lives",
		"/api/v1/shoal/problems",
		"/api/v1/shoal/tracks",
	} {
		h.mustCall(http.MethodGet, route, nil, nil)
	}
	h.waitFor("the presenter's link shows that music is playing", func() bool {
		var status struct{ State string }
		h.mustCall(http.MethodPost, "/api/v1/shoal/presenter", map[string]any{"key": f.presenterKey}, &status)
		return status.State == "free"
	})
	// It is withheld until the cluster has recovered from the last restart.
	f.await(longContext(f.t), "a heartbeat is sent", func() error {
		var status struct{ State, Error string }
		h.mustCall(http.MethodPost, "/api/v1/shoal/heartbeat", nil, &status)
		if status.State == "sent" {
			return nil
		}
		var problems json.RawMessage
		h.mustCall(http.MethodGet, "/api/v1/shoal/problems", nil, &problems)
		return fmt.Errorf("got %+v, with the problems %s", status, problems)
	})
}

// checkUpgraded checks that the features work on the first node that was upgraded, without another
// restart, and that the last node honors them.
func (f *newFeatures) checkUpgraded() {
	first := f.siteAt(f.done[0])
	lastIndex := f.done[len(f.done)-1]
	last := f.siteAt(lastIndex)
	f.checkUngated(last)
	f.awaitCover(last)
	captureRadio(first, first.node.URL("/listen/harbor"), "")
	for _, route := range newMachineRoutes {
		f.await(waitContext(f.t), "the last node answers "+route, func() error {
			return first.Call(waitContext(f.t), http.MethodGet, route+"?node="+f.status(lastIndex).Node, nil, nil)
		})
	}
	leader := f.siteAt(f.leader())
	leader.waitFor("the leader has counted the listener", func() bool {
		var audience struct{ Peak int }
		leader.mustCall(http.MethodGet, "/api/v1/shoal/videos/"+path.Base(f.station)+"/audience", nil, &audience)
		return audience.Peak > 0
	})

	for _, r := range f.gatedRequests() {
		first.mustCall(r.method, r.path, json.RawMessage(r.body), nil)
	}
	var link struct{ Value struct{ Key string } }
	first.mustCall(http.MethodPut, f.station+"/control", struct{}{}, nil)
	first.mustCall(http.MethodGet, f.station+"/control", nil, &link)
	var created struct{ Token string }
	first.mustCall(http.MethodPost, "/api/v1/shoal/api-tokens", map[string]any{"name": "Reports"}, &created)
	f.awaitConverged()

	last.Account = last.WithToken(created.Token)
	assert.NoError(f.t,
		last.node.Anonymous().Call(waitContext(f.t), http.MethodPost, "/api/v1/shoal/control/"+link.Value.Key+"/end", nil, nil))
	last.waitFor("the control link has ended the station", func() bool { return !onAir(last.video(path.Base(f.station))) })
	f.awaitMeasuredListening(last)
}

func (f *newFeatures) awaitMeasuredListening(h *site) {
	h.waitFor("the listener's time is measured", func() bool {
		var report struct {
			Months []struct {
				Seconds   int
				Estimated bool
			}
		}
		h.mustCall(http.MethodGet, f.station+"/listener-hours", nil, &report)
		for _, month := range report.Months {
			if month.Seconds > 0 && !month.Estimated {
				return true
			}
		}
		return false
	})
}

// awaitCover waits until a guest can load the cover of a track that 0.4.0 has stored.
func (f *newFeatures) awaitCover(h *site) {
	h.waitFor("the current track has a cover", func() bool {
		var playing struct{ Recent []struct{ Cover string } }
		h.mustCall(http.MethodGet, "/listen/harbor.json", nil, &playing)
		if len(playing.Recent) == 0 || playing.Recent[0].Cover == "" {
			return false
		}
		_, body, _ := h.node.Get(waitContext(h.T), h.node.URL(playing.Recent[0].Cover)) // a failure has no image
		_, err := jpeg.DecodeConfig(bytes.NewReader(body))
		return err == nil
	})
}
