package calendar

import (
	"encoding/json"
	"io/fs"
	"log/slog"
	"os"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"shoal/internal/sys/atomicfile"
	"shoal/internal/sys/clock"
)

// ClockOptions configures a Clock. All fields are required.
type ClockOptions struct {
	Now func() time.Time
	// IsCorrect reports whether a time server or a battery-backed clock agrees with Now.
	IsCorrect func() bool
	Boot      func() Boot
	File      string // keeps the confirmation for the next process
	Log       *slog.Logger
}

// Clock is a wall clock that knows whether it is confirmed, meaning known to be correct. It stays
// confirmed until it jumps or the machine reboots, so a confirmation outlasts an Internet outage and
// a restart of Shoal. Unlike clock.Clock, it is confirmed as soon as IsCorrect returns true, because
// a board may be switched on minutes before a stream must start. It is safe for concurrent use.
type Clock struct {
	ClockOptions
	confirmed atomic.Pointer[clock.Reading]
}

// savedConfirmation is the content of ClockOptions.File.
type savedConfirmation struct {
	BootID string `json:"bootId"`
	// BootedAt is the confirmed time minus the uptime. It stays the same until the clock jumps.
	BootedAt time.Time `json:"bootedAt"`
}

// OpenClock returns a clock that is confirmed if an earlier process confirmed it during this boot, and
// it has not jumped since.
func OpenClock(o ClockOptions) *Clock {
	c := &Clock{ClockOptions: o}
	data, err := os.ReadFile(o.File)
	if err != nil {
		return c
	}
	var saved savedConfirmation
	if err := json.Unmarshal(data, &saved); err != nil {
		return c // it only has to be confirmed again
	}
	reading, boot := clock.Read(o.Now), o.Boot()
	isSameBoot := boot.ID != "" && boot.ID == saved.BootID
	step := reading.Wall.Sub(saved.BootedAt.Add(boot.Uptime))
	if isSameBoot && step.Abs() <= clock.Tolerance {
		c.confirmed.Store(&reading)
	}
	return c
}

// Confirm records that the clock is correct, for example because an administrator has set it.
func (c *Clock) Confirm() {
	reading, boot := clock.Read(c.Now), c.Boot()
	c.confirmed.Store(&reading)
	if boot.ID == "" || !clock.Plausible(reading.Wall) {
		return
	}
	err := c.save(savedConfirmation{BootID: boot.ID, BootedAt: reading.Wall.Add(-boot.Uptime)})
	if err != nil {
		c.Log.Warn("failed to save that the clock is confirmed; a restart will forget it", "error", err)
	}
}

func (c *Clock) save(confirmation savedConfirmation) error {
	data, err := json.Marshal(confirmation)
	if err != nil {
		return err
	}
	return atomicfile.Write(c.File, data, 0o600)
}

// ConfirmAt confirms the clock if it agrees with a time that an administrator has checked. It reports
// whether the clock is confirmed.
func (c *Clock) ConfirmAt(checked time.Time) bool {
	c.check()
	if c.Now().Sub(checked).Abs() <= clock.Tolerance {
		c.Confirm()
	}
	_, confirmed := c.read()
	return confirmed
}

// Read returns the time, and whether it is confirmed. It may use a device or the disk.
func (c *Clock) Read() (now time.Time, confirmed bool) {
	c.check()
	return c.read()
}

// check confirms the clock if it can. It may use a device or the disk, so the media path does not call it.
func (c *Clock) check() {
	if _, confirmed := c.read(); !confirmed && c.IsCorrect() {
		c.Confirm()
	}
}

// read is like Read, but does not try to confirm the clock, and so does no I/O. An earlier
// confirmation counts only if the clock has not jumped since.
func (c *Clock) read() (now time.Time, confirmed bool) {
	reading := clock.Read(c.Now)
	last := c.confirmed.Load()
	isSteady := last != nil && reading.StepSince(*last) == 0
	return reading.Wall, isSteady && clock.Plausible(reading.Wall)
}

// HardwareClockAgrees reports whether a Linux machine has a real-time clock that shows the time now.
// One without a battery restarts in the distant past after a power cut.
func HardwareClockAgrees(root fs.FS, now time.Time) bool {
	text, err := fs.ReadFile(root, "sys/class/rtc/rtc0/since_epoch")
	if err != nil {
		return false
	}
	seconds, err := strconv.ParseInt(strings.TrimSpace(string(text)), 10, 64)
	return err == nil && now.Sub(time.Unix(seconds, 0)).Abs() <= clock.Tolerance
}
