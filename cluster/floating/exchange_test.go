package floating

import (
	"net/netip"
	"testing"

	"shoal/internal/testkit/rpctest"
)

// The messages are those of release 9f09750f.
func TestReportWireFormat(t *testing.T) {
	const text = `{"sequence":1,"address":"192.0.2.1","holder":"old","eligible":true,"healthy":true,"streams":2}` + "\n"
	r := report{Address: netip.MustParseAddr("192.0.2.1"), Holder: "old", Eligible: true, Activity: Activity{Healthy: true, Streams: 2}}
	k := New(Options{Peers: func() []string { return []string{"old"} }, Open: rpctest.Peer(t, "floating-ip", text, "")})
	k.send(t.Context(), r)
	rpctest.CheckHandler(t, k.Serve, text, "")
	if got := k.peerReports(r.Address)["old"]; got != r {
		t.Errorf("received %+v", got)
	}
}
