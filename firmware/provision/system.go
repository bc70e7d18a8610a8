package provision

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"time"

	"shoal/firmware/helper"
	"shoal/internal/sys/atomicfile"
)

// Paths in the image.
const (
	cardDir           = "/boot/firmware"
	runDir            = "/run/shoal-provision"
	systemDir         = "/data/system"
	stateFile         = systemDir + "/provision.json"
	nodeDataDir       = "/data/shoal"
	configDir         = "/data/config"
	configFile        = configDir + "/shoal.yaml"
	defaultConfigFile = "/usr/share/shoal/shoal.yaml"
)

// commandTimeout limits commands whose duration does not depend on the size of a disk.
const commandTimeout = 3 * time.Minute

// System is the machine that is being set up.
type System struct {
	Root       string // prefix of all paths; "/" outside tests
	Run        helper.Runner
	Interfaces func() ([]Interface, error) // see ListInterfaces
	// StartDNS is portal.StartDNS. If it is nil, the access point has no DNS server.
	StartDNS func(ctx context.Context, iface, hostName string) (io.Closer, error)
	Log      *slog.Logger

	bind func(source string, target *os.File) error // replaces bindMount in tests without root
}

func (s *System) path(parts ...string) string {
	return filepath.Join(s.Root, filepath.Join(parts...))
}

// runWithTimeout runs a program with commandTimeout.
func (s *System) runWithTimeout(ctx context.Context, name string, args ...string) ([]byte, error) {
	ctx, cancel := context.WithTimeout(ctx, commandTimeout)
	defer cancel()
	return s.Run(ctx, name, args...)
}

// writeFile replaces a file unless it already has this content, and reports whether it wrote the
// file.
func (s *System) writeFile(name string, content []byte, mode fs.FileMode) (changed bool, err error) {
	path := s.path(name)
	if old, err := os.ReadFile(path); err == nil && bytes.Equal(old, content) {
		return false, nil
	}
	if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
		return false, err
	}
	if err := atomicfile.Write(path, content, mode); err != nil {
		return false, fmt.Errorf("write %s: %w", name, err)
	}
	return true, nil
}

// writeOrRemove is like writeFile, but removes the file if content is empty.
func (s *System) writeOrRemove(name, content string, mode fs.FileMode) error {
	if content != "" {
		_, err := s.writeFile(name, []byte(content), mode)
		return err
	}
	err := os.Remove(s.path(name))
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	return err
}
