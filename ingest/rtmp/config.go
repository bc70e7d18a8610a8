package rtmp

import (
	"time"

	"shoal/ingest/limit"
)

// Config holds the limits of a Server.
type Config = limit.Config

// readInterval is the interval at which reads from encoders are batched (see guard.Config). An
// encoder sends about 77 messages per second, and a wake-up costs far more than reading a message.
// With 20 streams, a 20 ms tick cuts the cost of ingest by a quarter, while 10 ms saves nothing. It
// adds 10 ms of latency on average. A stream that nobody watches is read every 100 ms.
const readInterval = 20 * time.Millisecond

// DefaultConfig returns the limits that all ingest protocols share.
func DefaultConfig() Config { return limit.DefaultConfig() }
