package app_test

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/cookiejar"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"shoal/internal/app/apptest"
	"shoal/internal/catalog"
	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/node"
	"shoal/internal/testkit/testenv"
)

// lossesOf sends a change as a page does, and describes the losses that its refusal lists.
func (r *radio) lossesOf(method, path, body string) string {
	r.Helper()
	r.call("GET", "/api/v1/users/me", "", nil) // renews the login
	req, w := httptest.NewRequest(method, path, strings.NewReader(body)), httptest.NewRecorder()
	req.Header = http.Header{"Authorization": {"Bearer " + r.token}, "Content-Type": {"application/json"}, node.HeaderConfirm: {"ask"}}
	r.node.Handler().ServeHTTP(w, req)
	if w.Code < 300 {
		return ""
	}
	var refusal struct{ Losses []listedLoss }
	assert.NoError(r, json.Unmarshal(w.Body.Bytes(), &refusal))
	if len(refusal.Losses) == 0 {
		r.Fatalf("%s %s: %d %s", method, path, w.Code, w.Body)
	}
	var kinds []string
	for _, l := range refusal.Losses {
		kinds = append(kinds, l.Kind+": "+strings.Join(l.Names, ", "))
	}
	return strings.Join(kinds, "; ")
}

// The limits on age list what they will delete, and a station's last track lists the station.
func TestLossesOfStation(t *testing.T) {
	runRadio(t, func(t *testing.T, r *radio) {
		expect := func(want, method, path, body string) {
			t.Helper()
			if got := r.lossesOf(method, path, body); !strings.HasPrefix(got, want) || (got == "") != (want == "") {
				t.Errorf("%s %s %.40s asks about %q, want %q", method, path, body, got, want)
			}
		}
		h := newMusicStation(r, "One", "Two")
		r.call("PUT", h.api+"/schedule", h.schedule(`"playlist": ""`, ""), nil)
		time.Sleep(30 * time.Second)
		r.call("POST", "/api/v1/shoal/studio/"+h.uuid+"/end", "", nil)
		expect("", "PUT", h.api+"/archive", `{"days": 2}`)
		// A simulated day takes a minute.
		age := testenv.Scale(3*time.Minute, 25*time.Hour)
		time.Sleep(age)

		if age > 24*time.Hour {
			expect("video: ", "PUT", h.api+"/archive", `{"days": 1}`)
		}
		expect("", "PUT", h.api+"/archive", `{"days": 3}`)
		settings := r.call("GET", "/api/v1/shoal/settings", "", nil)
		withMaxAge := func(limit time.Duration) string {
			return strings.Replace(settings, `"maxAge":0`, fmt.Sprint(`"maxAge":`, int(limit.Seconds())), 1)
		}
		expect("video: One, Two, ", "PUT", "/api/v1/shoal/settings", withMaxAge(age/2))
		expect("", "PUT", "/api/v1/shoal/settings", withMaxAge(age*3))

		expect("", "DELETE", "/api/v1/videos/"+h.songs[0], "")
		expect("playout: ", "DELETE", "/api/v1/videos/"+h.songs[1], "")
	})
}

// addReplays adds replays without media to the catalog, and returns the last one.
func addReplays(tb testing.TB, c *catalog.Catalog, stream string, count int) (uuid string) {
	for range count {
		begin := catalog.NewSession{Video: stream, At: time.Now(), MaxLives: catalog.Unlimited, MaxUser: catalog.Unlimited}
		session, err := c.BeginSession(tb.Context(), begin)
		assert.NoError(tb, err)
		recording := &catalog.Recording{Duration: time.Minute, Bytes: 1000, HasAudio: true}
		replay, err := c.EndSession(tb.Context(), catalog.EndSession{UUID: session.UUID, At: time.Now(), Recording: recording})
		assert.NoError(tb, err)
		uuid = replay.UUID
	}
	return uuid
}

const recordedStream = `{"name":"Hall","channelId":1,"privacy":1,"permanentLive":true,"saveReplay":true,"replaySettings":{"privacy":1}}`

