//go:build linux

package acceptance

import (
	"crypto/rand"
	"fmt"
	"net"
	"net/http"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/foreign"
	testnet "shoal/internal/testkit/net"
	"shoal/internal/testkit/node"
	"shoal/internal/testkit/tube"
	"shoal/relay/volunteer/link"
)

// outputSite is a site of TestOutputs, with its subjects and the receivers of what it sends.
type outputSite struct {
	t       *testing.T
	origin  string           // the public URL
	network *testnet.Network // nil unless the site is a venue
	// The crew and the encoders use source, and guests use public. Two or all may be the same.
	source, public, voter *outputMachine

	root     *site // on source
	routes   *routeTable
	target   *restreamReceiver
	webhook  *webhookReceiver
	follower *fediverseFollower

	holdsEncoders atomic.Bool // keeps them from reconnecting
	// hasAllLanguages is set in only one situation, because each language needs an ffmpeg. See needsLanguage.
	hasAllLanguages bool

	admissions sync.Mutex
	subjects   []*subject
	deadline   time.Time // from then on, nothing withdrawn may arrive
	// fallbackDeadline is the deadline for what a fallback plays, if that is earlier. A board stops it
	// without its server's help.
	fallbackDeadline time.Time
}

func startSingleSite(t *testing.T) *outputSite {
	s := newOutputSite(t, nil)
	s.source = s.startMachine("node", nil)
	s.public, s.voter = s.source, s.source
	return s
}

// startPairSite starts two nodes, of which none was chosen as the voter.
func startPairSite(t *testing.T) *outputSite {
	s := newOutputSite(t, nil)
	s.voter = s.startMachine("voter", nil)
	s.source = s.startMachine("standby", nil)
	s.public = s.source
	s.source.node.Join(longContext(t), s.voter.node, "media")
	return s
}

// startVenueSite starts a board behind NAT and its public server.
func startVenueSite(t *testing.T) *outputSite {
	s := newOutputSite(t, testnet.NewInternet(t, 1))
	s.public = s.startMachine("server", s.network.Host(t, "server"))
	s.source = s.startMachine("board", s.network.NAT(t, "board"))
	s.voter = s.public
	s.public.node.Pair(longContext(t), s.source.node)

	forRelays := foreign.FreeAddress(t)
	s.public.host.Expose(t, forRelays, s.public.node.Cluster)
	s.public.node.Cluster = forRelays
	return s
}

func newOutputSite(t *testing.T, network *testnet.Network) *outputSite {
	var listener net.Listener
	var err error
	if network == nil {
		listener, err = net.Listen("tcp", "127.0.0.1:0")
	} else {
		listener, err = network.Host(t, "target").Listen(1935)
	}
	assert.NoError(t, err)
	return &outputSite{
		t:        t,
		origin:   "https://" + foreign.FreeAddress(t),
		network:  network,
		target:   newRestreamReceiver(t, listener),
		webhook:  newWebhookReceiver(t),
		follower: newFediverseFollower(t),
	}
}

// outputMachine runs a node that keeps its loopback addresses when it restarts.
type outputMachine struct {
	t       *testing.T
	host    *testnet.Host // nil for the test's own
	options node.Options
	node    *node.Node
}

func (s *outputSite) startMachine(name string, host *testnet.Host) *outputMachine {
	cluster := foreign.FreeAddress(s.t)
	if host != nil {
		cluster = netip.AddrPortFrom(host.Addr, 1945).String()
	}
	args := []string{
		"--cluster.name", name, "--cluster.listen", cluster, "--public-url", s.origin, "--moq.max-connections", "100",
		"--federation.private", "127.0.0.0/8", "--federation.roots", tube.Roots(s.t),
	}
	for _, flag := range []string{"--http", "--rtmp", "--rtsp", "--webrtc", "--webtransport"} {
		address := foreign.FreeAddress(s.t)
		args = append(args, flag, address)
		if host != nil {
			host.Expose(s.t, address, address)
		}
	}
	m := &outputMachine{t: s.t, host: host, options: node.Options{Data: s.t.TempDir(), Args: args}}
	m.start()
	return m
}

func (m *outputMachine) start() {
	if m.host == nil {
		m.node = node.Start(m.t, m.options)
		return
	}
	assert.NoError(m.t, m.host.Do(func() { m.node = node.Start(m.t, m.options) }))
}

func (m *outputMachine) stop() { m.node.Stop() }

// makeReachable lets the leader connect to a server of the test.
func (s *outputSite) makeReachable(t *testing.T, server net.Listener) {
	if s.voter.host != nil {
		s.voter.host.Import(t, server.Addr().String())
	}
}

// configure turns on the outputs that belong to the whole site.
func (s *outputSite) configure() {
	s.root = logInAsRoot(s.t, s.source.node)
	s.awaitQuorum(true)
	s.confirmClock()
	s.routes = readRoutes(s.root)
	s.root.editSettings(func(settings map[string]any) {
		settings["sharing"] = "on"
		limits := settings["live"].(map[string]any)
		limits["maxLives"], limits["maxUser"] = -1, -1
	})
	s.root.mustCall(http.MethodPut, "/api/v1/shoal/settings/cdn", map[string]any{"url": "http://" + foreign.FreeAddress(s.t)}, nil)

	s.makeReachable(s.t, s.webhook.server.Listener)
	s.root.mustCall(http.MethodPost, "/api/v1/shoal/webhooks", map[string]any{
		"name":   "Chat",
		"url":    s.webhook.server.URL,
		"events": []string{"stream.started", "stream.ended", "replay.ready"},
	}, nil)

	s.makeReachable(s.t, s.follower.Listener)
	s.follower.follow(s.t, s.voter.node, s.origin)
}

