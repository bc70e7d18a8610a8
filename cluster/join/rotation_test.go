package join

import (
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"testing"

	"shoal/cluster/ca"
	"shoal/cluster/members"
	"shoal/internal/testkit/assert"
)

// TestInterruptedSwitch cuts the power after each file that Switch writes.
func TestInterruptedSwitch(t *testing.T) {
	dir, before := t.TempDir(), t.TempDir()
	s, err := Open(dir)
	assert.NoError(t, err)
	old, err := (&Server{store: s, generation: func() uint64 { return 0 }}).createCredentials("node")
	assert.NoError(t, err)
	r := &Rotation{server: &Server{store: s}, secret: ca.NewSecret()}
	r.issuer, err = ca.New(old.Cluster, s.Now())
	assert.NoError(t, err)
	csr, err := ca.RequestFor(old.Key)
	assert.NoError(t, err)
	next, err := r.issue(csr, "node")
	assert.NoError(t, err)
	assert.NoError(t, s.setSuccessor(next, func() (members.Authority, error) { return members.Authority{Certificate: old.Authority}, nil }))
	assert.NoError(t, os.CopyFS(before, os.DirFS(dir)))
	if switched, err := s.SwitchAuthority(next.Authority); !switched || err != nil {
		t.Fatalf("Switch returned %v, %v", switched, err)
	}

	files := []string{"ca.pem", "secret", "node.pem", "joined.json"}
	for written := range len(files) + 1 {
		crashed := t.TempDir()
		assert.NoError(t, os.CopyFS(crashed, os.DirFS(before)))
		for _, name := range files[:written] {
			text, err := os.ReadFile(filepath.Join(dir, name))
			assert.NoError(t, err)
			assert.NoError(t, os.WriteFile(filepath.Join(crashed, name), text, 0o600))
		}
		authority, secret := next.Authority, next.Secret
		if written == 0 {
			authority, secret = old.Authority, old.Secret
		}
		s, err := Open(crashed)
		assert.NoError(t, err)
		if c, _ := s.Have(); !bytes.Equal(c.Authority, authority) || !bytes.Equal(c.Secret, secret) {
			t.Errorf("after %d files, the credentials are mixed", written)
		}
		committed := func() (members.Authority, error) { return members.Authority{Certificate: next.Authority}, nil }
		if err := s.setSuccessor(next, committed); !errors.Is(err, members.ErrRotationConflict) {
			t.Errorf("after %d files, overwriting the only complete credentials: %v", written, err)
		}
		_, err = s.SwitchAuthority(next.Authority)
		assert.NoError(t, err)
		s, err = Open(crashed)
		assert.NoError(t, err)
		if c, _ := s.Have(); !bytes.Equal(c.Secret, next.Secret) || c.next != nil {
			t.Errorf("after %d files, the switch was not completed", written)
		}
	}
}
