//go:build linux

package acceptance

import (
	"fmt"
	"net/http"
	"net/url"
	"testing"
	"time"

	"shoal/internal/testkit/assert"
)

// waitFor shows the node's log if the wait times out.
func (i *instance) waitFor(what string, cond func() bool) {
	i.Helper()
	poller := assert.Poller{Timeout: waitTimeout}
	if !poller.Wait(cond) {
		i.Fatalf("timed out waiting until %s\n%s", what, i.node.Log())
	}
}

// TestModeration has two instances follow each other. One forwards a report to the other, which
// then blocks it. The block must remove its videos and its follow.
func TestModeration(t *testing.T) {
	parallel(t, 10*time.Second)
	a, b := newInstancePair(t)
	song, _ := a.createLive("A song", nil)
	speech, _ := b.createLive("A speech", nil)
	a.mustCall(http.MethodPost, "/api/v1/server/following", map[string]any{"hosts": []string{b.host}}, nil)
	b.mustCall(http.MethodPost, "/api/v1/server/following", map[string]any{"hosts": []string{a.host}}, nil)
	there, _ := a.awaitRemoteVideo(speech.UUID, "the speech is known", func(video) bool { return true })
	b.awaitRemoteVideo(song.UUID, "the song is known", func(video) bool { return true })

	var created struct {
		Abuse struct {
			ID int64 `json:"id"`
		} `json:"abuse"`
	}
	a.mustCall(http.MethodPost, "/api/v1/abuses", map[string]any{"reason": "This is not a song", "predefinedReasons": []string{"spamOrMisleading"}, "video": map[string]any{"id": there.ID}}, &created)
	a.mustCall(http.MethodPost, fmt.Sprintf("/api/v1/shoal/abuses/%d/pass", created.Abuse.ID), nil, nil)
	var reports struct {
		Data []struct {
			Reason   string   `json:"reason"`
			Reasons  []string `json:"predefinedReasons"`
			Reporter struct {
				Host string `json:"host"`
			} `json:"reporterAccount"`
			Video video `json:"video"`
		} `json:"data"`
	}
	b.waitFor("the report has arrived", func() bool {
		b.mustCall(http.MethodGet, "/api/v1/abuses", nil, &reports)
		return len(reports.Data) > 0
	})
	if r := reports.Data[0]; r.Reason != "This is not a song" || r.Video.UUID != speech.UUID || r.Reporter.Host != a.host || len(r.Reasons) != 1 {
		t.Errorf("the report: %+v", r)
	}

	b.mustCall(http.MethodPost, "/api/v1/server/blocklist/servers", map[string]any{"host": a.host, "reason": "They do not know what a song is"}, nil)
	b.awaitVideoGone(song.UUID)
	a.waitFor("the blocked instance's follow is rejected", func() bool {
		all := a.follows("following")
		return len(all) == 1 && all[0].State == "rejected"
	})
	a.awaitVideoGone(speech.UUID) // it no longer receives updates
	b.expectStatus(b.Account, http.StatusBadRequest, http.MethodPost, "/api/v1/server/following", map[string]any{"hosts": []string{a.host}})

	// New follow requests are rejected until the block is lifted.
	a.mustCall(http.MethodPost, "/api/v1/server/following", map[string]any{"hosts": []string{b.host}}, nil)
	a.waitFor("a second follow is rejected", func() bool { return a.follows("following")[0].State == "rejected" })
	b.mustCall(http.MethodDelete, "/api/v1/server/blocklist/servers/"+url.QueryEscape(a.host), nil, nil)
	a.mustCall(http.MethodPost, "/api/v1/server/following", map[string]any{"hosts": []string{b.host}}, nil)
	a.awaitRemoteVideo(speech.UUID, "the speech is known again", func(video) bool { return true })
	var log struct {
		Total int `json:"total"`
	}
	b.mustCall(http.MethodGet, "/api/v1/shoal/moderation/log?about="+url.QueryEscape("instance "+a.host), nil, &log)
	if log.Total != 3 { // follow, block, unblock
		t.Errorf("the log has %d entries about the other instance", log.Total)
	}
}
