package startup

import (
	"context"
	"errors"
	"log/slog"
	"net/http"
	"time"

	"shoal/cluster/session"
	"shoal/internal/sys/diskio"
	"shoal/internal/sys/retry"
)

// writableInterval is how often a read-only data directory is checked.
const writableInterval = time.Second

// ErrReadOnly is the reply to requests while a node cannot start because IsReadOnly is true.
var ErrReadOnly = errors.New("the disk that holds this node's data is read-only; the node starts when it is writable again")

// IsReadOnly reports whether a node has used the data directory, and its disk now refuses writes.
func IsReadOnly(dataDir string) bool { return diskio.IsReadOnly(session.CheckWritable(dataDir)) }

// AwaitWritable waits until a node's data directory is writable, or ctx ends. It also waits while the
// disk is unmounted for its repair, so that no new node starts in the empty mount point.
func AwaitWritable(ctx context.Context, dataDir string) error {
	for range retry.Every(ctx, writableInterval) {
		if session.CheckWritable(dataDir) == nil {
			return nil
		}
	}
	return ctx.Err()
}

// ReadOnlyHandler serves the recovery page, which then names the fault and says what to do.
func ReadOnlyHandler(alive http.HandlerFunc, log *slog.Logger) (http.Handler, error) {
	return waitingMux(ErrReadOnly, `{"waiting":true,"readOnly":true}`, alive, log)
}
