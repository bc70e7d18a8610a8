package deploy

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/testenv"
)

func TestSourceOffer(t *testing.T) {
	testenv.Program(t, "dpkg-deb")
	dir := t.TempDir()
	controls := map[string]string{
		"dash":        "Version: 0.5.12-12",
		"libavcodec":  "Version: 7:7.1.1-1+b1\nSource: ffmpeg (7:7.1.1-1)",
		"libavformat": "Version: 7:7.1.1-1+b1\nSource: ffmpeg (7:7.1.1-1)",
		"linux-image": "Version: 6.12.48-1\nSource: linux-signed-arm64 (6.12.48+1)\nBuilt-Using: linux (= 6.12.48-1), zstd (= 1.5.7-1)",
	}
	for name, fields := range controls {
		assert.NoError(t, os.MkdirAll(filepath.Join(dir, name, "DEBIAN"), 0o755))
		control := "Package: " + name + "\nArchitecture: all\nMaintainer: none\nDescription: none\n" + fields + "\n"
		assert.NoError(t, os.WriteFile(filepath.Join(dir, name, "DEBIAN", "control"), []byte(control), 0o644))
		run(t, "dpkg-deb", "--build", filepath.Join(dir, name))
	}
	t.Setenv("CONTACT", "source@example.org")
	t.Setenv("WORK", dir)
	offer := run(t, "bash", "-ec", `for deb in "$WORK"/*.deb; do
			dpkg-deb -W --showformat "$(release/offer.sh --format)" "$deb"
		done | release/offer.sh shoal-pi-1.0`)

	wantAll(t, offer, "shoal-pi-1.0", "three", "Send requests to: source@example.org")
	const want = `
dash 0.5.12-12 https://snapshot.debian.org/package/dash/0.5.12-12/
ffmpeg 7:7.1.1-1 https://snapshot.debian.org/package/ffmpeg/7%3A7.1.1-1/
linux 6.12.48-1 https://snapshot.debian.org/package/linux/6.12.48-1/
linux-signed-arm64 6.12.48+1 https://snapshot.debian.org/package/linux-signed-arm64/6.12.48%2B1/
zstd 1.5.7-1 https://snapshot.debian.org/package/zstd/1.5.7-1/`
	if !strings.HasSuffix(strings.TrimSpace(offer), "\n"+want) {
		t.Errorf("got\n%s\nwant it to end with%s", offer, want)
	}

	withoutSources := exec.CommandContext(t.Context(), "release/offer.sh", "shoal-pi-1.0")
	withoutSources.Stdin = strings.NewReader("dash\t0.5.12-12\n")
	if withoutSources.Run() == nil {
		t.Error("an offer without sources was accepted")
	}
}
