package app_test

import (
	"errors"
	"fmt"
	"maps"
	"net/http"
	"os"
	"slices"
	"strings"
	"sync"
	"testing"

	"shoal/cluster/state"
	"shoal/internal/app/apptest"
	"shoal/internal/catalog"
	"shoal/internal/catalog/grants"
	"shoal/internal/network/control"
	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/golden"
)

func TestGrantsAreDeclared(t *testing.T) {
	t.Parallel()
	n := apptest.Start(t, apptest.Config(t))
	var names []string
	for _, kind := range n.Grants().Kinds {
		if err := kind.Validate(); err != nil {
			t.Error(err)
		}
		names = append(names, kind.Name)
	}
	slices.Sort(names)
	golden.Lines(t, "grants.golden", names, "run this test with -update, and give a new kind a probe or a reason in TestOutputs")
	if exercised := slices.Sorted(maps.Keys(exercises)); !slices.Equal(names, exercised) {
		t.Errorf("each kind needs its own entry in exercises:\nkinds     %q\nexercises %q", names, exercised)
	}
}

func TestSettingsAreDeclared(t *testing.T) {
	t.Parallel()
	apptest.Start(t, apptest.Config(t)).CheckSettingsAreDeclared(t)
}

// TestGrantsAfterEvents creates and uses a grant of every kind, and checks after each event that it
// works only if the kind's declaration says so.
//
//shoal:test e2e
func TestGrantsAfterEvents(t *testing.T) {
	t.Parallel()
	own := func(event grants.EventType) func(*grants.Kind) grants.Verdict {
		return func(k *grants.Kind) grants.Verdict { return k.On(event).Own }
	}
	others := func(event grants.EventType) func(*grants.Kind) grants.Verdict {
		return func(k *grants.Kind) grants.Verdict { return k.On(event).Others }
	}
	remote := startRemoteSite(t)
	for _, tt := range []struct {
		name    string
		event   func(*grantSite)
		verdict func(*grants.Kind) grants.Verdict
	}{
		{name: "author leaves the crew", event: (*grantSite).leaveCrew, verdict: own(grants.CrewLeft)},
		{
			name:    "author is blocked",
			event:   func(s *grantSite) { s.must("POST", s.author.path+"/block", `{}`, nil) },
			verdict: own(grants.AdminLeft),
		},
		{
			name:    "author is demoted",
			event:   func(s *grantSite) { s.must("PUT", s.author.path, `{"role":1}`, nil) },
			verdict: own(grants.AdminLeft),
		},
		{
			name:    "author is deleted",
			event:   func(s *grantSite) { s.must("DELETE", s.author.path, "", nil) },
			verdict: own(grants.AdminLeft),
		},
		{
			name:    "another administrator is blocked",
			event:   func(s *grantSite) { s.must("POST", s.addUser("second", catalog.Admin).path+"/block", `{}`, nil) },
			verdict: others(grants.AdminLeft),
		},
		{name: "theft", event: (*grantSite).reportTheft, verdict: others(grants.Theft)},
		{name: "restore and review", event: (*grantSite).restoreAndReview, verdict: alwaysKept},
		{name: "restore", event: (*grantSite).revokeAllAndRestore, verdict: others(grants.Restore)},
	} {
		t.Run(tt.name, func(t *testing.T) {
			s := startGrantSite(t, remote)
			s.createGrants()
			s.check("at first", s.ordinary, alwaysKept)
			tt.event(s)
			s.check("afterwards", s.ordinary, tt.verdict)
			for i := range s.disruptive {
				s.check("afterwards", s.disruptive[i:i+1], tt.verdict)
			}
		})
	}
}

// usedGrant is the result of a kind's exercise.
type usedGrant struct {
	kind *grants.Kind
	probe
}

