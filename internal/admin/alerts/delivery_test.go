package alerts

import (
	"context"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"
	"time"

	"shoal/cluster/fsm/fsmtest"
	"shoal/internal/api"
	"shoal/internal/catalog"
	"shoal/internal/network/acme"
	"shoal/internal/sys/damage"
	"shoal/internal/sys/retry"
	"shoal/internal/testkit/assert"
)

// expectAlert checks that one problem was found, and that it reaches another node's overview, the
// studio of administrators only, and their mailbox.
func expectAlert(t *testing.T, found []Problem, subject, detail string) {
	t.Helper()
	if len(found) != 1 || !strings.Contains(found[0].Detail, detail) {
		t.Fatalf("found %+v, want one problem with %q", found, detail)
	}
	withCluster(t, func(c *cluster) {
		c.set("b", found...)
		c.expect(6*time.Minute, "a: "+subject)
		m, call := c.nodes["c"], &api.Call{Request: httptest.NewRequest("GET", "/", nil), User: &catalog.User{Role: catalog.Admin}}
		overview, _ := m.listHandler(query{})(call, nil, nil)
		forAdmin, _ := m.listForStudio(call, nil, nil)
		call.User.Role = catalog.Moderator
		forModerator, _ := m.listForStudio(call, nil, nil)
		if len(overview.Problems) != 1 || len(forAdmin.Problems) != 1 || len(forModerator.Problems) != 0 {
			c.t.Errorf("overview: %+v, admin's studio: %+v, moderator's studio: %+v", overview, forAdmin, forModerator)
		}
	})
}

func TestDetectRepair(t *testing.T) {
	for source, subject := range map[damage.Source]string{
		damage.FromCluster: "b has repaired a damaged file",
		damage.FromCopy:    "b may have lost its last change",
		damage.Recreated:   "b has started without a damaged file",
	} {
		dir := t.TempDir()
		err := damage.Record(dir, damage.Repair{File: "cluster/state.db", Source: source, Unverified: source == damage.FromCopy})
		assert.NoError(t, err)
		expectAlert(t, observe(t, damage.Check(dir)), subject, "cluster/state.db")
	}
}

func TestDetectFailedCertificate(t *testing.T) {
	authority := httptest.NewServer(http.NotFoundHandler())
	defer authority.Close()
	db := fsmtest.New(t, acme.Register)
	m, err := acme.New(acme.Config{Directory: authority.URL, Hosts: []string{"live.example.org"}}, db, db, slog.New(slog.DiscardHandler))
	assert.NoError(t, err)
	defer m.Close()
	check := acme.Check(m)
	if found := observe(t, check); len(found) > 0 {
		t.Errorf("before the first attempt: %+v", found)
	}
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	var wg sync.WaitGroup
	wg.Go(func() { _ = m.Run(ctx) })
	for range retry.Poll(ctx, 10*time.Millisecond) {
		if len(observe(t, check)) > 0 {
			break
		}
	}
	cancel()
	wg.Wait()
	expectAlert(t, observe(t, check), "The HTTPS certificate for live.example.org cannot be issued or renewed", "404")
}
