//go:build linux

//shoal:test boards

package archtest

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"syscall"
	"testing"
	"time"

	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/testenv"
)

// startTimeout allows for emulation on a busy machine. A board starts in under a second.
const startTimeout = 2 * time.Minute

// TestBoardBinary runs the ARM binaries, under QEMU on other processors. Only the 32-bit one reveals
// integer overflows and misaligned atomics.
func TestBoardBinary(t *testing.T) {
	testenv.Needs(t, "QEMU")
	t.Run("arm64", func(t *testing.T) { testBinary(t, "arm64", emulator(t, "aarch64", "arm64")) })
	t.Run("armv6", func(t *testing.T) { testBinary(t, "armv6", emulator(t, "arm", "arm")) })
}

// crossBinary returns the binary for a board. make test-boards has built it in $TEST_CROSS_DIR.
func crossBinary(t *testing.T, board string) string {
	t.Helper()
	if dir := os.Getenv("TEST_CROSS_DIR"); dir != "" {
		return filepath.Join(dir, "shoal-linux-"+board)
	}
	binary := filepath.Join(t.TempDir(), "shoal")
	build := exec.CommandContext(t.Context(), testenv.Path("internal/tools/build.sh"), board, binary)
	build.Env = append(os.Environ(), "VERSION=v0-test")
	if out, err := build.CombinedOutput(); err != nil {
		t.Fatalf("build.sh %s: %v\n%s", board, err, out)
	}
	return binary
}

// testBinary tests one kind of board; run is the command that runs its programs here.
func testBinary(t *testing.T, board string, run []string) {
	binary := crossBinary(t, board)
	command := func(args ...string) *exec.Cmd {
		cmd := exec.CommandContext(t.Context(), run[0], append(append(run[1:len(run):len(run)], binary), args...)...)
		cmd.Env = []string{"PATH=/nowhere", "HOME=/nowhere"} // hide this machine's tools and settings
		return cmd
	}

	t.Run("version", func(t *testing.T) {
		if out, err := command("version").CombinedOutput(); err != nil || !strings.Contains(string(out), "v0-test") {
			t.Errorf("%v: %s", err, out)
		}
	})
	t.Run("config check", func(t *testing.T) {
		sample, err := filepath.Abs(filepath.Join(root, "deploy", "shoal.yaml"))
		assert.NoError(t, err)
		if out, err := command("config", "check", "--data", t.TempDir(), "--config", sample).CombinedOutput(); err != nil {
			t.Errorf("%v: %s", err, out)
		}
		out, err := command("config", "check", "--data", t.TempDir(), "--htpp", ":0").CombinedOutput()
		if err == nil || !strings.Contains(string(out), "did you mean --http") {
			t.Errorf("%v: %s", err, out)
		}
	})
	t.Run("serve", func(t *testing.T) {
		data := t.TempDir()
		cmd := command("serve", "--data", data, "--http", "127.0.0.1:0", "--rtmp", "127.0.0.1:0",
			"--cluster.listen", "127.0.0.1:0", "--https", "127.0.0.1:0", "--tls.local-ca", "--http3")
		if board == "arm64" { // QEMU has AES instructions, unlike a Raspberry Pi 3 or 4
			cmd.Env = append(cmd.Env, "GODEBUG=cpu.aes=off")
		}
		var log bytes.Buffer
		cmd.Stdout, cmd.Stderr = &log, &log
		assert.NoError(t, cmd.Start())
		ended := make(chan error, 1)
		go func() { ended <- cmd.Wait() }()

		at, err := waitForAddresses(data, ended)
		if err != nil {
			_ = cmd.Process.Kill()
			t.Fatalf("%v\n%s", err, log.String())
		}
		for _, path := range []string{"/healthz", "/readyz"} {
			if _, err := get("http://" + at["http"] + path); err != nil {
				t.Error(err)
			}
		}
		metrics, err := get("http://" + at["http"] + "/metrics")
		if err != nil {
			t.Error(err)
		}
		checkMetricsDocumented(t, metrics)
		// A node accepts cluster connections once it has issued a token.
		if out, err := command("cluster", "token", "--data", data).CombinedOutput(); err != nil {
			t.Errorf("%v: %s", err, out)
		}
		checkChaCha20(t, at)
		assert.NoError(t, cmd.Process.Signal(syscall.SIGTERM))
		if err := <-ended; err != nil {
			t.Errorf("after SIGTERM: %v\n%s", err, log.String())
		}
		if _, err := os.Stat(filepath.Join(data, "addresses.json")); !os.IsNotExist(err) {
			t.Errorf("addresses.json outlives the node: %v", err)
		}
	})
}

// emulator returns the command that runs programs for an architecture, given its QEMU and Go names.
// It is empty on that architecture.
func emulator(t *testing.T, qemu, goarch string) []string {
	t.Helper()
	if runtime.GOARCH == goarch {
		return []string{"/usr/bin/env"}
	}
	for _, name := range []string{"qemu-" + qemu + "-static", "qemu-" + qemu} {
		if path, err := exec.LookPath(name); err == nil {
			return []string{path}
		}
	}
	testenv.Missing(t, "qemu-%s-static is not installed; run make deps", qemu)
	return nil
}

// waitForAddresses waits until a node writes its listen addresses or exits.
func waitForAddresses(data string, ended <-chan error) (map[string]string, error) {
	ticker := time.NewTicker(20 * time.Millisecond)
	defer ticker.Stop()
	late := time.After(startTimeout)
	for {
		text, err := os.ReadFile(filepath.Join(data, "addresses.json"))
		if err == nil {
			var at map[string]string
			if err := json.Unmarshal(text, &at); err != nil {
				return nil, fmt.Errorf("addresses.json: %w", err)
			}
			return at, nil
		}
		select {
		case <-ticker.C:
		case err := <-ended:
			return nil, fmt.Errorf("the node ended: %w", err)
		case <-late:
			return nil, fmt.Errorf("the node did not listen within %v", startTimeout)
		}
	}
}

func get(url string) (string, error) {
	client := &http.Client{Timeout: startTimeout, Transport: &http.Transport{DisableKeepAlives: true}}
	res, err := client.Get(url)
	if err != nil {
		return "", err
	}
	defer res.Body.Close()
	text, err := io.ReadAll(res.Body)
	if res.StatusCode != http.StatusOK {
		return "", fmt.Errorf("%s: %s: %s", url, res.Status, text)
	}
	return string(text), err
}

// checkMetricsDocumented looks for each of our metrics in docs/metrics.md.
func checkMetricsDocumented(t *testing.T, metrics string) {
	t.Helper()
	known, err := os.ReadFile(filepath.Join(root, "docs", "metrics.md"))
	assert.NoError(t, err)
	for line := range strings.Lines(metrics) {
		name, found := strings.CutPrefix(line, "# TYPE shoal_")
		if !found {
			continue
		}
		name, _, _ = strings.Cut(name, " ")
		if !strings.Contains(string(known), "`shoal_"+name+"`") {
			t.Errorf("docs/metrics.md does not name the metric shoal_%s", name)
		}
	}
}
