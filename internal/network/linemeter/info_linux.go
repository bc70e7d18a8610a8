package linemeter

import (
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// readInfo returns false if the connection is closed. It needs Linux 4.19.
func readInfo(c syscall.RawConn) (i info, ok bool) {
	// Control fails for a closed connection, and ok then stays false.
	_ = c.Control(func(fd uintptr) {
		tcp, err := unix.GetsockoptTCPInfo(int(fd), unix.IPPROTO_TCP, unix.TCP_INFO)
		if err != nil {
			return
		}
		ok = true
		i = info{
			written: int64(tcp.Bytes_sent-tcp.Bytes_retrans) + int64(tcp.Notsent_bytes),
			acked:   int64(tcp.Bytes_acked),
			sacked:  int64(tcp.Sacked) * int64(tcp.Snd_mss),
			rtt:     time.Duration(tcp.Rtt) * time.Microsecond,
			minRTT:  time.Duration(tcp.Min_rtt) * time.Microsecond,
		}
	})
	return i, ok
}
