// Package socket serves players' WebSocket connections (RFC 6455) to the tracker. The tracker
// introduces viewers to each other for peer-to-peer delivery. One node hosts all swarms (see
// tracker/swarm), so that viewers on different nodes can find each other. The other nodes forward
// their players' messages to the host node and relay the replies. If the host node changes, the
// swarms form again with the players' next announces.
//
// Each player connection has one goroutine, and a second goroutine during writes. Each connection
// from a forwarding node has two goroutines. Run starts one more and stops them all. Viewers are
// not identified, and their addresses are never logged or forwarded.
package socket
