//go:build linux

package simulation_test

import (
	"context"
	"fmt"
	"net/http"
	"testing"
	"time"

	"shoal/internal/testkit/assert"
	testnet "shoal/internal/testkit/net"
)

// TestSecondBoardReconnectsFirst withdraws two streams while the line is down. Their board is then
// switched off, and only the venue's other board returns to the server.
//
//shoal:test e2e
func TestSecondBoardReconnectsFirst(t *testing.T) {
	v := &venue{t: t, network: testnet.New(t, 1), ledger: newLedger()}
	v.board = newMachine(t, v.network.Host(t, "board"))
	v.server = newMachine(t, v.network.Host(t, "server"))
	second := newMachine(t, v.network.Host(t, "second"))
	ctx, cancel := context.WithTimeout(t.Context(), 3*time.Minute)
	defer cancel()
	v.server.node.Join(ctx, v.board.node, "media")
	second.node.Join(ctx, v.board.node, "media")
	status, err := v.server.node.ClusterStatus(ctx)
	assert.NoError(v.t, err)
	admin := v.board.node.Root(ctx)
	assert.NoError(v.t, assert.Await(ctx, "the server is chosen as the voter", func() error {
		return admin.Call(ctx, http.MethodPut, "/api/v1/shoal/cluster/voter", map[string]any{"node": status.Node}, nil)
	}))
	v.board.node.AwaitVoter(ctx)
	second.node.AwaitVoter(ctx)
	v.open(ctx)

	v.network.Isolate(v.server.host)
	v.cutAt = time.Now()
	room, concert := v.stages[0], v.stages[1]
	v.restrictStream(step{side: v.board, stream: room, pick: 1})
	v.deleteStream(step{side: v.board})
	v.board.node.Kill()
	v.restoreLine()

	assert.NoError(v.t, assert.Await(ctx, "the server has withdrawn both streams", func() error {
		var got video
		err := v.server.crew.Call(ctx, http.MethodGet, "/api/v1/videos/"+room.uuid, nil, &got)
		if err != nil {
			return err
		}
		if got.Privacy.ID != private {
			return fmt.Errorf("%s is %s", room.name, got.Privacy.ID)
		}
		if v.guest.get(ctx, "/api/v1/videos/"+concert.uuid) != nil {
			return fmt.Errorf("%s still exists", concert.name)
		}
		return nil
	}))
	time.Sleep(3 * guestInterval)
	assert.NoError(v.t, v.ledger.checkHistory())
}
