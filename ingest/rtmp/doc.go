// Package rtmp accepts RTMP encoders at rtmp://HOST:1935/live/KEY. It passes the stream key to an
// Open function for checking, and converts the encoder's messages to ingest.Announcement and
// ingest.Packet.
//
// Each connection has a reading and a writing goroutine and, while it publishes, a third that waits
// for the session to end. Shutdown waits for all of them. Only the reading goroutine calls the
// Session.
//
// Package ingest/limit admits connections and throttles wrong keys, ingest/guard handles chunks and
// timeouts, and ingest/flv parses media. The RTMP library, yutopp/go-rtmp, sits behind a small
// interface and sees only commands. It does not compile on 32-bit platforms, which use a built-in
// replacement (builtinRTMP) that needs one goroutine instead of two. Stream keys are never logged.
package rtmp
