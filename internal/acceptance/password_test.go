//go:build linux

package acceptance

import (
	"strings"
	"testing"
	"time"

	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/node"
)

// TestLostPassword resets root's password from the command line.
func TestLostPassword(t *testing.T) {
	parallel(t, 10*time.Second)
	n, ctx := node.Start(t, node.Options{}), waitContext(t)
	password, err := n.Shoal(ctx, "password", "root")
	assert.NoError(t, err)
	if _, err := n.LogIn(ctx, "root", strings.TrimSpace(password)); err != nil {
		t.Errorf("log in with the printed password: %v", err)
	}
	if _, err := n.LogIn(ctx, "root", node.RootPassword); err == nil {
		t.Error("the old password still works")
	}
	if _, err := n.Shoal(ctx, "password", "nobody"); err == nil {
		t.Error("resetting an unknown user's password succeeded")
	}
}
