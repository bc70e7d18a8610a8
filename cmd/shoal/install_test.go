package main

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/testenv"
)

// TestInstall installs the service, and then installs over it as an upgrade does.
func TestInstall(t *testing.T) {
	root := t.TempDir()
	read := func(name string) string {
		t.Helper()
		text, err := os.ReadFile(filepath.Join(root, name))
		assert.NoError(t, err)
		return string(text)
	}
	const program, settings = "usr/bin/shoal", "etc/shoal/shoal.yaml"
	for _, release := range []string{"first", "second"} {
		built := filepath.Join(t.TempDir(), "shoal-linux-arm64")
		assert.NoError(t, os.WriteFile(built, []byte(release), 0o600))
		if out, err := exec.Command(testenv.Program(t, "make"), "-C", testenv.Path("."), "install", "DESTDIR="+root, "PREFIX=/usr", "PROGRAM="+built).CombinedOutput(); err != nil {
			t.Fatalf("%v\n%s", err, out)
		}
		if i, err := os.Stat(filepath.Join(root, program)); err != nil || i.Mode() != 0o755 || read(program) != release {
			t.Errorf("the program is %v, %v", i, err)
		}
		if release == "second" {
			if got := read(settings); got != "http: :80\n" {
				t.Errorf("the configuration is now %.100q", got)
			}
		}
		assert.NoError(t, os.WriteFile(filepath.Join(root, settings), []byte("http: :80\n"), 0o600))
	}
	if unit := read("usr/lib/systemd/system/shoal.service"); !strings.Contains(unit, "\nExecStart=/"+program+" serve\n") {
		t.Errorf("the unit does not start the binary:\n%s", unit)
	}
}
