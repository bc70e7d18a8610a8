package rtmp

import (
	"crypto/tls"
	"net"
	"time"
)

// readIntervalFor returns the interval at which conn is read, or 0 to read it without pauses. TLS
// connections are read without pauses. The guard pauses after every short read, and a TLS read
// returns only one record even if more have arrived. Because ffmpeg sends each RTMP chunk in its
// own record, the guard would pause after every chunk.
func readIntervalFor(conn net.Conn) time.Duration {
	if _, ok := conn.(*tls.Conn); ok {
		return 0
	}
	return readInterval
}
