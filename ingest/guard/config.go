package guard

import "time"

// Config holds the configurable limits of a connection. The other limits are constants.
type Config struct {
	// PublishTimeout is the maximum time from New until Accept authorizes the publisher, including
	// the handshake. Receiving data does not extend it.
	PublishTimeout time.Duration
	// IdleTimeout is how long an accepted encoder may send no media. The timeout is extended while
	// an incomplete message keeps arriving at 16 KiB/s (minRate) or faster.
	IdleTimeout time.Duration
	// Tick is the read batching interval, or 0 for no batching. An accepted encoder's socket is
	// read at multiples of this interval, so that all of a node's encoders are read in one wake-up.
	// If the Watcher is an Audience, the interval is five ticks while IsWatched returns false.
	Tick time.Duration
}

const (
	// minRate is the minimum rate, in bytes per second, at which an incomplete message holds off
	// the idle timeout. 128 kbit/s is slower than any uplink that can carry video.
	minRate = 16 << 10
	// unpublishTimeout is how long a client has to close its connection after it stops publishing.
	unpublishTimeout = 5 * time.Second
	// writeTimeout applies to each write. The server sends only a few hundred bytes, so a client
	// that does not read them is dead.
	writeTimeout = 5 * time.Second
	// lingerTimeout is how long a rejected client has to read the error.
	lingerTimeout = time.Second
	// maxLingerBytes is how many bytes are drained during that time: enough for both socket
	// buffers.
	maxLingerBytes = 4 << 20

	// handshakeSize is C0, C1 and C2 (RTMP, section 5.2).
	handshakeSize = 1 + 1536 + 1536
	// maxPreambleBytes is how many bytes a client may send before Accept. Real encoders publish
	// after 3,073 bytes of handshake and fewer than 2,000 bytes of commands.
	maxPreambleBytes = 256 << 10

	unauthenticatedBufferSize = 4 << 10  // read buffer size before Accept
	publisherBufferSize       = 32 << 10 // after Accept; larger messages bypass the buffer
)

// unauthenticatedLimits apply before Accept, when an encoder sends only small commands (connect,
// the largest, has about 300 bytes). Media may arrive then, but is never buffered.
var unauthenticatedLimits = memoryLimits{media: 64 << 10, other: 16 << 10, total: 32 << 10, initialSize: 1 << 10}

// publisherLimits apply after Accept. 4 MiB holds a keyframe at 30 Mbit/s or more, and the rest of
// the budget covers an interleaved audio message and command. The sender is authenticated, so a
// typical message is allocated at its full size up front.
var publisherLimits = memoryLimits{media: 4 << 20, other: 64 << 10, total: 4<<20 + 512<<10, initialSize: 256 << 10}
