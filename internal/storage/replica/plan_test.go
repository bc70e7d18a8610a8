package replica

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"shoal/internal/network/rendezvous"
)

// TestPlan checks the decision for one recording on nodes a to e.
//
// Node suffixes: "!" is dead, "~" was recently alive, "-" is draining, and "." stores no media. A
// replica is written as its node ("s" for the bucket), "+" if complete or "?" if not, and its
// registration time.
func TestPlan(t *testing.T) {
	const session = "7b1f3a52-9c1d-4e0a-8f5e-2f6a1c0d9e11"
	order := (&planInput{session: session, nodes: parseStatuses(t, "a b c d e")}).ranked(func(*nodeStatus) bool { return true })
	if got := strings.Join(order, ""); got != "becda" {
		t.Fatalf("the order of the nodes is %s: that must never change", got)
	}
	for _, tt := range []struct {
		name   string
		self   string
		nodes  string
		copies string
		here   bool
		looked string
		want   string
	}{
		{"no copy", "a", "a b c", "", false, "", "nothing 2"},
		{"enough copies", "a", "a b c", "b+1 c+2", false, "", "nothing 0"},
		{"one copy, this node is next", "b", "a b c", "c+1", false, "", "fetch 1 from c"},
		{"one copy, another node is next", "a", "a b c", "c+1", false, "", "fetch 1 after b from c"},
		{"one copy, the first candidate is dead", "a", "a b! c", "c+1", false, "", "fetch 1 from c"},
		{"one copy, the first candidate is draining", "a", "a b- c", "c+1", false, "", "fetch 1 from c"},
		{"one copy, the first candidate keeps no media", "a", "a b. c", "c+1", false, "", "fetch 1 from c"},
		{"we keep no media", "a", "a. b c", "c+1", false, "", "nothing 0"},
		{"we are draining", "b", "a b- c", "c+1", false, "", "nothing 1"},
		{"we are not a member", "x", "a b c", "c+1", false, "", "nothing 0"},
		{"one of two holders was alive a moment ago", "a", "a b~ c", "b+1 c+1", false, "", "nothing 0"},
		{"one of two holders is dead", "a", "a b! c d", "b+1 c+1", false, "", "fetch 1 after d from c"},
		{"the only holder is dead", "a", "a b! c", "b+1", false, "", "nothing 2"},
		{"one of two holders is draining", "a", "a b- c", "b+1 c+2", false, "", "fetch 1 from b c"},
		{"an incomplete copy does not count", "d", "a b d", "a+1 b?2", false, "", "fetch 1 after b from a b"},
		{"the complete copy is fetched first", "d", "c d e", "c?9 e+1", false, "", "fetch 1 after c from e c"},
		{"we have unregistered files", "a", "a b c", "", true, "", "settle 2"},
		{"unregistered files and copies on other nodes", "a", "a b c", "b+1 c+1", true, "", "settle 0 from b c"},
		{"the local copy is incomplete", "a", "a b c", "a?2 b+1", true, "", "settle 1 from b"},
		{"another has registered since", "a", "a b c", "a+1 b+2", true, "", "settle 0 from b"},
		{"and we have compared", "a", "a b c", "a+1 b+2", true, "b2", "nothing 0"},
		{"and again since", "a", "a b c", "a+1 b+3", true, "b2", "settle 0 from b"},
		{"and is dead", "a", "a b! c", "a+1 b+3", true, "", "nothing 1"},
		{"we are draining, and know all", "a", "a- b c", "a+1 b+3", true, "", "nothing 1"},
		{"the local copy is lost", "a", "a b c", "a+1 b+1", false, "", "lost 0 from b"},
		{"surplus copy on another node", "b", "a b c", "a+1 b+1 c+1", true, "", "nothing 0"},
		{"surplus copy on this node", "a", "a b c", "a+1 b+1 c+1", true, "", "surplus 0 keep b c"},
		{"two surplus copies", "c", "a b c d e", "a+1 b+1 c+1 e+1", true, "", "surplus 0 keep b e"},
		{"surplus copy, but a holder is dead", "a", "a b! c", "a+1 b+1 c+1", true, "", "nothing 0"},
		{"surplus copy, but a holder was alive a moment ago", "a", "a b~ c", "a+1 b+1 c+1", true, "", "nothing 0"},
		{"surplus copy, but a holder is draining", "a", "a b- c", "a+1 b+1 c+1", true, "", "nothing 0"},
		{"surplus copy, but one is incomplete", "a", "a b c", "a+1 b?1 c+1", true, "", "nothing 0"},
		{"the bucket has one of two copies", "b", "a b", "a+1 s+2", false, "", "nothing 0"},
		{"the bucket's copy is incomplete", "b", "a b", "a+1 s?2", false, "", "fetch 1 from a"},
		{"only the bucket has it", "a", "a", "s+1", false, "", "fetch 1 from s3"},
		{"only the bucket and a dead node have it", "a", "a b!", "b+1 s+1", false, "", "fetch 1 from s3"},
		{"the bucket has it, and our files are gone", "a", "a", "a+1 s+2", false, "", "lost 0"},
		{"the bucket has it, and the local copy is incomplete", "a", "a", "a?1 s+2", true, "", "settle 1 from s3"},
		{"the bucket has it, and we have unregistered files", "a", "a", "s+2", true, "", "settle 1 from s3"},
		{"the bucket has it, and we have it", "a", "a", "a+1 s+2", true, "", "nothing 0"},
		{"surplus copy on this node, counting the bucket", "a", "a b", "a+1 b+1 s+2", true, "", "surplus 0 keep b s3"},
		{"surplus copy on another node, counting the bucket", "b", "a b", "a+1 b+1 s+2", true, "", "nothing 0"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			v := planInput{self: tt.self, targetCount: 2, nodes: parseStatuses(t, tt.nodes), session: session, hasFiles: tt.here, comparedAt: map[string]time.Time{}}
			for one := range strings.FieldsSeq(tt.copies) {
				if one[0] == 's' {
					v.bucket = &Replica{Session: session, Node: ArchiveNodeID, Bytes: 10, Complete: one[1] == '+', At: registeredAt(one[2])}
					continue
				}
				v.replicas = append(v.replicas, Replica{Session: session, Node: one[:1], Bytes: 10, Complete: one[1] == '+', At: registeredAt(one[2])})
			}
			for one := range strings.FieldsSeq(tt.looked) {
				v.comparedAt[one[:1]] = registeredAt(one[1])
			}
			s := v.plan()
			got := fmt.Sprint([...]string{"nothing", "lost", "settle", "fetch", "surplus"}[s.action], " ", s.missingReplicas)
			for _, l := range []struct {
				word  string
				nodes []string
				shown bool
			}{{"after", s.preferredNodes, true}, {"from", s.sourceNodes, s.action != actionNone && s.action != actionRemove}, {"keep", s.keep, true}} {
				if len(l.nodes) > 0 && l.shown {
					got += " " + l.word + " " + strings.Join(l.nodes, " ")
				}
			}
			if got != tt.want {
				t.Errorf("%s; want %s", got, tt.want)
			}
		})
	}
}

