package browser_test

import (
	"testing"

	"shoal/internal/testkit/browser"
	testnet "shoal/internal/testkit/net"
)

// A Chromium that finds itself offline aborts its first requests with ERR_NETWORK_CHANGED.
func TestOnlineInNamespace(t *testing.T) {
	t.Parallel()
	viewer := testnet.New(t, 1).NAT(t, "viewer")
	p := browser.StartInNamespace(t, viewer.Namespace()).Open(t, browser.Emulation{})
	if !browser.Eval[bool](p, "navigator.onLine") {
		t.Error("Chromium is offline")
	}
}
