package autopilot

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"
)

// parse reads a list of nodes. "A" is the leader, capitals are voters and small letters are
// non-voters. Suffixes: "+" stably healthy, "~" only just reachable, "-" dead, "!" briefly
// unreachable, "w" witness, "d" draining, "?" not a member, "*" a member outside the Raft
// configuration, "=" chosen as the only voter.
func parse(s string) (all []Member, servers []Server) {
	for f := range strings.FieldsSeq(s) {
		id := strings.ToLower(f[:1])
		m := Member{ID: id, Chosen: strings.Contains(f, "=")}
		switch {
		case strings.Contains(f, "+"):
			m.Healthy = time.Minute
		case strings.Contains(f, "~"):
			m.Healthy = time.Second
		case strings.Contains(f, "-"):
			m.Gone = time.Minute
		case strings.Contains(f, "!"):
			m.Gone = time.Second
		}
		m.Witness, m.Draining = strings.Contains(f, "w"), strings.Contains(f[1:], "d")
		if !strings.Contains(f, "?") {
			all = append(all, m)
		}
		if !strings.Contains(f, "*") {
			servers = append(servers, Server{id, f[0] < 'a'})
		}
	}
	return all, servers
}

func TestPlan(t *testing.T) {
	for _, c := range []struct{ nodes, want string }{
		{"A", ""},
		{"A b*", "add b"},
		{"A b~=", "promote b"},
		{"A B~=", "transfer b"},
		{"A= B+ C-", "demote c"},
		{"A= B+", "demote b"},
		{"A= b+ c+", ""},
		{"A b-=", ""},
		{"Aw B+", "transfer b"},
		{"Ad B+", "transfer b"},
		{"A b+", ""},                   // a standby
		{"A b+ c~", ""},                // c is not stable yet
		{"A b+ c+", "promote b"},       // now it is
		{"A B+ c+", "promote c"},       // two voters are only a transition
		{"A B+ c-", "demote b"},        // the third node has died meanwhile
		{"A B- c-", ""},                // no majority: nothing can be changed
		{"A B+ C+", ""},                //
		{"A B+ C+ d+", ""},             // a fourth node stays a non-voter
		{"A B+ C+ d+ e+", "promote d"}, //
		{"A B+ C+ D+ e+", "promote e"}, //
		{"A B+ C+ D+ E+ f+ g+", ""},    // five are enough
		{"A B+ C- d+", "promote d"},    // a dead voter is replaced
		{"A B+ C- D+", "demote c"},     //
		{"A B+ C! d+", ""},             // but not if it is only restarting
		{"A B+ C! D+", "demote c"},     // unless it has already been replaced
		{"A B- C! D+ E+ f+", "promote f"},
		{"A B! C- D+ E+ F+", "demote c"}, // the longest absent goes first
		{"A B+ C+ D+", "demote b"},       // one of four healthy voters is spare
		{"A B+ C+w D+", "demote c"},      // prefer a witness, which must not lead
		{"A B+w C+d D+", "demote c"},     // or a draining node
		{"A B+ C-", ""},                  // a dead voter stays until it can be replaced
		{"A B+ C? ", "remove c"},         // an operator has removed it
		{"A B- C?", ""},                  // without it there would be no majority
		{"A B+ C+ d?", "remove d"},       //
		{"A b+w c+ d+", "promote c"},     // media nodes first
		{"Aw B+ C+", "transfer b"},       // a witness does not lead
		{"Aw B+w C+", "transfer c"},      //
		{"A? B+ C+", "transfer b"},
		{"Ad B- C+", "transfer c"}, // nor does a draining node
		{"A b+d c+", ""},           // a draining node is not promoted
	} {
		t.Run(c.nodes, func(t *testing.T) {
			all, servers := parse(c.nodes)
			s := Plan("a", all, servers, 30*time.Second)
			if got := strings.TrimSpace(fmt.Sprint(s.Act, " ", s.Node)); got != c.want {
				t.Errorf("got %q, want %q", got, c.want)
			}
		})
	}
}

