// Package clips encodes test media with ffmpeg. It caches synthetic clips for all test processes and
// later runs, because even starting ffmpeg takes longer than most tests. Output that depends on a
// file or a URL is never cached.
//
// Arguments are one string, which is split at spaces. The last is the output: "-" for a pipe, or a
// file name without a directory.
package clips

import (
	"bytes"
	"context"
	"crypto/sha256"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"shoal/internal/sys/atomicfile"
	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/testenv"
)

// timeout stops an ffmpeg whose input never ends.
const timeout = 5 * time.Minute

// Encode returns the output of ffmpeg with the given arguments.
func Encode(tb testing.TB, args string) []byte {
	tb.Helper()
	return Convert(tb, nil, args)
}

// Convert is like Encode, but ffmpeg can read input from a file named "input".
func Convert(tb testing.TB, input []byte, args string) []byte {
	tb.Helper()
	// This only checks that a suitable ffmpeg is installed.
	testenv.Program(tb, "ffmpeg", strings.Fields(args)...)
	data, err := load(input, strings.Fields(args))
	assert.NoError(tb, err)
	return data
}

// File is like Encode, but returns the path of a temporary file with the output's name.
func File(tb testing.TB, args string) string {
	tb.Helper()
	fields := strings.Fields(args)
	path := filepath.Join(tb.TempDir(), fields[len(fields)-1])
	assert.NoError(tb, os.WriteFile(path, Encode(tb, args), 0o644))
	return path
}

// Load is like Encode, for fixtures that belong to no single test.
func Load(args string) ([]byte, error) { return load(nil, strings.Fields(args)) }

func load(input []byte, args []string) ([]byte, error) {
	if !synthetic(args) {
		return runFFmpeg(input, args)
	}
	cached, err := cachePath(args)
	if err != nil {
		return nil, err
	}
	if data, err := os.ReadFile(cached); err == nil {
		return data, nil
	}
	data, err := runFFmpeg(input, args)
	if err != nil {
		return nil, err
	}
	// A cache that cannot be written only costs time.
	if os.MkdirAll(filepath.Dir(cached), 0o755) == nil {
		_ = atomicfile.Write(cached, data, 0o644)
	}
	return data, nil
}

// synthetic reports whether all inputs are lavfi sources.
func synthetic(args []string) bool {
	line := " " + strings.Join(args, " ")
	return strings.Count(line, " -i ") == strings.Count(line, " -f lavfi ")
}

// cachePath returns the name of a clip in the cache. It changes when ffmpeg is upgraded.
func cachePath(args []string) (string, error) {
	dir, err := os.UserCacheDir()
	if err != nil {
		return "", err
	}
	program, err := exec.LookPath("ffmpeg")
	if err != nil {
		return "", err
	}
	info, err := os.Stat(program)
	if err != nil {
		return "", err
	}
	key := fmt.Appendf(nil, "%q %d %d %q", program, info.Size(), info.ModTime().UnixNano(), args)
	return filepath.Join(dir, "shoal", "clips", fmt.Sprintf("%x", sha256.Sum256(key))), nil
}

func runFFmpeg(input []byte, args []string) ([]byte, error) {
	dir, err := os.MkdirTemp("", "shoal-clip-")
	if err != nil {
		return nil, err
	}
	defer os.RemoveAll(dir)
	if err := os.WriteFile(filepath.Join(dir, "input"), input, 0o600); err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(context.Background(), timeout)
	defer cancel()
	var stderr bytes.Buffer
	cmd := exec.CommandContext(ctx, "ffmpeg", append([]string{"-v", "error", "-nostdin"}, args...)...)
	cmd.Dir, cmd.Stderr = dir, &stderr
	stdout, err := cmd.Output()
	if err != nil {
		return nil, fmt.Errorf("ffmpeg %s: %w: %s", strings.Join(args, " "), err, &stderr)
	}
	if output := args[len(args)-1]; output != "-" {
		return os.ReadFile(filepath.Join(dir, output))
	}
	return stdout, nil
}
