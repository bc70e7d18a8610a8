package rollout

import (
	"bytes"
	"context"
	"crypto/sha256"
	"fmt"
	"net"
	"testing"

	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/rpctest"
)

// The messages are those of release 9f09750f.
func TestPeerWireFormat(t *testing.T) {
	f := newFixture(t)
	f.opts.Alive = func(string) bool { return true }
	expect := func(request, reply string) {
		open := rpctest.Peer(t, "update", request, reply)
		f.opts.Open = func(ctx context.Context, node string) (net.Conn, error) { return open(ctx, node, PeerService) }
	}
	sum := fmt.Sprintf("%x", sha256.Sum256(f.bundle))
	upload := fmt.Sprintf(`{"op":"upload","size":%d}`+"\n%s", len(f.bundle), f.bundle)
	stored := fmt.Sprintf(`{"bundle":{"version":"2","board":"pi","size":%d,"sha256":"%s"}}`+"\n", len(f.bundle), sum)
	export, exported := `{"op":"export","sha256":"`+sum+`"}`+"\n", "{}\n"+string(f.bundle)

	rpctest.CheckHandler(t, f.Handle, upload, stored)
	rpctest.CheckHandler(t, f.Handle, export, exported)

	expect(upload, stored)
	bundle, err := f.Upload(t.Context(), "old", int64(len(f.bundle)), bytes.NewReader(f.bundle))
	assert.NoError(f, err)
	expect(export, exported)
	assert.NoError(f, f.copyFrom(t.Context(), "old", bundle))
	expect(`{"op":"discard"}`+"\n", `{"error":{"code":"update_busy","message":"Busy."}}`+"\n")
	_, err = f.call(t.Context(), "old", request{Op: opDiscard}, nil)
	f.wantCode(err, "update_busy")
}
