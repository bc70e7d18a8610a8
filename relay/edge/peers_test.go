package edge

import (
	"context"
	"net"
	"net/http"
	"testing"

	"shoal/internal/testkit/rpctest"
)

// The messages are those of release 9f09750f.
func TestPeerWireFormat(t *testing.T) {
	const (
		none    = `{"Size":0,"Validator":0,"Sum":0}`
		request = `{"Route":"/edge/tube.example/hls/","Block":{"Name":"a/0.ts","Number":0,"Version":` + none + `},"Have":` + none + `}`
		reply   = `{"Object":{"Version":{"Size":6,"Validator":0,"Sum":3159872724},"TTL":20000000000,"Failure":null},"Length":6,"Totals":null}` + "\nmedia"

		totalsRequest = `{"Route":"","Block":{"Name":"","Number":0,"Version":` + none + `},"Have":` + none + `}`
		totalsReply   = `{"Object":{"Version":` + none + `,"TTL":0,"Failure":null},"Length":0,"Totals":[{"Origin":` +
			`{"url":"https://tube.example","path":"/hls/","paused":false},"Sent":0,"Fetched":6,"Returned":0,"Problem":null}]}`
	)
	runCluster(t, func(t *testing.T, c *testCluster) {
		c.handlers["a/0.ts"] = func(w http.ResponseWriter, _ *http.Request) { _, _ = w.Write([]byte("\nmedia")) }
		rpctest.CheckHandler(t, c.nodes[1].ServePeer, request, reply)
		rpctest.CheckHandler(t, c.nodes[1].ServePeer, totalsRequest, totalsReply)

		clear(c.handlers)
		c.nodes[0].opts.Cluster = oldCluster{rpctest.Peer(t, "edge", request, reply)}
		if w := c.request(0, edgeBase+"a/0.ts"); w.Body.String() != "\nmedia" {
			t.Errorf("got %d %q", w.Code, w.Body)
		}
		c.nodes[0].opts.Cluster = oldCluster{rpctest.Peer(t, "edge", totalsRequest, totalsReply)}
		if s := c.status(); s.Fetched != 6 {
			t.Errorf("status %+v", s)
		}
	})
}

// oldCluster has one other node, which owns every stream.
type oldCluster struct {
	open func(context.Context, string, string) (net.Conn, error)
}

func (oldCluster) Self() string     { return "new" }
func (oldCluster) Online() []string { return []string{"old"} }

func (c oldCluster) Open(ctx context.Context, node, service string) (net.Conn, error) {
	return c.open(ctx, node, service)
}
