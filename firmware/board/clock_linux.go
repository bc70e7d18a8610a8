package board

import (
	"os"

	"golang.org/x/sys/unix"
)

// ClockSynchronized reports whether a time service has set the clock. It returns nil if that is
// unknown.
func ClockSynchronized() *bool {
	var t unix.Timex
	if _, err := unix.Adjtimex(&t); err == nil {
		// Without a time source, the kernel's error estimate stays at its limit of 16 s.
		return new(t.Maxerror < 16_000_000)
	}
	// A systemd unit with ProtectClock may not call adjtimex. In that case, look for the marker
	// file that systemd-timesyncd creates.
	if _, err := os.Stat("/run/systemd/timesync"); err != nil {
		return nil
	}
	_, err := os.Stat("/run/systemd/timesync/synchronized")
	return new(err == nil)
}
