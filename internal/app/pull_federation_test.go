package app_test

import (
	"fmt"
	"net/http"
	"net/netip"
	"slices"
	"testing"

	"shoal/internal/app/apptest"
)

func TestFederationUnlistsPulledStreams(t *testing.T) {
	t.Parallel()
	const public, unlisted, pullUnlisted = 1, 2, 105
	n := startRolloutNode(t, http.DefaultClient, "hall", nil)
	owner := n.loggedInAs("root", apptest.RootPassword)
	restart := func(federates bool) {
		n.stop()
		n.cfg.PublicURL = "https://127.0.0.1:8443"
		n.cfg.Federation.PrivateNetworks = []netip.Prefix{netip.MustParsePrefix("127.0.0.1/32")}
		n.cfg.Federation.Enabled = federates
		n.start()
		owner.node = n.node
	}
	pull := func(scheme string, permitted bool) string {
		var created struct{ Video struct{ UUID string } }
		owner.expect("200", "POST", "/api/v1/videos/live", `{"name":"Hall","channelId":1,"privacy":1,"permanentLive":true}`, &created)
		setting := fmt.Sprintf(`{"url":"%s://%s/missing.m3u8","keepSettings":%t}`, scheme, n.node.Addr("http"), permitted)
		owner.retry("200", "PUT", "/api/v1/shoal/lives/"+created.Video.UUID+"/pull", setting, nil)
		return created.Video.UUID
	}
	check := func(what, uuid string, want int) {
		t.Helper()
		var v struct{ Privacy struct{ ID int } }
		owner.expect("200", "GET", "/api/v1/videos/"+uuid, "", &v)
		if v.Privacy.ID != want {
			t.Errorf("%s: privacy = %d, want %d", what, v.Privacy.ID, want)
		}
	}

	pulled, permitted, camera := pull("http", false), pull("http", true), pull("rtsp", false)
	check("without federation", pulled, public)
	restart(true)
	check("pulled", pulled, unlisted)
	check("pulled with permission", permitted, public)
	check("camera", camera, public)
	if got := owner.notifiedAbout(pullUnlisted); !slices.Equal(got, []string{pulled}) {
		t.Errorf("the owner was notified about %v, want %s", got, pulled)
	}

	owner.expect("204", "PUT", "/api/v1/videos/"+pulled, `{"privacy":1}`, nil)
	restart(false)
	second := pull("http", false)
	restart(true)
	check("pulled while federation was paused", second, unlisted)
	check("made public again by its owner", pulled, public)
}
