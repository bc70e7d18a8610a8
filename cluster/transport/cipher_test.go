package transport

import (
	"crypto/tls"
	"os"
	"os/exec"
	"testing"

	"shoal/internal/testkit/assert"
)

// TestDialWithoutAES checks that a node without AES instructions gets ChaCha20 when it dials a node
// that has them. CPU features are fixed at start-up, so the dialer is a child process.
func TestDialWithoutAES(t *testing.T) {
	n := prepare(t, newAuthority(t), "a", nil).run(t)
	addr := os.Getenv("TEST_DIAL")
	if addr == "" {
		child := exec.CommandContext(t.Context(), os.Args[0], "-test.run=^"+t.Name()+"$")
		child.Env = append(os.Environ(), "GODEBUG=cpu.aes=off", "TEST_DIAL="+n.addr)
		if out, err := child.CombinedOutput(); err != nil {
			t.Fatalf("%v\n%s", err, out)
		}
		return
	}
	cfg, err := n.memberTLS(ALPNPeer)
	assert.NoError(t, err)
	// The processes have different CAs, but the suite is chosen before certificates are checked.
	var suite uint16
	cfg.VerifyConnection = func(s tls.ConnectionState) error {
		suite = s.CipherSuite
		return nil
	}
	if _, err := visitor(t, &node{addr: addr}, cfg); suite != tls.TLS_CHACHA20_POLY1305_SHA256 {
		t.Errorf("got %s (error %v), want ChaCha20", tls.CipherSuiteName(suite), err)
	}
}
