package app_test

import (
	"errors"
	"fmt"
	"net"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"shoal/internal/app/apptest"
	"shoal/internal/config"
	"shoal/internal/network/control"
	"shoal/internal/simulate/encoder"
	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/foreign"
)

// machine is a computer that runs a server of a serversSite.
type machine struct {
	name string
	cfg  *config.Config
	node *apptest.Node // nil while it is off
	id   string        // "" unless it is a member
}

// serversSite is a site that its owner changes through the routes of the Servers page.
type serversSite struct {
	*testing.T
	machines []*machine
	login    *http.Client // its cookie is valid on every server
	replays  []string
	saves    int
}

// startServers starts a site of the given size.
func startServers(t *testing.T, size int, flags ...string) *serversSite {
	s := &serversSite{T: t}
	for i := range 3 {
		name := fmt.Sprint("pi", i)
		own := []string{
			"--http", foreign.FreeAddress(t), "--rtmp", foreign.FreeAddress(t), "--cluster.listen", foreign.FreeAddress(t),
			"--cluster.name", name, "--broadcast.grace", "1s",
		}
		s.machines = append(s.machines, &machine{name: name, cfg: apptest.Config(t, append(own, flags...)...)})
	}
	first := s.machines[0]
	s.switchOn(first)
	first.id, s.login = first.node.ClusterID(), logInAsRoot(t, first.node).client
	for _, m := range s.machines[1:size] {
		s.add(first, m)
	}
	return s
}

func (s *serversSite) page(m *machine) adminClient {
	return adminClient{T: s.T, url: "http://" + m.cfg.HTTP, client: s.login}
}

func (s *serversSite) switchOn(m *machine) { m.node = apptest.Start(s.T, m.cfg) }

func (s *serversSite) switchOff(m *machine) {
	m.node.Stop()
	m.node = nil
}

// members returns the site's servers, and those of them that are on.
func (s *serversSite) members() (all, running []*machine) {
	all = slices.DeleteFunc(slices.Clone(s.machines), func(m *machine) bool { return m.id == "" })
	return all, slices.DeleteFunc(slices.Clone(all), func(m *machine) bool { return m.node == nil })
}

func (s *serversSite) status(m *machine) (control.Status, error) {
	const withHash = false
	return control.Dial(m.cfg.Data).Status(s.Context(), withHash)
}

// record broadcasts to a server, and waits for the replay.
func (s *serversSite) record(m *machine) {
	page := s.page(m)
	uuid := page.createStream()
	var live struct{ StreamKey string }
	page.must("GET", "/../videos/live/"+uuid, "", &live)
	clip, err := encoder.Demo()
	assert.NoError(s, err)
	publisher := encoder.Publisher{
		URL:    "rtmp://" + m.cfg.RTMP + "/live/" + live.StreamKey,
		Source: encoder.Apply(clip.Loop(), encoder.Until(2500*time.Millisecond)),
	}
	// A server that has just returned to service may still refuse encoders.
	eventually.NoError(s, "the broadcast", func() error { return publisher.Run(s.Context()) })
	eventually.NoError(s, "the replay", func() error { return page.call("GET", "/videos/"+uuid+"/trim", "", nil) })
	s.replays = append(s.replays, uuid)
}

// add joins a new or removed server to the site, with a token from a member's page.
func (s *serversSite) add(member, m *machine) {
	if m.node == nil {
		s.switchOn(m)
	}
	var created struct{ Token string }
	eventually.NoError(s, "a join token", func() error {
		return s.page(member).call("POST", "/cluster/tokens", `{"role":"media","ttl":3600}`, &created)
	})
	before, err := s.status(m)
	assert.NoError(s, err)
	request := control.JoinRequest{Token: created.Token, Addresses: []string{member.cfg.Cluster.Listen}}
	eventually.NoError(s, m.name+" joins", func() error { return control.Dial(m.cfg.Data).Join(s.Context(), request) })
	eventually.True(s, m.name+" has restarted", func() bool {
		status, err := s.status(m)
		m.id = status.Node
		return err == nil && status.Node != before.Node
	})
	s.awaitAgreement()
}

// awaitAgreement waits until each running server's page shows which servers exist, and which are on.
func (s *serversSite) awaitAgreement() {
	all, running := s.members()
	for _, m := range running {
		eventually.NoError(s, m.name+" shows the site", func() error {
			status, err := s.status(m)
			if err != nil {
				return err
			}
			isWrong := func(n control.Member) bool {
				return !slices.ContainsFunc(all, func(m *machine) bool { return m.id == n.ID && n.Alive == (m.node != nil) })
			}
			if !status.Quorum || len(status.Nodes) != len(all) || slices.ContainsFunc(status.Nodes, isWrong) {
				return fmt.Errorf("got %+v", status)
			}
			return nil
		})
	}
}

// expectSaving checks that every running server can save a change.
func (s *serversSite) expectSaving() {
	_, running := s.members()
	for _, m := range running {
		s.saves++
		change := fmt.Sprintf(`{"displayName":"Owner %d"}`, s.saves)
		eventually.NoError(s, m.name+" saves", func() error { return s.page(m).call("PUT", "/../users/me", change, nil) })
	}
}

// expectReplays downloads every replay from every running server.
func (s *serversSite) expectReplays() {
	_, running := s.members()
	for _, m := range running {
		for _, uuid := range s.replays {
			eventually.NoError(s, m.name+" serves a replay", func() error { return s.download(m, uuid) })
		}
	}
}

func (s *serversSite) download(m *machine, uuid string) error {
	var video struct {
		StreamingPlaylists []struct {
			Files []struct{ FileDownloadURL string }
		}
	}
	if err := s.page(m).call("GET", "/../videos/"+uuid, "", &video); err != nil {
		return err
	}
	if len(video.StreamingPlaylists) == 0 || len(video.StreamingPlaylists[0].Files) == 0 {
		return errors.New("the video has no file")
	}
	if got := status(s.T, video.StreamingPlaylists[0].Files[0].FileDownloadURL); got != http.StatusOK {
		return fmt.Errorf("the download has status %d", got)
	}
	return nil
}

// expectSilence checks that a removed server serves no video and accepts no encoder.
func (s *serversSite) expectSilence(m *machine) {
	eventually.NoError(s, m.name+" says that it was removed", func() error {
		err := s.page(m).call("GET", "/../videos/"+s.replays[0], "", nil)
		if !strings.Contains(fmt.Sprint(err), "removed from its cluster and serves nothing") {
			return fmt.Errorf("got %v", err)
		}
		return nil
	})
	for _, path := range []string{"/readyz", "/w/" + s.replays[0], "/static/streaming-playlists/hls/" + s.replays[0] + "/master.m3u8"} {
		if got := status(s.T, s.page(m).url+path); got != http.StatusServiceUnavailable {
			s.Errorf("%s has status %d on %s", path, got, m.name)
		}
	}
	eventually.True(s, m.name+" has closed its RTMP port", func() bool {
		conn, err := net.Dial("tcp", m.cfg.RTMP)
		if err == nil {
			_ = conn.Close()
		}
		return err != nil
	})
}
