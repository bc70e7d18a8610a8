// Package swarm tracks the peers of each swarm and decides which of them receive a peer's
// connection offers. Peers on the same network are preferred, so that a segment enters that network
// only once. Some offers always go to other peers, so that no group is isolated.
//
// The package has no I/O, clock or goroutines: it takes the time and a peer's message, and returns
// the messages to send. It is not safe for concurrent use. It stores no addresses (see Place) and
// forgets a peer that has left.
package swarm
