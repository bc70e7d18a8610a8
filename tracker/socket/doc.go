// Package socket serves players' WebSocket connections (RFC 6455) to the tracker. So that viewers
// on different nodes can find each other, every node forwards its players' messages to the same
// coordinating node and relays the replies. If the coordinator changes, swarms form again as
// players next announce.
//
// Each connection has one goroutine, and a second while it is being written to. Each forwarding
// node has two. Run starts one more and stops them all. Viewers are not identified, and their
// addresses are never logged or forwarded.
package socket
