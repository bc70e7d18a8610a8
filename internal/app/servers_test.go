package app_test

import (
	"fmt"
	"math/rand/v2"
	"regexp"
	"slices"
	"testing"
	"time"

	"shoal/internal/app/apptest"
	"shoal/internal/network/control"
	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/browser"
	"shoal/internal/testkit/testenv"
)

// TestRandomClicksOnServers clicks through the Servers page, while servers are added and switched off
// and on. The site must save after each click, and have every replay at the end.
//
//shoal:test e2e norace
func TestRandomClicksOnServers(t *testing.T) {
	t.Parallel()
	// These seeds remove a standby, the only voter, and a voter while another is off.
	for i, fixed := range []uint64{5, 2, 2} {
		size := i + 1
		t.Run(fmt.Sprint(size, " servers"), func(t *testing.T) {
			t.Parallel()
			random := rand.New(rand.NewPCG(testenv.Seed(t, fixed), uint64(size)))
			// With one copy, a removal has a replay to lose.
			s := startServers(t, size, "--recordings.copies", "1")
			s.record(s.machines[random.IntN(size)])
			for range testenv.Scale(10, 300) {
				s.clickAtRandom(random)
				s.awaitAgreement()
				s.expectSaving()
			}
			all, _ := s.members()
			for _, m := range all {
				if m.node == nil {
					s.switchOn(m)
				}
			}
			s.awaitAgreement()
			s.expectSaving()
			s.expectReplays()
			status, err := s.status(all[0])
			assert.NoError(t, err)
			if !slices.ContainsFunc(status.Nodes, func(n control.Member) bool { return !n.Draining }) {
				t.Errorf("no server accepts encoders: %+v", status)
			}
		})
	}
}

func (s *serversSite) clickAtRandom(random *rand.Rand) {
	all, running := s.members()
	at, target := running[random.IntN(len(running))], all[random.IntN(len(all))]
	actions := []string{"drain", "remove", "add", "add", "add", "record"}
	if len(all) > 1 {
		actions = []string{"drain", "undrain", "promote", "choose", "automatic", "remove", "remove", "remove", "add", "power", "record"}
	}
	action := actions[random.IntN(len(actions))]
	s.Logf("on %s: %s %s", at.name, action, target.name)
	switch action {
	case "drain", "undrain", "promote":
		s.click(at, "POST", "/nodes/"+target.id+"/"+action, "")
	case "choose":
		s.click(at, "PUT", "/cluster/voter", fmt.Sprintf(`{"node":%q}`, target.id))
	case "automatic":
		s.click(at, "PUT", "/cluster/voter", `{"node":""}`)
	case "remove":
		s.clickRemove(at, target)
	case "add":
		// A server that is off would not know the new one, and might have no other left to ask.
		if i := slices.IndexFunc(s.machines, func(m *machine) bool { return m.id == "" }); i >= 0 && len(running) == len(all) {
			s.add(at, s.machines[i])
		}
	case "power":
		s.togglePower(target)
	case "record":
		s.recordUnlessDraining(target)
	}
}

// refusalCode matches the causes for which the page may refuse a click. The code cluster comes with a text.
var refusalCode = regexp.MustCompile(`"code":"(last_media_node|only_copies|remove_own_node|node_draining|member_unknown|cluster)"`)

// click sends a request until it succeeds or is refused.
func (s *serversSite) click(at *machine, method, path, body string) {
	eventually.NoError(s, method+" "+path, func() error {
		err := s.page(at).call(method, path, body, nil)
		if refusalCode.MatchString(fmt.Sprint(err)) {
			s.Logf("refused: %v", err)
			return nil
		}
		return err // a leader is being elected
	})
}

func (s *serversSite) clickRemove(at, target *machine) {
	// After an unknown outcome, the repeated request is refused, so ask the site what has happened.
	s.click(at, "DELETE", "/nodes/"+target.id, "")
	status, err := s.status(at)
	assert.NoError(s, err)
	if slices.ContainsFunc(status.Nodes, func(n control.Member) bool { return n.ID == target.id }) {
		return
	}
	target.id = ""
	if target.node == nil {
		s.switchOn(target)
	}
	s.expectSilence(target)
}

