package capture

import (
	"encoding/json"
	"testing"

	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/rpctest"
)

// The messages are those of release 9f09750f. There is no request.
func TestDevicesWireFormat(t *testing.T) {
	const reply = `{"id":"","name":"","reachable":true,"audio":[{"id":"a","name":"Mixer"}],"video":[],"denied":["/dev/video0"]}`
	c := &Service{Open: rpctest.Peer(t, "devices", "", reply+"\n")}
	if text, err := json.Marshal(c.devicesOf(t.Context(), "old")); err != nil || string(text) != reply {
		t.Errorf("got %s, %v", text, err)
	}
	local, err := json.Marshal(localDevices())
	assert.NoError(t, err)
	rpctest.CheckHandler(t, ServeDevices, "", string(local)+"\n")
}
