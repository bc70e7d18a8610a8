package httpd

import (
	"log/slog"
	"syscall"
)

const (
	// idleConnectionBytes is the memory of an idle HTTP/2 connection, the most expensive kind.
	idleConnectionBytes = 48 << 10
	// minIdleConnections lets all browsers of a venue, which share one address, connect at once.
	minIdleConnections = 1024
	// reservedFileDescriptors are the descriptors kept for recordings, the database and other
	// listeners.
	reservedFileDescriptors = 1024
)

// ConnectionLimits returns two limits that apply to each of a node's HTTP listeners. The first is
// the maximum number of connections. It is the configured value, reduced if there are too few file
// descriptors. The second is the number of idle connections that one client may keep. It is the
// number of connections that fit in an eighth of the memory budget, divided among the listeners,
// but at least 1024.
func ConnectionLimits(configured, listenerCount int, memoryBytes int64, log *slog.Logger) (limit, maxIdlePerClient int) {
	limit = configured
	// An idle connection is evicted only after a new connection has been accepted, so the process
	// must never run out of descriptors.
	var files syscall.Rlimit
	if syscall.Getrlimit(syscall.RLIMIT_NOFILE, &files) == nil {
		allowed := int(min(files.Cur, 1<<30))               // "unlimited" would overflow an int
		reserved := min(reservedFileDescriptors, allowed/4) // a low limit still leaves most for connections
		maximum := (allowed - reserved) / listenerCount
		if maximum < limit {
			log.Info("listen.max_connections is reduced to fit the open file limit", "max_connections", maximum, "open_files", allowed)
			limit = maximum
		}
	}
	fitInMemory := memoryBytes / 8 / idleConnectionBytes / int64(listenerCount)
	return limit, int(max(minIdleConnections, min(1<<30, fitInMemory))) // 1<<30 fits a 32-bit int
}
