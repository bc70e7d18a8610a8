package alerts

import (
	"context"
	"net"
	"strings"
	"testing"
	"time"

	"shoal/internal/network/rpc"
	"shoal/internal/web"
)

func TestEventIsSentOnce(t *testing.T) {
	withCluster(t, func(c *cluster) {
		c.set("b", Problem{Kind: "repaired", Event: "1"})
		c.expect(time.Minute, "a: b has repaired a damaged file")
		c.stop("b")
		c.start("b")
		c.expect(15 * time.Minute)
		c.set("b", Problem{Kind: "repaired", Event: "2"})
		c.expect(time.Minute, "a: b has repaired a damaged file")
	})
}

func TestDismissedEventStaysHidden(t *testing.T) {
	withCluster(t, func(c *cluster) {
		failed := Problem{Kind: "recording_failed", Subject: "1", Name: "Night", Event: "session"}
		c.stop("a") // misses the dismissal
		c.nodes["b"].collect(c.t.Context(), query{Dismiss: failed.key()})
		c.start("a")
		for _, id := range ids {
			c.stop(id)
			c.start(id)
			c.set(id, failed)
		}
		c.expect(time.Minute)
		failed.Event = "next session"
		c.set("c", failed)
		c.expect(time.Minute, "a: A recording of “Night” failed")
	})
}

func TestNewKindsAreSentDuringAnUpgrade(t *testing.T) {
	m := New(Options{
		Checks: newChecks("b", nil), Self: "b", Peers: func() []string { return []string{"a"} },
		Open: func(context.Context, string, string) (net.Conn, error) {
			near, far := net.Pipe()
			go rpc.Serve(peerService, far, func(struct{}) any { return map[string]any{"problems": []any{}} }) // as 0.3.0 replies
			return near, nil
		},
	})
	due := m.dueProblems([]Problem{{Kind: "disk_full"}, {Kind: "disk_missing"}}, &Setting{}, m.coveredKindSet(t.Context()))
	if len(due) != 1 || due[0].Kind != "disk_missing" {
		t.Errorf("due: %v, want only the kind that the older node does not send", due)
	}
}

func TestEmailText(t *testing.T) {
	m := New(Options{
		Texts: web.ProblemTexts, PublicURL: "https://example.org/",
		NodeName: func() string { return "a" }, SiteName: func(context.Context) string { return "Radio" },
	})
	msg := m.compose(t.Context(), &Setting{}, []Problem{{Kind: "videos_recovered", Name: "a", Count: 3, Page: "/my/videos"}})
	if !strings.Contains(msg.subject, "3") || strings.Contains(msg.body, "{") || strings.Contains(msg.body, "\n\n\n") {
		t.Errorf("incomplete email: %+v", msg)
	}
	for _, link := range []string{"/help?topic=problem.videos_recovered", "/my/videos"} {
		if !strings.Contains(msg.body, "https://example.org"+link+"\n") {
			t.Errorf("no link to %s: %+v", link, msg)
		}
	}
}
