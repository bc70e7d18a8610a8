package app_test

import (
	"errors"
	"fmt"
	"io"
	"mime/quotedprintable"
	"net/http"
	"net/http/cookiejar"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
	"time"

	"shoal/firmware/update"
	"shoal/internal/admin/alerts"
	"shoal/internal/app"
	"shoal/internal/app/apptest"
	"shoal/internal/live/broadcast"
	"shoal/internal/network/control"
	"shoal/internal/testkit/mailserver"
	"shoal/internal/testkit/updatetest"
)

// nightCluster is three boards with version 1, and a download site that offers version 2.
type nightCluster struct {
	*testing.T
	nodes []*rolloutNode
	mail  *mailserver.Server
}

func startNightCluster(t *testing.T) *nightCluster {
	signer, dir := updatetest.NewSigner(t), t.TempDir()
	signer.Publish(dir, "2", "News", signer.Bundle("pi", "2", 20_000))
	site := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		r.Header.Del("Accept-Encoding")
		if r.URL.RawQuery != "" || fmt.Sprint(r.Header) != "map[Connection:[close] User-Agent:[Shoal]]" {
			t.Errorf("the request for %s has the headers %s", r.URL, r.Header)
		}
		http.FileServer(http.Dir(dir)).ServeHTTP(w, r)
	}))
	t.Cleanup(site.Close)

	c := &nightCluster{T: t, mail: mailserver.Start(t, nil, false)}
	jar, _ := cookiejar.New(nil)
	client := &http.Client{Jar: jar, Transport: &http.Transport{DisableKeepAlives: true}}
	for _, name := range []string{"a", "b", "c"} {
		flags := []string{"--appliance.update-url", site.URL + "/shoal-{board}.raucb"}
		if name == "a" {
			flags = append(flags, "--lives", "[{name: radio, key: secret, replay: true}]")
		}
		n := startRolloutNode(t, client, name, signer.NewBoard("pi", "1"), flags...)
		n.options = app.Options{
			UpdateKeyring:     signer.Keyring(),
			AdjustUpdateCheck: skipUpdateWaits,
			AdjustAlerts:      func(o *alerts.Options) { o.EmailInterval = 200 * time.Millisecond },
		}
		if name == "a" {
			n.stop()
			n.start()
		} else {
			n.join(c.nodes[0])
		}
		n.cfg.Cluster.Listen = n.node.Addr("cluster").String()
		c.nodes = append(c.nodes, n)
	}
	a := c.nodes[0]
	a.expect("200", http.MethodPost, "/api/v1/shoal/session", `{"username": "root", "password": "`+apptest.RootPassword+`"}`, nil)
	a.awaitUpdates("a=ready/1/;", "b=ready/1/;", "c=ready/1/;")
	c.save("email", fmt.Sprintf(`{"host":"127.0.0.1","port":%d,"security":"none","username":%q,"password":%q,
		"from":"shoal@example.org","to":["root@example.org"],"repeatMinutes":5}`, c.mail.Port, mailserver.Username, mailserver.Password))
	return c
}

func (c *nightCluster) save(setting, value string) {
	c.Helper()
	eventually.NoError(c.nodes[0].t, "the setting "+setting, func() error {
		if got := c.nodes[0].call(http.MethodPut, "/api/v1/shoal/settings/"+setting, value, nil); !strings.HasPrefix(got, "20") {
			return errors.New(got)
		}
		return nil
	})
}

// allowInstallation chooses a time zone in which it is between 03:00 and 04:00.
func (c *nightCluster) allowInstallation() {
	hoursWest := (time.Now().UTC().Hour()+9)%24 - 12
	c.save("updates", fmt.Sprintf(`{"mode":"install","timeZone":"Etc/GMT%+d"}`, hoursWest))
}

// announcements returns the number of new emails that announce version 2.
func (c *nightCluster) announcements() (count int) {
	for len(c.mail.Messages) > 0 {
		body, _ := io.ReadAll(quotedprintable.NewReader((<-c.mail.Messages).Body))
		if strings.Contains(string(body), "Shoal 2 is available\r\nSee what’s new") {
			count++
		}
	}
	return count
}

// busyBoards returns the nodes that are being updated.
func (c *nightCluster) busyBoards() []*rolloutNode {
	return slices.DeleteFunc(slices.Clone(c.nodes), func(n *rolloutNode) bool {
		return !n.board.Await("the helper responds", func(update.Status) bool { return true }).Busy()
	})
}

//shoal:test norace
func TestClusterUpdatesAtNight(t *testing.T) {
	t.Parallel()
	c := startNightCluster(t)
	a, last := c.nodes[0], c.nodes[2]
	for _, n := range c.nodes[1:] {
		eventually.NoError(a.t, "a vote", func() error { return control.Dial(a.cfg.Data).Promote(t.Context(), n.node.ClusterID()) })
	}

	// A stream on one board holds back all of them. The owner gets one email.
	radio := &station{T: t, RecordingParts: a.node.RecordingParts(), id: a.cfg.Lives[0].ID()}
	radio.connect()
	radio.send(10 * time.Second)
	for _, n := range c.nodes {
		n.awaitUpdates("streaming=true")
	}
	c.allowInstallation()
	eventually.NoError(a.t, "the email", func() error {
		if c.announcements() == 0 {
			return errors.New("it has not arrived")
		}
		return nil
	})
	for _, n := range c.nodes {
		if n.node.MayInstallUpdate(t.Context()) {
			t.Fatalf("%s may update itself during a stream", n.cfg.Cluster.Name)
		}
	}

	// The last board is the source of the bundle, so the leader reboots in the middle of the rollout.
	a.expect("202", http.MethodPost, updatesAPI+"/download?node="+last.node.ClusterID(), "", nil)
	last.board.Await("the download", func(s update.Status) bool { return s.Bundle != nil })
	radio.session.Close(broadcast.CleanStop)
	for _, n := range c.nodes {
		n.board.AwaitState(update.Rebooting)
		if busy := c.busyBoards(); len(busy) != 1 {
			t.Fatalf("%d boards are being updated at once", len(busy))
		}
		n.reboot(0)
	}
	a.awaitUpdates("a=ready/2/;", "b=ready/2/;", "c=ready/2/;", "rollout=succeeded")
	if count := c.announcements(); count != 0 {
		t.Errorf("the release was announced %d more times", count)
	}
}
