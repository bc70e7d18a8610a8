package linemeter

import (
	"math"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// tcpConn implements Conn. It needs Linux 4.19.
type tcpConn struct{ raw syscall.RawConn }

func (c tcpConn) Stats() (stats Stats, ok bool) {
	// Control fails for a closed connection, and ok then stays false.
	_ = c.raw.Control(func(fd uintptr) {
		tcp, err := unix.GetsockoptTCPInfo(int(fd), unix.IPPROTO_TCP, unix.TCP_INFO)
		if err != nil {
			return
		}
		ok = true
		stats = Stats{
			Written: int64(tcp.Bytes_sent-tcp.Bytes_retrans) + int64(tcp.Notsent_bytes),
			Acked:   int64(tcp.Bytes_acked),
			Unsent:  int64(tcp.Notsent_bytes),
			Sacked:  int64(tcp.Sacked) * int64(tcp.Snd_mss),
			RTT:     time.Duration(tcp.Rtt) * time.Microsecond,
			MinRTT:  time.Duration(tcp.Min_rtt) * time.Microsecond,
		}
	})
	return stats, ok
}

// SetMaxRate uses TCP's own pacing, which works with any congestion controller and queue.
func (c tcpConn) SetMaxRate(bitRate int64) {
	bytesPerSecond := -1 // no limit
	if bitRate > 0 {
		bytesPerSecond = int(min(bitRate/8, math.MaxInt32))
	}
	// Both calls fail only for a closed connection.
	_ = c.raw.Control(func(fd uintptr) {
		_ = unix.SetsockoptInt(int(fd), unix.SOL_SOCKET, unix.SO_MAX_PACING_RATE, bytesPerSecond)
	})
}
