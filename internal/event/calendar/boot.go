package calendar

import (
	"io/fs"
	"strings"
	"time"
)

// Boot describes the machine's current boot. It is zero if that is unknown.
type Boot struct {
	ID     string        // differs after each reboot or power cut
	Uptime time.Duration // not affected by changes of the wall clock
}

// ReadBoot returns the boot of a Linux machine.
func ReadBoot(root fs.FS) Boot {
	id, err := fs.ReadFile(root, "proc/sys/kernel/random/boot_id")
	if err != nil {
		return Boot{}
	}
	text, err := fs.ReadFile(root, "proc/uptime")
	if err != nil {
		return Boot{}
	}
	seconds, _, _ := strings.Cut(string(text), " ")
	uptime, err := time.ParseDuration(seconds + "s")
	if err != nil {
		return Boot{}
	}
	return Boot{ID: strings.TrimSpace(string(id)), Uptime: uptime}
}
