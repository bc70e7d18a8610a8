package audience

import (
	"errors"
	"fmt"
	"time"
)

const (
	// HeartbeatInterval is the interval between a player's heartbeats. The REST API's configuration
	// announces it as views.videos.watchingInterval, and it matches PeerTube's default.
	HeartbeatInterval = 5 * time.Second
	// viewerTTL is how long a viewer counts after a heartbeat. It covers two intervals, so that
	// PeerTube's player may lose one heartbeat. Shoal's player sends only one heartbeat per two
	// intervals, and the extra second lets that one be late. A longer time would inflate the
	// listener hours of players that leave without notice.
	viewerTTL = 2*HeartbeatInterval + time.Second
	// minWatchTime is the watch time that counts as a view, PeerTube's default for
	// views.videos.count_view_after. A shorter video counts as viewed once more than half of it has
	// been watched (server/core/lib/views/shared/video-views.ts).
	minWatchTime = 10 * time.Second
	// viewDedupPeriod is the minimum time before a session's view can be counted again, PeerTube's
	// default for views.videos.view_expiration.
	viewDedupPeriod = time.Hour
	// limitWindow is the period of the per-address limits. The address hashes are discarded at the
	// end of each period.
	limitWindow = time.Minute
)

// Config limits the memory that unauthenticated clients can make the node use.
type Config struct {
	// MaxViewers limits the viewers of all videos together. Each uses about 150 bytes.
	MaxViewers int
	// MaxPerAddress limits the new viewers per minute from one address (for IPv6, one /64). The
	// address may send twelve times that many heartbeats per minute. A whole venue or provider may
	// share an address.
	MaxPerAddress int
	// Line recognizes the viewers on the Internet. If it is nil, all viewers are local.
	Line Line
}

// DefaultConfig returns limits for a board with 1 GB of memory.
func DefaultConfig() Config { return Config{MaxViewers: 100_000, MaxPerAddress: 500} }

// Validate reports all errors in c.
func (c Config) Validate() error {
	var errs []error
	if c.MaxViewers < 1 || c.MaxViewers > 10_000_000 {
		errs = append(errs, fmt.Errorf("max_viewers is %d: must be between 1 and 10,000,000", c.MaxViewers))
	}
	if c.MaxPerAddress < 1 || c.MaxPerAddress > 1_000_000 {
		errs = append(errs, fmt.Errorf("max_per_address is %d: must be between 1 and 1,000,000", c.MaxPerAddress))
	}
	return errors.Join(errs...)
}