// TestPlanConverges plans for random clusters. No step may lose the quorum or promote an ineligible
// node. The final number of voters must be odd, at most five, and at least three if it was before.
func TestPlanConverges(t *testing.T) {
	r := rand.New(rand.NewPCG(4, 4))
	planned := 0
	for round := range 5000 {
		w := randomModel(r)
		if !w.quorum() {
			continue // there would be no leader to plan
		}
		planned++
		initialVoters, nonMembers := w.voters(), w.nonMembers()
		for step, leader := 0, "a"; ; step++ {
			s := Plan(leader, w.all, w.servers, 30*time.Second)
			if s.Act == Nothing {
				break
			}
			if step > 30 {
				t.Fatalf("round %d: the plan does not converge: %+v, next step %+v", round, w, s)
			}
			m := w.member(s.Node)
			if s.Act == Promote && (m.Healthy < 30*time.Second || m.Draining) || s.Act != Promote && s.Node == leader {
				t.Fatalf("round %d: %+v in %+v", round, s, w)
			}
			if s.Act == Transfer {
				leader = s.Node
				continue
			}
			w.do(s)
			if !w.quorum() {
				t.Fatalf("round %d: %+v lost the quorum: %+v", round, s, w)
			}
			if n := w.voters(); s.Act == Promote && n > maxVoters+1 {
				t.Fatalf("round %d: %d voters: %+v", round, n, w)
			}
		}
		n := w.voters()
		if n%2 == 0 || n > maxVoters && n > initialVoters || nonMembers == 0 && initialVoters >= 3 && n < 3 {
			t.Fatalf("round %d: from %d voters to %d at rest: %+v", round, initialVoters, n, w)
		}
		if w.nonMembers() > 0 && w.alive() == n {
			t.Fatalf("round %d: a removed node is still configured: %+v", round, w)
		}
		if n == 1 && w.ready() >= 2 {
			t.Fatalf("round %d: one voter despite two eligible nodes: %+v", round, w)
		}
	}
	if planned < 1000 {
		t.Errorf("only %d rounds had a leader", planned)
	}
}

// model is a cluster whose first leader is node a.
type model struct {
	all     []Member
	servers []Server
}

func randomModel(r *rand.Rand) *model {
	w := new(model)
	for i := range 1 + r.IntN(8) {
		m := Member{ID: string(rune('a' + i)), Witness: r.IntN(5) == 0, Draining: r.IntN(6) == 0}
		switch {
		case i == 0 || r.IntN(4) > 0:
			m.Healthy = time.Minute
		case r.IntN(2) == 0:
			m.Gone = time.Minute
		default:
			m.Gone = time.Second
		}
		if i == 0 || r.IntN(8) > 0 {
			w.all = append(w.all, m)
		}
		if i == 0 || r.IntN(3) > 0 {
			w.servers = append(w.servers, Server{m.ID, i == 0 || r.IntN(2) == 0})
		}
	}
	return w
}

func (w *model) member(id string) Member {
	for _, m := range w.all {
		if m.ID == id {
			return m
		}
	}
	return Member{}
}

func (w *model) count(match func(Server) bool) (n int) {
	for _, s := range w.servers {
		if match(s) {
			n++
		}
	}
	return n
}

func (w *model) voters() int { return w.count(func(s Server) bool { return s.Voter }) }

// alive counts the reachable voters. Removed nodes do not count, since they may be gone.
func (w *model) alive() int {
	return w.count(func(s Server) bool { return s.Voter && w.member(s.ID).Healthy > 0 })
}

func (w *model) nonMembers() int {
	return w.count(func(s Server) bool { return w.member(s.ID).ID == "" })
}

func (w *model) ready() int {
	return w.count(func(s Server) bool {
		m := w.member(s.ID)
		return !s.Voter && m.Healthy >= 30*time.Second && !m.Draining
	})
}

func (w *model) quorum() bool { return w.alive() > w.voters()/2 }

func (w *model) do(s Step) {
	at := slices.IndexFunc(w.servers, func(o Server) bool { return o.ID == s.Node })
	switch s.Act {
	case Add:
		w.servers = append(w.servers, Server{s.Node, false})
	case Promote:
		w.servers[at].Voter = true
	case Demote:
		w.servers[at].Voter = false
	case Remove:
		w.servers = slices.Delete(w.servers, at, at+1)
	}
}

func TestAdvice(t *testing.T) {
	for nodes, want := range map[string]string{
		"A+": "", "A+ b+": "standby", "A+ b+ c~": "awaiting promotion", "A+ B+ C+": "", "A+ B+ C-": "3 voters and cannot reach 1 (c)",
		"A+ B+ C- D+ E+": "", "A+ B- C- D+ E+": "(b, c)",
	} {
		all, servers := parse(nodes)
		if got := Advice(all, servers); (want == "") != (got == "") || !strings.Contains(got, want) {
			t.Errorf("%s: %q", nodes, got)
		}
	}
}

func TestPromotion(t *testing.T) {
	for _, c := range []struct{ nodes, node, want, wantErr string }{
		{"A b+", "b", "", "Cannot have 2 voters"},
		{"A b~ c~", "b", "b c", ""},
		{"A b- c~", "b", "", "unreachable"},
		{"A B+ c~", "c", "c", ""},
		{"A B+ C+", "c", "", ""},
		{"A B+ C+ d+", "d", "", "Cannot have 4 voters"},
		{"A B+ C+ D+ E+ f+", "f", "", "five voters"},
		{"A b*", "b", "", "not in the Raft configuration"},
	} {
		all, servers := parse(c.nodes)
		nodes, wantErr := Promotion(c.node, all, servers)
		if got := strings.Join(nodes, " "); got != c.want || !strings.Contains(wantErr, c.wantErr) || (c.wantErr == "") != (wantErr == "") {
			t.Errorf("%s: %q, %q", c.nodes, got, wantErr)
		}
	}
}