func (s *grantSite) createGrants() {
	// The bucket is first, because the node must restart to use it.
	kinds := slices.Clone(s.node.Grants().Kinds)
	bucket := slices.IndexFunc(kinds, func(k *grants.Kind) bool { return k.Name == "bucket" })
	kinds[0], kinds[bucket] = kinds[bucket], kinds[0]
	for _, kind := range kinds {
		exercise, ok := exercises[kind.Name]
		if !ok {
			s.Fatalf("kind %q has no exercise", kind.Name)
		}
		g := usedGrant{kind: kind, probe: exercise(s)}
		if g.isDisruptive {
			s.disruptive = append(s.disruptive, g)
		} else {
			s.ordinary = append(s.ordinary, g)
		}
	}
}

// check waits until the grants that should have ended stop working, and then uses the others.
func (s *grantSite) check(when string, all []usedGrant, verdict func(*grants.Kind) grants.Verdict) {
	for _, wantWorks := range []bool{false, true} {
		var checks sync.WaitGroup
		for _, g := range all {
			if works := verdict(g.kind) <= grants.Undecided; works != wantWorks {
				continue
			}
			checks.Go(func() {
				if err := g.await(s.Context(), wantWorks); err != nil {
					s.Errorf("%s, %s: %v", g.kind.Name, when, err)
				}
			})
		}
		checks.Wait()
	}
	if s.Failed() {
		s.FailNow()
	}
}

func (s *grantSite) leaveCrew() {
	s.must("DELETE", s.addToCrew("root_channel", s.author), "", nil)
}

func (s *grantSite) reportTheft() {
	client := control.Dial(s.cfg.Data)
	_, err := client.Revoke(s.Context(), control.RevokeRequest{})
	assert.NoError(s, err)
	eventually.NoError(s, "the revocation", func() error {
		status, err := client.Status(s.Context(), false)
		if status.Error != "" {
			return errors.New(status.Error)
		}
		return err
	})
	s.logIn()
}

func alwaysKept(*grants.Kind) grants.Verdict { return grants.Kept }

// restoreAndReview restores a backup, and checks that nothing acts by itself before the review. It
// leaves the other kinds out of the later checks.
func (s *grantSite) restoreAndReview() {
	isPassive := func(g usedGrant) bool { return !g.kind.ActsByItself }
	s.ordinary, s.disruptive = slices.DeleteFunc(s.ordinary, isPassive), slices.DeleteFunc(s.disruptive, isPassive)
	s.awaitList()
	s.restoreWithoutReview(s.text("GET", stateBackup, ""))
	for _, all := range [][]usedGrant{s.disruptive, s.ordinary} {
		waiting := slices.DeleteFunc(slices.Clone(all), func(g usedGrant) bool { return g.hidesWaiting })
		s.check("before the review", waiting, func(*grants.Kind) grants.Verdict { return grants.Revoked })
	}
	s.confirmReview()
}

// revokeAllAndRestore revokes the grants one by one, and restores a backup that has them.
func (s *grantSite) revokeAllAndRestore() {
	s.checkReleasedFingerprints()
	s.awaitList()
	backup := s.text("GET", stateBackup, "")
	onRestore := func(k *grants.Kind) grants.Verdict { return k.Restore.Others }

	// The signing keys are last, because they would take the API token with them.
	isLast := func(g usedGrant) bool { return g.kind.Name == "signing keys" }
	all := slices.Concat(s.disruptive, s.ordinary)
	last := all[slices.IndexFunc(all, isLast)]
	for _, g := range append(slices.DeleteFunc(all, isLast), last) {
		if onRestore(g.kind) == grants.Revoked {
			s.revoke(g)
		}
	}
	s.logIn()
	s.check("after Revoke", s.ordinary, onRestore)
	s.awaitList()
	s.restore(backup)
}