func registeredAt(digit byte) time.Time { return time.Unix(int64(digit), 0) }

func parseStatuses(t *testing.T, text string) (all []nodeStatus) {
	for one := range strings.FieldsSeq(text) {
		s := nodeStatus{Node{ID: one[:1], Media: true}, true, true}
		switch one[1:] {
		case "":
		case "!":
			s.alive, s.recentlyAlive = false, false
		case "~":
			s.alive = false
		case "-":
			s.Draining = true
		case ".":
			s.Media = false
		default:
			t.Fatalf("node %q", one)
		}
		all = append(all, s)
	}
	return all
}

// TestSpread checks that five nodes get equal shares, and that few recordings move when one leaves.
func TestSpread(t *testing.T) {
	nodes := parseStatuses(t, "a b c d e")
	count := map[string]int{}
	moved := 0
	const sessions = 2000
	all := func(*nodeStatus) bool { return true }
	for n := range sessions {
		v := planInput{session: fmt.Sprintf("7b1f3a52-9c1d-4e0a-8f5e-%012d", n), nodes: nodes}
		two := v.ranked(all)[:2]
		for _, id := range two {
			count[id]++
		}
		v.nodes = nodes[:4]
		if now := v.ranked(all)[:2]; !slices.Equal(now, two) {
			moved++
			if !slices.Contains(two, "e") {
				t.Fatalf("%v became %v though e had nothing", two, now)
			}
		}
	}
	for id, n := range count {
		if n < sessions*2/5*85/100 || n > sessions*2/5*115/100 {
			t.Errorf("%s has %d of %d", id, n, sessions*2)
		}
	}
	if moved != count["e"] {
		t.Errorf("%d recordings moved, but the removed node had %d", moved, count["e"])
	}
}

func TestPublicServerGetsEveryRecording(t *testing.T) {
	c := newCluster(t, "a", "b", "c")
	b := c.begin()
	order := rendezvous.Rank(b.session, []string{"a", "b", "c"})
	board, server := c.nodes[order[0]], order[2]
	c.record(board, b.session, 7, 0, length)
	c.record(c.nodes[order[1]], b.session, 7, 0, length)
	c.end(b, 2*length*time.Second)
	expect := func(arrived bool) {
		t.Helper()
		for range 4 {
			c.now = c.now.Add(replicateDelay)
			c.round()
		}
		transfer, needed := board.TransferTo(t.Context(), b.session, server, false)
		if !needed || transfer.SeemsDone != arrived {
			t.Fatalf("needed: %v, %+v; the replicas are %s", needed, transfer, c.registeredCopies(b.session))
		}
	}
	expect(false)
	c.nodes[server].isPublicServer = func() bool { return true }
	expect(true)
	expect(true) // it ranks last, but does not remove its replica
}
