// Package cluster owns a node's part in what the cluster agrees on: a Node brings commands into raft's log (logstore), has
// them applied to the state (fsm), and lets the state be read. A single node is a cluster of one voter: the same code path.
//
// Open starts raft's goroutines and one that follows it, and Close ends them; a proposal has a goroutine until its outcome is
// known. Nothing here writes on behalf of what is idle. A node without a Link wakes up once a second, one with a Link and no
// others some four times; several nodes send each other raft's heartbeats.
//
// It never ends the process: when the log or the state breaks, or the disk is full, proposals are refused with the reason,
// what can still be read is read, and media, which does not pass here, goes on. It knows no command but those of fsm.
//
// # Files
//
// In the folder cluster of the data folder: node.json (the node's ID, made once), log.db (the log, raft's own values, and
// the snapshot's reference) and state.db (the state). They belong together: Open refuses a log that lost its end, and a
// state that is older than what the log begins with.
//
// A node of several that has lost what it had promised the others is a danger to them: it must not come back under its name,
// also not with a backup. node.json keeps that there was a log, and Open says what to do.
//
// # Several nodes
//
// A change proposed on any node goes to the leader, and its result comes from the state of the node where it was proposed.
// Each carries a stamp: a nonce, and the term in which the leader was asked. In another term it is void on all nodes. So a
// node that has seen a later leader commit something knows what became of its own changes: they are in its state, or will be
// nowhere, and are brought to the new leader. Only a node that sees no majority in time has to say that it does not know.
//
// Read gives what this node has; Consistent before it makes that linearizable.
//
// A node whose writes do not come back, or whose log or state broke, cuts its Link's raft layer: its heartbeats would keep it
// the leader for ever. The services of the Link go on.
//
// # A full disk
//
// While less than Config.Reserve is free, only essential commands (state.Registry.MarkEssential) are accepted. If other files
// take the rest too, the node shrinks its ballast file, so that it can still start and write. When that is used up, the log
// and the state wait and try again, at most a second apart: nothing needs a restart. Whoever fills the disk
// with something else (recordings) should stop well before. A node that leads others gives leadership to a voter with room.
//
// # What raft does when a write fails
//
// It panics if a term cannot be kept or a committed entry cannot be read, in goroutines of its own. The guards between it
// and the log let it see neither: they wait for room, or end that one goroutine and keep the reason (Node.Err).
package cluster
