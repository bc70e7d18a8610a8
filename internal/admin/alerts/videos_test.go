package alerts

import (
	"net/http/httptest"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"shoal/internal/api"
	"shoal/internal/catalog"
	"shoal/internal/sys/health"
	"shoal/internal/testkit/assert"
)

// interpreterLost stands for any reason that a stream's crew can dismiss.
var interpreterLost = &health.Reason{Code: "interpreter_lost", Dismissible: true}

// crewCall is a request by a user who manages the stream "1".
func crewCall() *api.Call {
	return &api.Call{
		Request: httptest.NewRequest("GET", "/", nil),
		User:    &catalog.User{Role: catalog.Moderator},
		Video:   catalog.Video{UUID: "1"},
	}
}

func (c *cluster) checksOn(node string) []health.Result {
	reply, err := c.nodes[node].listChecks(crewCall(), nil, nil)
	assert.NoError(c.t, err)
	return reply.Checks
}

func TestStudioShowsOtherNodesResults(t *testing.T) {
	withCluster(t, func(c *cluster) {
		c.observe("b", interpreterLost.Broken("1", "/srv/secret"), interpreterLost.Broken("another stream", ""))
		time.Sleep(3 * time.Second)
		if got := c.checksOn("a"); len(got) != 1 || !got[0].IsProblem() || got[0].Detail != "" {
			c.t.Errorf("the first request got %+v, want the stream's problem without its detail", got)
		}
	})
}

func TestSilentNodeIsNotHealthy(t *testing.T) {
	withCluster(t, func(c *cluster) {
		c.observe("a", health.Expected("1"))
		c.observe("b", health.Kept("1"))
		watch := func(seconds int) (last health.Result) {
			for range seconds {
				time.Sleep(time.Second)
				if results := c.nodes["a"].VideoResults(); len(results) == 1 {
					last = results[0]
				}
			}
			return last
		}
		if r := watch(60); r.State != health.Good {
			c.t.Fatalf("while the node reports: %+v", r)
		}
		c.stop("b")
		if r := watch(25); r.State != health.Unknown || !r.IsProblem() {
			c.t.Errorf("after the node has stopped: %+v", r)
		}
		c.start("b")
		if r := watch(5); r.State != health.Good {
			c.t.Errorf("after its return: %+v", r)
		}
	})
}

func TestDismissalLastsUntilSolved(t *testing.T) {
	withCluster(t, func(c *cluster) {
		isListed := func() bool {
			time.Sleep(5 * time.Second)
			c.checksOn("c")
			synctest.Wait()
			overview := c.nodes["a"].collect(c.t.Context(), query{}).Problems
			inOverview := slices.ContainsFunc(overview, func(p Problem) bool { return p.Subject == "1" })
			inStudio := slices.ContainsFunc(c.checksOn("c"), func(r health.Result) bool { return r.IsProblem() })
			if inOverview != inStudio {
				c.t.Errorf("in the overview: %t, in the studio: %t", inOverview, inStudio)
			}
			return inStudio
		}
		c.observe("b", interpreterLost.Broken("1", ""))
		if !isListed() {
			c.t.Fatal("the problem is not listed")
		}
		request := &dismissCheckRequest{Reason: interpreterLost.Code, Event: c.checksOn("c")[0].Event}
		_, err := c.nodes["c"].dismissCheck(crewCall(), nil, request)
		assert.NoError(c.t, err)
		if isListed() {
			c.t.Error("the dismissed problem is listed")
		}
		c.observe("b", health.Kept("1"))
		time.Sleep(5 * time.Second)
		c.observe("b", interpreterLost.Broken("1", ""))
		if !isListed() {
			c.t.Error("the next occurrence is not listed")
		}
	})
}

func TestOneFaultIsListedOnce(t *testing.T) {
	got := problemsOf([]health.Result{interpreterLost.Broken("1", "It hangs."), interpreterLost.Broken("1", "It does not respond.")})
	if len(got) != 1 || got[0].Detail != "It hangs.\nIt does not respond." {
		t.Errorf("got %+v, want one problem with both details", got)
	}
}
