package uplink

import (
	"time"

	"golang.org/x/sys/unix"
)

// isQueued reports whether a TCP socket has data that it cannot send yet, or whether its recent data
// has waited in the network.
func isQueued(fd uintptr) bool {
	info, err := unix.GetsockoptTCPInfo(int(fd), unix.IPPROTO_TCP, unix.TCP_INFO)
	if err != nil {
		return false
	}
	idle := time.Duration(info.Last_data_sent) * time.Millisecond
	delay := (time.Duration(info.Rtt) - time.Duration(info.Min_rtt)) * time.Microsecond
	return info.Notsent_bytes > 0 || idle < adjustInterval && delay > maxQueueDelay
}

func limitUnsent(fd uintptr) {
	_ = unix.SetsockoptInt(int(fd), unix.IPPROTO_TCP, unix.TCP_NOTSENT_LOWAT, 64<<10) // best effort
}
