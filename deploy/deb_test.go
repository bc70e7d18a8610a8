package deploy

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"shoal"
	"shoal/internal/testkit/node"
	"shoal/internal/testkit/testenv"
)

func run(t *testing.T, program string, args ...string) string {
	t.Helper()
	out, err := testenv.Command(t, program, args...).CombinedOutput()
	if err != nil {
		t.Fatalf("%s %s: %v\n%s", program, strings.Join(args, " "), err, out)
	}
	return string(out)
}

func buildDeb(t *testing.T, program, version string) string {
	t.Helper()
	testenv.Program(t, "dpkg-deb")
	t.Setenv("COMPRESSION", "none")
	dir := t.TempDir()
	run(t, "deb/build.sh", program, "amd64", version, dir)
	files, _ := filepath.Glob(filepath.Join(dir, "shoal_*_amd64.deb"))
	if len(files) != 1 {
		t.Fatalf("built %v; want one package", files)
	}
	return files[0]
}

func TestDeb(t *testing.T) {
	root := t.TempDir()
	listing := run(t, "dpkg-deb", "--vextract", buildDeb(t, node.Binary(t), "v1.0.0"), root)
	if stray := regexp.MustCompile(`(?m)^\./(etc|var|usr/local)/.*`).FindString(listing); stray != "" {
		t.Errorf("the package contains %s, which belongs to the administrator", stray)
	}
	config := run(t, root+"/usr/bin/shoal", "config", "print", "--config", root+"/usr/share/shoal/shoal.yaml")
	if !regexp.MustCompile(`(?m)^webrtc: .*:8189`).MatchString(config) {
		t.Errorf("a new installation does not enable WebRTC:\n%s", config)
	}
	wantAll(t, run(t, "cat", root+"/usr/lib/systemd/system/shoal.service.d/10-watchdog.conf"), "Type=notify", "WatchdogSec=2min")
	unit, err := os.ReadFile(root + "/usr/lib/systemd/system/shoal.service")
	if err != nil || !strings.Contains(string(unit), "\nExecStart=/usr/bin/shoal serve\n") {
		t.Errorf("the unit does not start the packaged binary: %v\n%s", err, unit)
	}
}

func TestDebVersionsAscend(t *testing.T) {
	current := buildDeb(t, "/bin/true", shoal.Version())
	field := func(deb string) string { return strings.TrimSpace(run(t, "dpkg-deb", "--field", deb, "Version")) }
	// Releases without a number were named by their commit.
	for _, released := range []string{"9f09750f", "0.3.0", "0.4.0", "0.5.0", "0.6.0"} {
		run(t, "dpkg", "--compare-versions", field(buildDeb(t, "/bin/true", released)), "lt", field(current))
	}

	previous := ""
	for _, described := range []string{"9abcdef-dirty", "v0.1.0-rc1", "v0.1.0", "v0.1.0-9-gfffffff", "v0.1.0-10-g0000000", "v0.1.1"} {
		version := field(buildDeb(t, "/bin/true", described))
		run(t, "dpkg", "--compare-versions", previous, "lt", version)
		previous = version
	}
}
