package transport

import (
	"testing"
)

func TestSuggest(t *testing.T) {
	t.Parallel()
	ca := newAuthority(t)
	a, b := prepareAt(t, ca, "a", "127.0.0.1:0", nil), prepareAt(t, ca, "b", "127.0.0.1:0", nil)
	impostor := prepareAt(t, newAuthority(t), "b", "127.0.0.1:0", nil)
	stale := socket(t, "127.0.0.7:0") // never answers
	defer stale.Close()
	old := []string{stale.LocalAddr().String()}
	a.SetPeers([]Peer{{ID: "b", Addresses: old}})
	b.SetPeers([]Peer{{ID: "a", Addresses: old}})
	impostor.SetPeers([]Peer{{ID: "a"}})
	a.run(t)
	b.run(t)
	impostor.run(t)

	a.Suggest("b", []string{impostor.addr, b.addr})
	eventually.True(t, "a finds b", func() bool { return a.Status()[0].Address == b.addr && b.Alive("a") })
	if impostor.Alive("a") {
		t.Error("a connected to a node of another cluster")
	}
	hasGuestLimits := func() bool {
		l := b.usableLink("a", kindPeer)
		return l == nil || l.isGuest
	}
	if !hasGuestLimits() {
		t.Error("an unknown address has a member's limits")
	}
	b.SetPeers([]Peer{peerOf(a)})
	eventually.True(t, "the connection has a member's limits", func() bool { return !hasGuestLimits() })
}