// togglePower switches a server on, or off if the site does not need its vote.
func (s *serversSite) togglePower(m *machine) {
	all, running := s.members()
	if m.node == nil {
		s.switchOn(m)
		return
	}
	if len(running) < len(all) {
		return
	}
	var voters []string
	eventually.NoError(s, "the voters are settled", func() (err error) {
		voters, err = s.settledVoters(m)
		return err
	})
	if len(voters) > 1 || voters[0] != m.id {
		s.switchOff(m)
	}
}

// settledVoters returns the voters, or an error if the site would still change them by itself.
func (s *serversSite) settledVoters(at *machine) (voters []string, err error) {
	status, err := s.status(at)
	if err != nil {
		return nil, err
	}
	var candidates []string
	for _, n := range status.Nodes {
		if n.Voter {
			voters = append(voters, n.ID)
		} else if !n.Draining {
			candidates = append(candidates, n.ID)
		}
	}
	switch {
	case status.ChosenVoter != "" && slices.Equal(voters, []string{status.ChosenVoter}):
		return voters, nil
	case status.ChosenVoter == "" && len(candidates) == 2:
		s.click(at, "POST", "/nodes/"+candidates[0]+"/promote", "") // instead of waiting 30 s
	case status.ChosenVoter == "" && len(voters)%2 == 1:
		return voters, nil
	}
	return nil, fmt.Errorf("got %+v", status)
}

func (s *serversSite) recordUnlessDraining(m *machine) {
	if m.node == nil {
		return
	}
	status, err := s.status(m) // it is current, because each server has saved since the last click
	assert.NoError(s, err)
	if slices.ContainsFunc(status.Nodes, func(n control.Member) bool { return n.ID == m.id && !n.Draining }) {
		s.record(m)
	}
}

// TestReplaceServer replaces a site's first server, restarts it, and joins it again from its page.
//
//shoal:test e2e norace
func TestReplaceServer(t *testing.T) {
	t.Parallel()
	p := openOnPhone(t)
	s := startServers(t, 2)
	old, replacement := s.machines[0], s.machines[1]
	s.record(testenv.Scale(replacement, old)) // copying a replay takes half a minute
	page, path := s.page(replacement), "/nodes/"+old.id
	page.must("POST", path+"/drain", "", nil)
	page.wantError("last_media_node", "POST", "/nodes/"+replacement.id+"/drain", "")
	eventually.NoError(t, "the removal", func() error { return page.call("DELETE", path, "", nil) })
	old.id = ""
	s.expectSilence(old)
	s.switchOff(old)
	s.expectSaving()
	s.expectReplays()

	s.switchOff(replacement) // so that nobody tells the old server again
	s.switchOn(old)
	s.expectSilence(old)
	s.switchOn(replacement)
	s.page(old).wantError("recovery_locked", "POST", "/cluster/pairing", "")

	p.Goto(s.page(old).url + "/w/" + s.replays[0])
	p.waitForText("h1", "This server was removed")
	p.checkLayout("removed")
	p.fill("#password", "a guess")
	p.Click("#unlock-form [type=submit]")
	p.waitForText("#unlock-form", "The password is incorrect.")
	p.fill("#password", apptest.RootPassword)
	p.Click("#unlock-form [type=submit]")
	p.Wait(time.Minute, `document.querySelector('#join-code code')`)
	p.checkLayout("rejoin")
	code := browser.Eval[string](p.Page, `document.querySelector('#join-code code').textContent`)
	page.must("POST", "/nodes", fmt.Sprintf(`{"code":%q,"address":%q,"role":"media"}`, code, old.cfg.Cluster.Listen), nil)
	p.waitForText("#join-done", "has joined")
	eventually.NoError(t, "the old server serves again", func() error { return s.download(old, s.replays[0]) })
}
