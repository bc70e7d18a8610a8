package guard

import (
	"syscall"
	"time"
)

const (
	// unwatchedTicks is how many ticks (see Config.Tick) pass between two reads while nobody waits
	// for the media.
	unwatchedTicks = 5
	// quietBytes is how much may arrive while awaitTick sleeps without waking the process. Setting
	// it as the socket's wake threshold also makes Linux enlarge the receive buffer to hold that
	// much.
	quietBytes = 256 << 10
)

// Audience is a Watcher that knows whether the latency of its media matters.
type Audience interface {
	// IsWatched reports whether anything waits for the next frame. awaitTick calls it at most once
	// before each sleep.
	IsWatched() bool
}

// awaitTick sleeps until the next read is due (see Config.Tick).
func (c *Conn) awaitTick() {
	tick := c.cfg.Tick
	// Sleep longer for unwatched media, but only if little has arrived since the last sleep. At a
	// high bit rate, a long sleep could fill the receive window and hold the encoder back.
	isLowRate := c.in.totalBytes-c.bytesAtTick < quietBytes/2
	if a, ok := c.watcher.(Audience); ok && isLowRate && !a.IsWatched() {
		tick *= unwatchedTicks
	}
	c.bytesAtTick = c.in.totalBytes

	// Go's poller wakes a thread for every packet, even while no goroutine is reading. Raise the
	// socket's threshold to prevent that, and sleep until the next multiple of tick.
	c.setWakeThreshold(quietBytes)
	time.Sleep(tick - time.Duration(time.Now().UnixNano())%tick)
	c.setWakeThreshold(1)
}

// setWakeThreshold sets how many bytes must be queued before the socket counts as readable. It is only
// an optimization, so errors are ignored.
func (c *Conn) setWakeThreshold(bytes int) {
	if conn, ok := c.conn.(syscall.Conn); ok {
		if raw, err := conn.SyscallConn(); err == nil {
			_ = raw.Control(func(fd uintptr) { setLowWaterMark(fd, bytes) })
		}
	}
}
