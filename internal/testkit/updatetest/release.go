package updatetest

import (
	"fmt"
	"os"
	"path/filepath"

	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/testenv"
)

// Keyring returns the signer's certificate in PEM form.
func (s *Signer) Keyring() []byte {
	s.tb.Helper()
	keyring, err := os.ReadFile(s.cert)
	assert.NoError(s.tb, err)
	return keyring
}

// Publish writes a Pi's bundle into dir, and lets the release's script write the signed manifest.
// changelog is the version's section of the changelog.
func (s *Signer) Publish(dir, version, changelog string, bundle []byte) {
	s.tb.Helper()
	testenv.Program(s.tb, "node")
	testenv.Program(s.tb, "openssl")
	write(s.tb, filepath.Join(dir, "shoal-pi.raucb"), bundle)
	write(s.tb, filepath.Join(dir, "shoal-pi-"+version+".raucb"), bundle)
	changelogFile := filepath.Join(s.tb.TempDir(), "CHANGELOG.md")
	write(s.tb, changelogFile, fmt.Appendf(nil, "# Changelog\n\n## %s\n\n%s\n\n## 0.1\n\nOld news\n", version, changelog))
	script := filepath.Join(testenv.Path("deploy/release"), "manifest.sh")
	cmd := testenv.Command(s.tb, "env", "UPDATE_KEY="+s.key, script, version, dir, changelogFile)
	if out, err := cmd.CombinedOutput(); err != nil {
		s.tb.Fatalf("manifest.sh: %v\n%s", err, out)
	}
}
