package update

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

const (
	// committedMarker exists once the trial of this boot has been committed. A file is needed
	// because the trial flag on the kernel command line cannot be cleared. shoal-trial.service
	// reads it too.
	committedMarker = "run/shoal-trial-committed"
	// compatiblePrefix precedes the board's name in IMAGE_ID and in a bundle's compatible string.
	compatiblePrefix = "shoal-"
)

// system describes the running slot.
type system struct {
	board, version, slot string
	bootID               string // changes with every boot
	onTrial              bool
}

func readSystem(root string) (system, error) {
	release, err1 := os.ReadFile(filepath.Join(root, "etc/os-release"))
	cmdline, err2 := os.ReadFile(filepath.Join(root, "proc/cmdline"))
	boot, err3 := os.ReadFile(filepath.Join(root, "proc/sys/kernel/random/boot_id"))
	if err := errors.Join(err1, err2, err3); err != nil {
		return system{}, fmt.Errorf("identify the running slot: %w", err)
	}
	lines, args := strings.Split(string(release), "\n"), strings.Fields(string(cmdline))
	_, err := os.Stat(filepath.Join(root, committedMarker))
	isCommitted := err == nil
	return system{
		board:   strings.TrimPrefix(lookup(lines, "IMAGE_ID"), compatiblePrefix),
		version: lookup(lines, "IMAGE_VERSION"),
		slot:    lookup(args, "rauc.slot"),
		bootID:  strings.TrimSpace(string(boot)),
		onTrial: slices.Contains(args, "shoal.trial=1") && !isCommitted,
	}, nil
}

// lookup returns the unquoted value of the last assignment to key.
func lookup(assignments []string, key string) string {
	for _, a := range slices.Backward(assignments) {
		if value, ok := strings.CutPrefix(a, key+"="); ok {
			return strings.Trim(value, `"'`)
		}
	}
	return ""
}