// A board without quorum lists losses from its own view, and restricts a video in one request.
func TestLossesWithoutQuorum(t *testing.T) {
	t.Parallel()
	const logIn = `{"username":"root","password":"` + apptest.RootPassword + `"}`
	start := func(name string) *rolloutNode {
		jar, _ := cookiejar.New(nil)
		return startRolloutNode(t, &http.Client{Jar: jar, Transport: &http.Transport{DisableKeepAlives: true}}, name, nil)
	}
	cloud := start("cloud")
	cloud.expect("200", "POST", "/api/v1/shoal/session", logIn, nil)
	var created struct{ Video struct{ UUID string } }
	cloud.expect("200", "POST", "/api/v1/videos/live", recordedStream, &created)
	videos := cloud.node.RecordingParts().Catalog
	replay := addReplays(t, videos, created.Video.UUID, 1)
	for _, language := range []string{"en", "fr"} {
		assert.NoError(t, videos.PutCaption(t.Context(), replay, language, []byte("WEBVTT\n")))
	}
	hall := start("hall")
	hall.join(cloud)
	hall.stop()
	cloud.stop()
	hall.start()
	hall.expect("200", "POST", "/api/v1/shoal/session", logIn, nil)

	send := func(want int, method, path, confirm, body string) (token string) {
		t.Helper()
		account := node.NewAccount(hall.url(""), hall.client).WithHeader(node.HeaderConfirm, confirm)
		res, reply, err := account.Do(t.Context(), method, "/api/v1/videos/"+replay+path, node.JSON(body))
		assert.NoError(t, err)
		if res.StatusCode != want {
			t.Fatalf("%s %s: status %d, want %d: %s", method, path, res.StatusCode, want, reply)
		}
		return node.Confirmation(res.StatusCode, reply)
	}
	// The queue is empty for the first language, and not for the second.
	for _, path := range []string{"/captions/en", "/captions/fr"} {
		token := send(http.StatusConflict, "DELETE", path, "ask", "")
		send(http.StatusNoContent, "DELETE", path, token, "")
		send(http.StatusNotFound, "DELETE", path, "ask", "")
	}
	send(http.StatusNoContent, "PUT", "", "ask", `{"privacy":3}`)
}

// BenchmarkLosses times changes on a site with 5,000 replays, with the search for their losses and without.
func BenchmarkLosses(b *testing.B) {
	n := apptest.Start(b, apptest.Config(b))
	jar, _ := cookiejar.New(nil)
	root := node.NewAccount("http://"+n.Addr("http").String(), &http.Client{Jar: jar}).WithHeader(node.HeaderConfirm, "ask")
	call := func(method, path, body string, reply any) {
		assert.NoError(b, root.Call(b.Context(), method, "/api/v1"+path, node.JSON(body), reply))
	}
	call("POST", "/shoal/session", `{"username":"root","password":"`+apptest.RootPassword+`"}`, nil)
	var created struct{ Video struct{ UUID string } }
	call("POST", "/videos/live", recordedStream, &created)
	stream, videos := created.Video.UUID, n.RecordingParts().Catalog
	replay := addReplays(b, videos, stream, 5000)
	var settings json.RawMessage
	call("GET", "/shoal/settings", "", &settings)
	for _, query := range []string{"", "?force=true"} {
		run := func(name, path string, body func(i int) string) {
			b.Run(name+query, func(b *testing.B) {
				for i := 0; b.Loop(); i++ {
					call("PUT", path+query, body(i), nil)
				}
			})
		}
		run("title", "/videos/"+replay, func(i int) string { return fmt.Sprintf(`{"name":"Talk %d"}`, i) })
		run("setting", "/shoal/lives/"+stream+"/deadair", func(i int) string { return fmt.Sprintf(`{"seconds":%d}`, 20+i%2) })
		run("limit", "/shoal/settings", func(i int) string {
			return strings.Replace(string(settings), `"maxBytes":-1`, fmt.Sprint(`"maxBytes":`, int64(1e12)+int64(i)), 1)
		})
		b.Run("delete"+query, func(b *testing.B) {
			for b.Loop() {
				b.StopTimer()
				video := addReplays(b, videos, stream, 1)
				b.StartTimer()
				call("DELETE", "/videos/"+video+query, "", nil)
			}
		})
	}
}
