// Package replica replicates recordings and thumbnails across nodes and to an S3 bucket. A holder
// is a node, or the bucket, that stores a replica. The replicated state records which holder has
// which replica. Each node fetches or removes replicas to reach the configured number.
//
// A recording is identified by its session, the UUID of the broadcast or upload. A replica is
// registered when its broadcast ends, updated when it has been completed from other nodes, and
// unregistered when it is removed. A running broadcast causes no writes to the state. Missing
// segments are found by comparing indexes, and are added as further runs (see recording.PlanMerge).
// A node removes its replica only if enough other replicas are complete and their holders have just
// confirmed that they contain all of its segments. The last replica is never removed.
//
// An S3-compatible bucket can be a holder, named "s3". One node uploads each recording, and
// finishes with a manifest of block checksums. If no node has a recording, any node reads it from
// the bucket block by block. Once a day, one node compares the bucket with the state.
//
// The caller runs Run and RunArchive on a goroutine each, and the transport calls Handle for each
// stream. A recording that the state does not mention is never deleted.
package replica
