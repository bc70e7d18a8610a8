package provision

import (
	"context"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"

	"shoal/internal/testkit/assert"
)

const (
	testToken = "SHOAL1-AAAAAAAAAAAAAAAAAAAAAAAAAA-BBBBBBBB-CCCCCCCCCCCCCCCCCCCCCCCCCCCCCCCC"
	testKey   = "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIAECAwQFBgcICQoLDA0ODxAREhMUFRYXGBkaGxwdHh8g"

	setupPath  = cardDir + "/shoal-setup.yaml"
	errorsPath = cardDir + "/" + errorsFile
	logPath    = cardDir + "/" + logFile
)

// board is a System in a temporary directory. It records commands instead of running them.
type board struct {
	*System
	t *testing.T

	mu         sync.Mutex
	commands   []string
	interfaces []Interface
	respond    func(command string) (string, error) // may be nil
}

func newBoard(t *testing.T) *board {
	b := &board{t: t}
	b.System = &System{Root: t.TempDir(), Run: b.run, Log: slog.New(slog.DiscardHandler), Interfaces: func() ([]Interface, error) {
		b.mu.Lock()
		defer b.mu.Unlock()
		return slices.Clone(b.interfaces), nil
	}}
	b.bind = func(source string, target *os.File) error {
		_, err := b.run(t.Context(), "mount", "--bind", source, target.Name())
		return err
	}
	for _, dir := range []string{cardDir, systemDir, nodeDataDir, filepath.Dir(recordingsDir)} {
		assert.NoError(b.t, os.MkdirAll(b.path(dir), 0o700))
	}
	b.write("/proc/meminfo", "MemTotal:         471040 kB\nMemFree:          300000 kB\n")
	b.write("/proc/sys/kernel/hostname", "localhost")
	b.write(defaultConfigFile, "http: \":80\"\n")
	b.write(configFile, "http: \":80\"\n")
	return b
}

func (b *board) run(_ context.Context, name string, args ...string) ([]byte, error) {
	command := strings.ReplaceAll(name+" "+strings.Join(args, " "), b.Root, "")
	b.mu.Lock()
	b.commands = append(b.commands, command)
	respond := b.respond
	b.mu.Unlock()
	if respond != nil {
		if out, err := respond(command); out != "" || err != nil {
			return []byte(out), err
		}
	}
	return nil, nil
}

// takeCommands returns the commands that ran since the last call.
func (b *board) takeCommands() string {
	b.mu.Lock()
	defer b.mu.Unlock()
	all := strings.Join(b.commands, "\n")
	b.commands = nil
	return all
}

func (b *board) write(name, content string) {
	b.t.Helper()
	assert.NoError(b.t, os.MkdirAll(filepath.Dir(b.path(name)), 0o700))
	assert.NoError(b.t, os.WriteFile(b.path(name), []byte(content), 0o600))
}

// read returns "" for a missing file.
func (b *board) read(name string) string {
	content, _ := os.ReadFile(b.path(name))
	return string(content)
}

func (b *board) wantFile(name string, parts ...string) {
	b.t.Helper()
	for _, part := range parts {
		if got := b.read(name); !strings.Contains(got, part) {
			b.t.Errorf("%s does not contain %q:\n%s", name, part, got)
		}
	}
}

func (b *board) wantMissing(names ...string) {
	b.t.Helper()
	for _, name := range names {
		if _, err := os.Lstat(b.path(name)); err == nil {
			b.t.Errorf("%s exists:\n%s", name, b.read(name))
		}
	}
}

// boot returns the stored state after a boot.
func (b *board) boot() state {
	b.t.Helper()
	assert.NoError(b.t, os.RemoveAll(b.path("/run")))
	assert.NoError(b.t, b.Boot(b.t.Context()))
	st, err := b.loadState()
	assert.NoError(b.t, err)
	return st
}