// confirmClock lets calendars work on a machine without a time server.
func (s *outputSite) confirmClock() {
	s.root.mustCall(http.MethodPost, "/api/v1/shoal/problems/confirm-clock", map[string]any{"time": time.Now()}, nil)
}

func (h *site) editSettings(edit func(settings map[string]any)) {
	h.Helper()
	var settings map[string]any
	h.mustCall(http.MethodGet, "/api/v1/shoal/settings", nil, &settings)
	edit(settings)
	h.mustCall(http.MethodPut, "/api/v1/shoal/settings", settings, nil)
}

func (s *outputSite) setDeadline() { s.deadline = time.Now() }

// awaitQuorum waits until the crew's node has quorum, or knows that it has none.
func (s *outputSite) awaitQuorum(want bool) {
	assert.NoError(s.t, assert.Await(longContext(s.t), fmt.Sprint("quorum is ", want), func() error {
		if want {
			return s.root.Call(s.t.Context(), http.MethodPut, "/api/v1/users/me", map[string]any{"description": rand.Text()}, nil)
		}
		status, err := s.source.node.ClusterStatus(s.t.Context())
		if status.Quorum {
			return fmt.Errorf("%+v", status)
		}
		return err
	}))
}

// reconnect restores a board's line, and waits until its media reaches the server again.
func (s *outputSite) reconnect() {
	s.network.Heal()
	s.awaitQuorum(true)
	s.each("reconnect", (*subject).awaitControlRestream)
}

// backUp returns the path of a new backup.
func (s *outputSite) backUp() string {
	s.root.mustCall(http.MethodPost, "/api/v1/shoal/backups", nil, nil)
	content, err := os.ReadFile(slices.Max(storedFiles(s.source.node.Data, ".backup"))) // the names start with a number
	assert.NoError(s.t, err)
	path := filepath.Join(s.t.TempDir(), "shoal.backup")
	assert.NoError(s.t, os.WriteFile(path, content, 0o600))
	return path
}

// restore starts the stopped node from a backup, on an empty card with the old disk.
func (s *outputSite) restore(backup string) {
	data := s.source.node.Data
	entries, err := os.ReadDir(data)
	assert.NoError(s.t, err)
	for _, entry := range entries {
		if entry.Name() != "recordings" {
			assert.NoError(s.t, os.RemoveAll(filepath.Join(data, entry.Name())))
		}
	}
	_, err = s.source.node.Shoal(longContext(s.t), "restore", backup)
	assert.NoError(s.t, err)
	s.source.start()
	s.root = logInAsRoot(s.t, s.source.node)
	s.confirmClock()
}

// listedGrant is a row of the Access page.
type listedGrant struct {
	ID, Kind, Video string
	Waiting         bool
}

func (h *site) listGrants() []listedGrant {
	h.Helper()
	var access struct{ Grants []listedGrant }
	h.mustCall(http.MethodGet, "/api/v1/shoal/access", nil, &access)
	return access.Grants
}

// confirmGrants confirms what waits for the review of a restore, or only some kinds of it.
func (h *site) confirmGrants(kinds ...string) {
	h.Helper()
	var waiting []string
	for _, g := range h.listGrants() {
		if g.Waiting && (len(kinds) == 0 || slices.Contains(kinds, g.Kind)) {
			waiting = append(waiting, g.ID)
		}
	}
	h.mustCall(http.MethodPost, "/api/v1/shoal/access/confirm", map[string]any{"ids": waiting}, nil)
}

// admit logs a user in, and invites a relay for that user's probes. The node refuses many of either at once.
func (s *outputSite) admit(t *testing.T, user string) (*node.Account, *link.Invitation) {
	s.admissions.Lock()
	defer s.admissions.Unlock()
	leader := s.voter.node
	account, err := leader.LogIn(longContext(t), user, crewPassword)
	assert.NoError(t, err)
	_, text := (&site{T: t, Account: s.root.At(leader), node: leader}).inviteRelay(user)
	invitation, err := link.ParseInvitation(text)
	assert.NoError(t, err)
	return account, &invitation
}

// addSubject starts the subtest of a case, which then runs the steps that each sends to it.
func (s *outputSite) addSubject(c *outputCase) {
	added := newSubject(s, c)
	s.subjects = append(s.subjects, added)
	go func() {
		defer close(added.exited)
		s.t.Run(c.name, added.runSteps)
	}()
}

// finish ends the subtests.
func (s *outputSite) finish() {
	for _, subject := range s.subjects {
		close(subject.steps)
		<-subject.exited
	}
}

// each runs a step for all subjects at once. It leaves out those whose subtest has stopped.
func (s *outputSite) each(name string, step func(*subject)) {
	began := time.Now()
	var running sync.WaitGroup
	for _, subject := range s.subjects {
		running.Go(func() { subject.do(step) })
	}
	running.Wait()
	s.t.Logf("%s: %v", name, time.Since(began).Round(100*time.Millisecond))
}
