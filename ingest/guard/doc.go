// Package guard protects an RTMP library that was not designed for untrusted clients. The library
// gets a Conn instead of the socket.
//
// Conn implements the chunk stream (Adobe's "RTMP 1.0", section 5, cited as RTMP), with limits and
// deadlines:
//
//   - The handshake passes through if its first byte identifies RTMP.
//   - Chunks are reassembled within a per-connection memory budget, and memory is allocated only as
//     bytes arrive. The budget is small until the server accepts the publish request (Accept).
//   - Commands are decoded with limits and re-encoded for the library, each as one chunk. It sees
//     only commands that it knows, with the argument types that it expects. Known encoder mistakes
//     are corrected.
//   - Media bypasses the library, whose buffers are unbounded. It goes to the Watcher on the
//     reading goroutine, without a copy.
//   - Conn sends the acknowledgements, because the library does not see all the bytes that they
//     count.
//
// All work happens inside Read, Write and Close. The package does not log, parse media or authorize
// publishers.
package guard
