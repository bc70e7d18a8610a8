// Package catalog is the instance's database of users and videos. It stores users, accounts,
// channels, videos, live streams, stream keys, broadcasts, logins and settings in the replicated
// state. Writes are commands that go through the Raft log. Reads use this node's database.
//
// The catalog holds no media (see internal/storage/blob) and checks no passwords (see
// internal/catalog/auth). Callers are responsible for authorization.
//
// A "live" is a live stream, and a "session" is one of its broadcasts, or one part of a broadcast
// that was split into several replays (see Rollover). In method and table names, "elsewhere" means
// on a remote instance, and "news" is the change log from which remote instances are notified (see
// News).
//
// A "withdrawal" is a change that takes content or access away (see package effect). A node without
// Raft quorum keeps some commands in its "offline queue", and the cluster applies them later, in a
// "merge" (see package offline). DESIGN.md defines the project's other terms.
//
// Each unexported type with Kind and Apply methods is a Raft command (see state.Command), and the
// Catalog method next to it validates the input and proposes it. A schema version is applied only
// once every node supports it, so queries must allow for a newer table being missing.
package catalog
