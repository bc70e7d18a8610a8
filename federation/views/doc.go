// Package views exchanges viewer counts with remote instances. It reports local viewers to a
// video's origin, and accepts reports about local and remote videos.
//
// PeerTube repeatedly sends one View activity per viewer. In Shoal a View represents a numbered
// slot instead of a person. The first few slots are sent individually, because PeerTube counts
// individual View activities. The first slot's View also carries the number of additional viewers,
// in a field that other Shoal instances understand. A large audience thus costs no more activities
// than a dozen viewers.
//
// Remote counts are limited per sender. They are kept in memory and shared between nodes through
// internal/network/nodes. Views that must be stored go to the same counter as local views.
//
// Run must be called on every node, since each reports its own viewers. It starts a bounded number
// of goroutines, one per host, and waits for them. Viewers' identities are never sent or stored.
package views
