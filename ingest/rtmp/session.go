package rtmp

import (
	"shoal/ingest"
)

// Open is an alias for [ingest.Open].
type Open = ingest.Open

// Session is an alias for [ingest.Session].
type Session = ingest.Session
