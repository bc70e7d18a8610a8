package internet

import (
	"encoding/json"
	"net/netip"
	"testing"

	"shoal/internal/network/dyndns"
	"shoal/internal/testkit/assert"
)

func TestRestoredBoardIsClosed(t *testing.T) {
	dir := t.TempDir()
	record := dyndns.Record{Address: netip.MustParseAddr("192.0.2.1")}
	first := dyndns.Account{Name: "mill.example", Token: "secret"}
	for _, account := range []dyndns.Account{first, {Name: "other.example", Token: "other"}} {
		exported, err := json.Marshal(settings{Account: account, Access: accessOpen, Hall: true, PublicRecord: record, HallRecord: record})
		if err == nil {
			err = Restore(dir, exported)
		}
		assert.NoError(t, err)
		// Without an address, no name is updated. A node that has a name keeps it.
		if got, err := readSettings(dir); err != nil || *got != (settings{Account: first, Access: accessClosed}) {
			t.Errorf("after restoring %s: %+v, %v", account.Name, got, err)
		}
	}
}
