package app_test

import (
	"bytes"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"shoal/internal/app/apptest"
	"shoal/internal/catalog"
	"shoal/internal/config"
	"shoal/internal/network/control"
	"shoal/internal/simulate/encoder"
	"shoal/internal/sys/health"
	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/foreign"
)

var siteFaults = []fault{
	{check: "certificates", name: "authority refuses", reason: "certificate_failed", arrange: refusedCertificate},
	{check: "encoder_keys", name: "key is mistyped", reason: "wrong_key", arrange: mistypedKey},
	{check: "servers", name: "second node is switched off", reason: "node_lost", arrange: lostNode},
	{check: "servers", name: "standby is promoted by force", reason: "node_rejected", arrange: replacedVoter},
	{check: "queue", name: "outage lasts too long", reason: "queue_filling", arrange: fillingQueue},
	{check: "queued_changes", name: "both sides edit a stream", reason: "change_dropped", arrange: conflictingChange},
	{check: "queued_changes", name: "an edited replay is restricted", reason: "edit_conflict", arrange: conflictingEdit},
	{check: "review", name: "backup is restored", reason: "review_pending", arrange: unreviewedRestore},
	{check: "repairs", name: "database is damaged", reason: "repaired", arrange: damagedDatabase},
	{check: "network", name: "port is taken", reason: "network_error", arrange: takenPort},
}

// whileOff stops the node, makes a change, and starts the node again. It returns when all checks have
// run, so that a reader cannot seem clear only because the node has just started.
func (s *checkSite) whileOff(change func()) {
	s.node.Stop()
	change()
	s.start(s.cfg)
	eventually.True(s, "all checks have run", func() bool {
		return !slices.ContainsFunc(s.node.Checks().Results(), func(r health.Result) bool { return r.AllSubjects })
	})
}

func (s *checkSite) rtmpURL(key string) string {
	return "rtmp://" + s.node.Addr("rtmp").String() + "/live/" + key
}

// refusedCertificate turns on ACME while the authority is out of order.
func refusedCertificate(s *checkSite) scene {
	authority := startAuthority(s.T)
	cfg := apptest.Config(s.T, append(s.flags,
		"--data", s.cfg.Data, "--https", "127.0.0.1:0", "--tls.acme", "--tls.hosts", "[mill.example.org]",
		"--tls.acme-directory", authority.URL+"/directory", "--tls.acme-roots", authority.roots)...)
	return scene{
		delay: time.Minute, // until the next attempt
		breakIt: func() {
			authority.isRefusing.Store(true)
			s.whileOff(func() { s.cfg = cfg })
		},
		repair: func() { authority.isRefusing.Store(false) },
	}
}

func mistypedKey(s *checkSite) scene {
	stream, key := s.newPermanentStream(catalog.Public)
	clip, err := encoder.Demo()
	assert.NoError(s, err)
	return scene{
		breakIt: func() {
			p := encoder.Publisher{URL: s.rtmpURL(key[1:]), Source: encoder.Apply(clip.Loop(), encoder.Until(time.Second))}
			if p.Run(s.Context()) == nil {
				s.Fatal("the mistyped key was accepted")
			}
		},
		repair: func() { s.broadcastOn(stream, key) },
	}
}

// joinNode starts a second node, and returns once it has joined the site's cluster and is off again.
func (s *checkSite) joinNode() *config.Config {
	cfg := apptest.Config(s.T, "--cluster.listen", foreign.FreeAddress(s.T), "--cluster.name", "hall")
	if s.line != nil {
		cfg.Cluster.Advertise = []string{s.line.inFrontOf(s.T, cfg.Cluster.Listen)}
	}
	hall := apptest.Start(s.T, cfg)
	token, err := control.Dial(s.cfg.Data).Token(s.Context(), control.TokenRequest{})
	assert.NoError(s, err)
	assert.NoError(s, control.Dial(cfg.Data).Join(s.Context(), control.JoinRequest{Token: token.Token, Addresses: token.Addresses}))
	hall.Stop()
	return cfg
}

// awaitPeer waits until the node has seen another one.
func (s *checkSite) awaitPeer() {
	eventually.True(s, "both nodes are connected", func() bool {
		results := s.resultsOf("servers")
		return len(results) == 2 && results[0].State == health.Good && results[1].State == health.Good
	})
}

func lostNode(s *checkSite) scene {
	cfg := s.joinNode()
	hall := apptest.Start(s.T, cfg)
	s.awaitPeer()
	return scene{breakIt: hall.Stop, repair: func() { apptest.Start(s.T, cfg) }}
}

