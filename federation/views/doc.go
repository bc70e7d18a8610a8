// Package views owns what instances tell each other of who watches: it tells the instance of a video that is watched here, and
// takes what others tell of ours, and of theirs.
//
// PeerTube sends a View for each viewer, again and again. Here a View stands for a place, not for a person: of so many viewers the
// first has place 1, whoever that is. A few places are told one by one, since that is what PeerTube counts; the first of them says for
// how many more it stands, which Shoal understands. So a crowd costs no more messages than a dozen.
//
// Whatever others say is bounded by who says it. It is in memory alone, and the nodes tell each other (internal/network/nodes); views
// that are to be kept go to who counts those of our own pages.
//
// Run is a goroutine, the caller's, on every node: each tells of its own viewers. It starts one for each host that it talks to, a
// bounded number, and waits for them. It never says who watches, nor keeps it.
package views
