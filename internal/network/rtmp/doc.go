// Package rtmp is an RTMP publishing client (Adobe's RTMP 1.0, December 2012). It follows the same
// sequence as OBS and ffmpeg: simple handshake, connect, releaseStream, FCPublish, createStream,
// publish, media, FCUnpublish and deleteStream.
//
// Dial starts one goroutine per connection, which reads the server's messages and answers pings.
// Close and Abort wait for it. Retrying and pacing are left to the caller. The client is
// deliberately written separately from the server, so that each exposes the other's mistakes.
package rtmp
