package calendar

import (
	"io/fs"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"shoal/internal/sys/clock"
)

// Clock is a wall clock that stays confirmed until it jumps, so it outlasts an Internet outage. Unlike
// clock.Clock, it is confirmed at once, because a board may be switched on minutes before a start.
// It is safe for concurrent use.
type Clock struct {
	Now func() time.Time
	// IsCorrect reports whether a time server or a battery-backed clock agrees with Now.
	IsCorrect func() bool

	confirmed atomic.Pointer[clock.Reading]
}

// Confirm records that the clock is correct, for example because an administrator has set it.
func (c *Clock) Confirm() { c.confirmed.Store(new(clock.Read(c.Now))) }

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

// Read returns the time, and whether it is confirmed. It may read a device.
func (c *Clock) Read() (now time.Time, confirmed bool) {
	c.check()
	return c.read()
}

// check confirms the clock if it can. It may read a device, so the media path does not call it.
func (c *Clock) check() {
	if _, confirmed := c.read(); !confirmed && c.IsCorrect() {
		c.Confirm()
	}
}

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