// replacedVoter is seen from a voter that is switched on again after its standby has been promoted.
func replacedVoter(s *checkSite) scene {
	cfg := s.joinNode()
	hall := apptest.Start(s.T, cfg)
	s.awaitPeer()
	promote := func() {
		eventually.NoError(s, "the promotion", func() error { return control.Dial(cfg.Data).PromoteAlone(s.Context()) })
		hall.Stop()
		apptest.Start(s.T, cfg)
	}
	return scene{breakIt: func() { s.whileOff(promote) }, isFinal: true}
}

// moveToBoard makes the site's node the server of a new board, and continues on that board.
func (s *checkSite) moveToBoard() (server *checkSite) {
	s.mail()
	server = &checkSite{grantSite: &grantSite{restoredSite: new(*s.restoredSite), cfg: s.cfg}}
	s.start(s.joinNode())
	s.awaitPeer()
	// Only a board with a chosen voter queues changes. A reply from the board shows that it knows the choice.
	voter := fmt.Sprintf(`{"node":%q}`, server.node.ClusterID())
	eventually.NoError(s, "the choice of the voter", func() error { return s.call("PUT", "/cluster/voter", voter, nil) })
	return server
}

// loseServer stops a board's server, and waits until the board has noticed.
func (s *checkSite) loseServer(server *checkSite) {
	server.node.Stop()
	s.awaitProblem("no_quorum")
}

// fillingQueue edits a stream until the board refuses to queue more.
func fillingQueue(s *checkSite) scene {
	stream, _ := s.newPermanentStream(catalog.Public)
	server := s.moveToBoard()
	return scene{
		breakIt: func() {
			s.loseServer(server)
			// JSON needs six bytes for each of these characters. Replacing a word would be a withdrawal.
			text := strings.Repeat("&", 9990)
			edits := 0
			// If an edit fails for another reason, the next one takes its place.
			eventually.True(s, "the queue is full", func() bool {
				edits++
				err := s.call("PUT", "/../videos/"+stream, fmt.Sprintf(`{"description":"%c%s"}`, "!?"[edits%2], text), nil)
				return err != nil && strings.Contains(err.Error(), "no_quorum")
			})
		},
		repair: func() { server.start(server.cfg) },
	}
}

// conflictingChange edits a text on the board, while the server removes it.
func conflictingChange(s *checkSite) scene {
	stream, _ := s.newPermanentStream(catalog.Public)
	path := "/../videos/" + stream
	s.must("PUT", path, `{"description":"Meet at noon. Come to Mill Lane."}`, nil)
	server := s.moveToBoard()
	return scene{breakIt: func() {
		s.loseServer(server)
		s.must("PUT", path, `{"description":"Meet at twelve. Come to Mill Lane."}`, nil)
		s.whileOff(func() {
			server.start(server.cfg)
			server.must("PUT", path, `{"description":"Meet at noon."}`, nil)
		})
	}}
}

func unreviewedRestore(s *checkSite) scene {
	s.must("POST", "/webhooks", fmt.Sprintf(`{"name":"Chat","url":%q,"events":["stream.started"]}`, s.newReceiver(replyOK).URL), nil)
	backup := s.text("GET", stateBackup, "")
	return scene{breakIt: func() { s.restoreWithoutReview(backup) }, repair: func() { s.confirmReview() }}
}

func damagedDatabase(s *checkSite) scene {
	damage := func() {
		assert.NoError(s, os.WriteFile(filepath.Join(s.cfg.Data, "cluster", "state.db"), bytes.Repeat([]byte("damaged!"), 4096), 0o600))
	}
	return scene{breakIt: func() { s.whileOff(damage) }}
}

// takenPort lets another program take the port of Icecast while the node is off.
func takenPort(s *checkSite) scene {
	address := foreign.FreeAddress(s.T)
	_, port, err := net.SplitHostPort(address)
	assert.NoError(s, err)
	s.restart("PUT", "/network", `{"protocols":[{"name":"icecast","on":true,"port":`+port+`}]}`)
	s.whileOff(func() {}) // s.node was that of the first run
	var taken net.Listener
	take := func() {
		taken, err = net.Listen("tcp", address)
		assert.NoError(s, err)
		s.Cleanup(func() { _ = taken.Close() })
	}
	release := func() { assert.NoError(s, taken.Close()) }
	return scene{breakIt: func() { s.whileOff(take) }, repair: func() { s.whileOff(release) }}
}
