package provision

import (
	"context"
	"errors"
	"fmt"
	"os"
	"regexp"
	"strconv"
	"strings"
)

// Files that systemd units read.
const (
	nodeEnvFile        = runDir + "/shoal.env"
	authorizedKeysFile = runDir + "/ssh/authorized_keys" // shoal-ssh.service runs if it exists
	diskRequestFile    = runDir + "/usb-disk"            // shoal-usb-disk.service runs if it exists
)

// Boot applies the files on the card and writes this boot's configuration to /run. It must finish
// before networkd, the helper and the node start. A failed step does not stop the others. Mistakes
// on the card are reported in a file on the card, and do not make Boot fail.
func (s *System) Boot(ctx context.Context) error {
	old, stateErr := s.loadState()
	imagerErr := s.applyImagerFiles(&old) // first, so that the setup file overrides Imager's settings
	current, setupErr := s.applySetupFile(old)
	var resetErr error
	if current.Resetting {
		resetErr = s.factoryReset(ctx, current.state)
	}
	problems := errors.Join(stateErr, imagerErr, setupErr, resetErr, s.importNodeConfig(ctx))
	if problems != nil {
		s.Log.Warn("setup from the card is incomplete", "error", problems)
	}

	var keys, disk string
	if len(current.SSHKeys) > 0 {
		keys = strings.Join(current.SSHKeys, "\n") + "\n"
	}
	if current.formatDisk {
		disk = diskFormat
	} else if current.USBDisk {
		disk = diskUse
	}
	_, networkErr := s.configureHost(current.Network)
	return errors.Join(
		networkErr,
		s.writeOrRemove(authorizedKeysFile, keys, 0o600),
		s.writeOrRemove(diskRequestFile, disk, 0o600),
		s.limitMemory(),
		s.reportErrors(problems),
	)
}

var memTotalPattern = regexp.MustCompile(`(?m)^MemTotal:\s+(\d+) kB`)

// limitMemory gives the node's heap half of the RAM. The rest is for ffmpeg, sockets and the system.
func (s *System) limitMemory() error {
	info, err := os.ReadFile(s.path("/proc/meminfo"))
	if err != nil {
		return err
	}
	m := memTotalPattern.FindSubmatch(info)
	if m == nil {
		return errors.New("no MemTotal in /proc/meminfo")
	}
	kib, err := strconv.ParseInt(string(m[1]), 10, 64)
	if err != nil {
		return err
	}
	return s.writeOrRemove(nodeEnvFile, fmt.Sprintf("GOMEMLIMIT=%dMiB\n", kib/1024/2), 0o644)
}
