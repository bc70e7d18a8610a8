// Package views exchanges viewer counts with remote instances. It reports local viewers to a
// video's origin, and accepts reports about local and remote videos.
//
// PeerTube repeatedly sends one View activity per viewer. Shoal does that for at most twelve
// viewers of a video, each of whom has a numbered slot. Separate Views are needed because PeerTube
// counts each View as one viewer. The first slot's View also carries the number of additional
// viewers, in a field that other Shoal instances understand. A large audience thus costs no more
// activities than a dozen viewers.
//
// Remote counts are limited per sender. They are kept in memory and shared between nodes through
// internal/network/nodes. A remote view of a local video is added to its stored view count, like a
// local view.
//
// Run must be called on every node, because each node reports its own viewers. It starts a bounded
// number of goroutines, one per host, and waits for them. Viewers' identities are never sent or
// stored.
package views
