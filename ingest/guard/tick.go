package guard

import (
	"syscall"
	"time"
)

const (
	// unwatchedTicks is how many ticks pass between two reads while nobody waits for the media.
	unwatchedTicks = 5
	// quietBytes is how much may arrive during a pause without waking the process. Linux also makes
	// the receive buffer large enough for it.
	quietBytes = 256 << 10
)

// Audience is a Watcher that knows whether the latency of its media matters.
type Audience interface {
	// IsWatched reports whether anything waits for single frames. It is called once per pause.
	IsWatched() bool
}

// awaitTick sleeps until the next read is due (see Config.Tick).
func (c *Conn) awaitTick() {
	tick := c.cfg.Tick
	// At a high bit rate, a long pause could fill the receive window and hold the encoder back.
	isSlow := c.in.totalBytes-c.bytesAtTick < quietBytes/2
	if a, ok := c.watcher.(Audience); ok && isSlow && !a.IsWatched() {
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
