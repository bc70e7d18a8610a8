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
		c.set("b", Problem{Kind: Repaired, Event: "1"})
		c.expect(time.Minute, "a: b has repaired a damaged file")
		c.stop("b")
		c.start("b")
		c.expect(15 * time.Minute)
		c.set("b", Problem{Kind: Repaired, Event: "2"})
		c.expect(time.Minute, "a: b has repaired a damaged file")
	})
}

func TestDismissedEventStaysHidden(t *testing.T) {
	withCluster(t, func(c *cluster) {
		failed := Problem{Kind: RecordingFailed, Subject: "1", Name: "Night", Event: "session"}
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
		Self: "b", Peers: func() []string { return []string{"a"} },
		Open: func(context.Context, string, string) (net.Conn, error) {
			near, far := net.Pipe()
			go rpc.Serve(peerService, far, func(struct{}) any { return map[string]any{"problems": []any{}} }) // as 0.3.0 replies
			return near, nil
		},
	})
	due := m.dueProblems([]Problem{{Kind: DiskFull}, {Kind: DiskMissing}}, &Setting{}, m.coveredKindSet(t.Context()))
	if len(due) != 1 || due[0].Kind != DiskMissing {
		t.Errorf("due: %v, want only the kind that the older node does not send", due)
	}
}

func TestEmailTexts(t *testing.T) {
	m := New(Options{
		Texts: web.ProblemTexts, PublicURL: "https://example.org/",
		NodeName: func() string { return "a" }, SiteName: func(context.Context) string { return "Radio" },
	})
	for kind := range policies {
		msg := m.compose(t.Context(), &Setting{}, []Problem{{Kind: kind, Name: "Night", Count: 3}})
		if msg.subject == "[Radio] " || strings.Contains(msg.body, "{") || strings.Contains(msg.body, "\n\n\n") {
			t.Errorf("%s: incomplete email: %+v", kind, msg)
		}
		if !strings.Contains(msg.body, "https://example.org/help?topic=problem."+string(kind)+"\n") {
			t.Errorf("%s: no link to the manual: %+v", kind, msg)
		}
		if kind == VideosRecovered && (!strings.Contains(msg.subject, "3") || !strings.Contains(msg.body, "https://example.org/my/videos")) {
			t.Errorf("email lacks the count or the link: %+v", msg)
		}
	}
}