func (s *grantSite) revoke(used usedGrant) {
	registry := s.node.Grants()
	all, err := registry.List(s.Context())
	i := slices.IndexFunc(all, func(g grants.Grant) bool {
		isNamed := used.name == "" || used.name == g.Label || used.name == string(g.Stream)
		return g.Kind.Name == used.kind.Name && isNamed
	})
	if i < 0 {
		s.Fatalf("%s is not listed: %v", used.kind.Name, err)
	}
	if _, err := registry.Revoke(s.Context(), all[i].ID); err != nil {
		s.Fatal(fmt.Errorf("revoke %s: %w", used.kind.Name, err))
	}
	if _, err := registry.Revoke(s.Context(), all[i].ID); !errors.Is(err, catalog.ErrNotFound) {
		s.Errorf("revoking the same version of %s again: got %v, want ErrNotFound", used.kind.Name, err)
	}
}

//shoal:test e2e
func TestRevocationDisconnects(t *testing.T) {
	t.Parallel()
	t.Run("standalone", func(t *testing.T) {
		cfg := apptest.Config(t)
		n := &rolloutNode{t: t, cfg: cfg, node: apptest.Start(t, cfg).Node}
		checkDisconnects(t, n, n)
	})
	t.Run("on another node", func(t *testing.T) {
		first := startRolloutNode(t, http.DefaultClient, "first", nil)
		second := startRolloutNode(t, http.DefaultClient, "second", nil)
		second.join(first)
		checkDisconnects(t, first, second)
	})
}

// checkDisconnects connects sources to the second node, and revokes their keys on the first.
func checkDisconnects(t *testing.T, first, second *rolloutNode) {
	owner := first.loggedInAs("root", apptest.RootPassword)
	room := owner.createRoomWithLinks(1)
	var studio struct{ StreamKey string }
	owner.expect("200", "GET", shoalAPI+"/studio/"+owner.createRoomWithLinks(1), "", &studio)
	links := owner.readLinks(room)
	sources := map[string]probe{}
	for kind, key := range map[string]string{"stream key": studio.StreamKey, "presenter": links.presenter, "interpreter": links.interpreter} {
		sources[kind] = probe{use: stayOnAir(t, second.node.Addr("rtmp").String(), key)}
		assert.NoError(owner.t, sources[kind].await(t.Context(), true))
	}
	registry := first.node.Grants()
	all, err := registry.List(t.Context())
	assert.NoError(owner.t, err)
	// Each kind is checked before the next is revoked, whose end could hide a fault.
	for _, kind := range []string{"interpreter", "presenter", "stream key"} {
		for _, g := range all {
			if g.Kind.Name == kind {
				_, err := registry.Revoke(t.Context(), g.ID)
				assert.NoError(owner.t, err)
			}
		}
		if err := sources[kind].await(t.Context(), false); err != nil {
			t.Errorf("%s: %v", kind, err)
		}
	}
}

// checkReleasedFingerprints checks that a restriction file of 0.5.0 would name the site's grants.
func (s *grantSite) checkReleasedFingerprints() {
	ctx, registry := s.Context(), s.node.Grants()
	query, err := os.ReadFile("testdata/grants-0.5.0.sql")
	assert.NoError(s, err)
	err = registry.Reader.Read(ctx, func(q state.Querier) error {
		key, keyErr := grants.ReadSiteKey(ctx, q)
		ids, err := registry.Snapshot(ctx, q)
		if err := errors.Join(keyErr, err); err != nil {
			return err
		}
		kinds := map[string]bool{}
		err = state.Each(ctx, q, "grants", func(row state.Row) error {
			var kind, subject, item, version string
			err := row.Scan(&kind, &subject, &item, &version)
			kinds[kind] = true
			if !slices.Contains(ids, key.Fingerprint(kind, subject, item, version)) {
				s.Errorf("the fingerprint of %s %s has changed", kind, subject)
			}
			return err
		}, string(query))
		if want := strings.Count(string(query), "UNION ALL") + 1; len(kinds) != want {
			s.Errorf("compared the fingerprints of %d kinds, want %d", len(kinds), want)
		}
		return err
	})
	assert.NoError(s, err)
}
