//shoal:test e2e

package app_test

import (
	"net/http"
	"net/http/cookiejar"
	"strings"
	"sync"
	"testing"

	"shoal/internal/app/apptest"
	"shoal/internal/simulate/encoder"
	"shoal/internal/testkit/assert"
)

func TestStreamEndedWithoutQuorumIsNotListed(t *testing.T) {
	t.Parallel()
	jar, _ := cookiejar.New(nil)
	client := &http.Client{Jar: jar, Transport: &http.Transport{DisableKeepAlives: true}}
	voter, standby := startRolloutNode(t, client, "voter", nil), startRolloutNode(t, client, "standby", nil)
	voter.expect("200", "POST", shoalAPI+"/session", `{"username":"root","password":"`+apptest.RootPassword+`"}`, nil)
	var created struct{ Video struct{ UUID string } }
	const settings = `{"name":"Main hall","channelId":1,"privacy":1,"permanentLive":true,"rehearsal":true}`
	voter.expect("200", "POST", "/api/v1/videos/live", settings, &created)
	room := created.Video.UUID
	var studio struct{ StreamKey string }
	voter.expect("200", "GET", shoalAPI+"/studio/"+room, "", &studio)
	voter.expect("204", "POST", shoalAPI+"/studio/"+room+"/release", "", nil)
	standby.join(voter)
	standby.shows("/api/v1/videos/"+room, "Main hall")

	clip, err := encoder.Demo()
	assert.NoError(t, err)
	publisher := encoder.Publisher{URL: "rtmp://" + standby.node.Addr("rtmp").String() + "/live/" + studio.StreamKey, Source: clip.Loop()}
	var publishing sync.WaitGroup
	t.Cleanup(publishing.Wait)
	publishing.Go(func() { _ = publisher.Run(t.Context()) })
	standby.shows("/static/streaming-playlists/hls/"+room+"/main.m3u8", "#EXTINF")
	standby.shows("/api/v1/videos", "Main hall")

	voter.stop()
	standby.retry("204", "POST", shoalAPI+"/studio/"+room+"/end", "", nil)
	wantEnded := func(when string) {
		t.Helper()
		for _, list := range []string{"/api/v1/videos", "/feeds/videos.xml"} {
			if res, body := standby.visit(list); res.StatusCode != http.StatusOK || strings.Contains(body, "Main hall") {
				t.Errorf("%s: %s returned %d: %s", when, list, res.StatusCode, body)
			}
		}
		standby.shows("/api/v1/videos/"+room, "Waiting for livestream")
	}
	wantEnded("after the end")
	standby.stop()
	standby.start()
	wantEnded("after a restart")
}
