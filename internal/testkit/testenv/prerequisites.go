package testenv

import (
	"bytes"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"

	"shoal/internal/testkit/assert"
)

// Needs skips the test under go test -short, which must work with Go alone. The argument names what
// else the test uses.
func Needs(tb testing.TB, what string) {
	tb.Helper()
	trackMachine()
	if testing.Short() {
		tb.Skipf("runs without -short: needs %s", what)
	}
}

// trackMachine makes the user, the kernel and the installed programs inputs of the test's cached
// result. The Makefile puts their checksum in TEST_MACHINE, and Go's test cache depends on every
// environment variable that a test reads.
func trackMachine() { _ = os.Getenv("TEST_MACHINE") }

// Missing ends a test whose prerequisite is unavailable. The test fails if CI=true, except with
// -short, and is skipped otherwise.
func Missing(tb testing.TB, format string, args ...any) {
	tb.Helper()
	trackMachine()
	end := tb.Skipf
	if os.Getenv("CI") == "true" && !testing.Short() {
		end = tb.Fatalf
	}
	end("missing prerequisite: "+format, args...)
}

// Root ends the test, as Needs and Missing do, unless it runs as root with the given features.
func Root(tb testing.TB, purpose string, features ...Feature) {
	tb.Helper()
	Needs(tb, "root")
	if os.Geteuid() != 0 {
		Missing(tb, "root, for %s", purpose)
	}
	for _, f := range features {
		if _, err := probe("unshare", "--net", "--mount", "sh", "-ec", f.script); err != nil {
			Missing(tb, "%s: %v", f.name, err)
		}
	}
}

// A Feature is something that root may lack, in a container or without a kernel module.
type Feature struct {
	name   string
	script string // uses the feature in new network and mount namespaces
}

// The features that tests use.
var (
	TUN         = Feature{"TUN devices", "ip tuntap add mode tun"}
	Bridges     = Feature{"bridges and veth devices", "ip link add type bridge; ip link add type veth"}
	IPv6        = Feature{"IPv6", "ip link add v0 type veth; ip address add fd00::1/64 dev v0"}
	Cubic       = Feature{"CUBIC congestion control", "ip link set lo up; ip route add 192.0.2.1 dev lo congctl cubic"}
	NAT         = Feature{"NAT with nftables", "nft 'table inet t { chain c { type nat hook postrouting priority 0; masquerade; }; }'"}
	Mounts      = Feature{"mounts", "mount -t tmpfs tmpfs /tmp"}
	LoopDevices = Feature{"ext4 on loop devices", "mount -t tmpfs tmpfs /tmp; mkfs.ext4 -q /tmp/disk 1M; mount -o loop /tmp/disk /tmp"}
)

// Command is like exec.CommandContext with the test's context. It first checks the command line
// with Program.
func Command(tb testing.TB, name string, args ...string) *exec.Cmd {
	tb.Helper()
	return exec.CommandContext(tb.Context(), Program(tb, name, args...), args...)
}

// Program returns the path of a program in PATH, or calls Missing. With -short it skips the test.
//
// If the program's arguments are given, it also checks the optional parts of ffmpeg and GStreamer
// that they name. ffmpeg must always have libx264, which Shoal itself uses.
func Program(tb testing.TB, name string, args ...string) string {
	tb.Helper()
	Needs(tb, name)
	path, err := exec.LookPath(name)
	if err != nil {
		Missing(tb, "%s is not installed; run make deps", name)
	}
	if isScript(path) {
		track(root) // a script may read any file
	}
	if filepath.Base(name) == "ffmpeg" {
		checkFFmpeg(tb, path, args)
	}
	// The launcher may itself be an argument, such as of timeout.
	command := append([]string{filepath.Base(name)}, args...)
	if i := slices.Index(command, "gst-launch-1.0"); i >= 0 {
		checkPipeline(tb, command[i+1:])
	}
	return path
}

// isScript reports whether a program is a source file of this repository.
func isScript(path string) bool {
	absolute, err := filepath.Abs(path)
	if err != nil {
		return false
	}
	name, err := filepath.Rel(root, absolute)
	return err == nil && filepath.IsLocal(name) && !strings.HasPrefix(filepath.ToSlash(name), "build/")
}

// externalEncoder matches an option that chooses an encoder which a build of ffmpeg can leave out.
var externalEncoder = regexp.MustCompile(` -(?:c|codec|[av]codec)(?::\S+)? (lib\S+)`)

func checkFFmpeg(tb testing.TB, path string, args []string) {
	tb.Helper()
	check := func(kind, name string) {
		tb.Helper()
		list, err := probe(path, "-hide_banner", "-"+kind+"s")
		assert.NoError(tb, err)
		if !slices.Contains(strings.Fields(list), name) {
			Missing(tb, "ffmpeg's %s %s", name, kind)
		}
	}
	check("encoder", "libx264")
	line := " " + strings.Join(args, " ")
	for _, match := range externalEncoder.FindAllStringSubmatch(line, -1) {
		check("encoder", match[1])
	}
	if strings.Contains(line, " srt://") {
		check("protocol", "srt")
	}
}

// element matches the words of a GStreamer pipeline that are not options, links, properties, caps
// or pads.
var element = regexp.MustCompile(`^[a-z][a-z0-9_]*$`)

func checkPipeline(tb testing.TB, words []string) {
	tb.Helper()
	inspect := Program(tb, "gst-inspect-1.0")
	for _, word := range words {
		if !element.MatchString(word) {
			continue
		}
		if _, err := probe(inspect, "--exists", word); err != nil {
			Missing(tb, "GStreamer's %s element; run make deps", word)
		}
	}
}

// probes maps each command line to a function that runs it once.
var probes sync.Map

// probe returns the output of a command, which runs at most once in a process.
func probe(name string, args ...string) (string, error) {
	run := sync.OnceValues(func() (string, error) {
		out, err := exec.Command(name, args...).CombinedOutput()
		if err != nil {
			return "", fmt.Errorf("%s: %w: %s", name, err, bytes.TrimSpace(out))
		}
		return string(out), nil
	})
	first, _ := probes.LoadOrStore(fmt.Sprintf("%s %q", name, args), run)
	return first.(func() (string, error))()
}
