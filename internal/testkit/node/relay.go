package node

import (
	"context"
	"strings"
	"testing"
)

// StartRelay is like Start, but runs "shoal relay". The Node's methods that need an account or a
// stream do not work.
func StartRelay(tb testing.TB, invitation string, o Options) *Node {
	tb.Helper()
	o.invitation = invitation
	n := launch(tb, o)
	ctx, cancel := context.WithTimeout(tb.Context(), startTimeout)
	defer cancel()
	line, err := n.AwaitLog(ctx, "Status page:")
	if err != nil {
		tb.Fatalf("start a relay: %v\n%s", err, n.log)
	}
	_, address, _ := strings.Cut(line, "http://")
	n.HTTP = strings.TrimRight(address, "/\n")
	return n
}
