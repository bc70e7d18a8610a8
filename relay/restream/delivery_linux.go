package restream

import (
	"syscall"

	"golang.org/x/sys/unix"
)

// unacknowledged returns the bytes in a socket's send queue, or 0 if it is closed.
func unacknowledged(socket syscall.RawConn) (bytes int64) {
	_ = socket.Control(func(fd uintptr) { // fails only for a closed socket
		if queued, err := unix.IoctlGetInt(int(fd), unix.SIOCOUTQ); err == nil {
			bytes = int64(queued)
		}
	})
	return bytes
}
