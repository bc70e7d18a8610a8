// Package replica replicates recordings and thumbnails across nodes and to an S3 bucket. A holder
// is a node, or the bucket, that stores a replica. The replicated state records which holder has
// which replica. Each node fetches or removes replicas to reach the configured number.
//
// A recording is identified by its session, the UUID of the broadcast or upload. A replica is
// registered in the replicated state when its broadcast ends. The record is updated when missing
// segments have been fetched from other nodes, and deleted when the replica is removed. A running
// broadcast causes no writes to the state. Missing segments are found by comparing indexes, and are
// added as further runs, the files that make up a recording (see recording.PlanMerge). A node
// removes its replica only if enough other replicas are complete. Immediately before the removal,
// it verifies that those replicas contain every local segment. The last replica is never removed.
//
// An S3-compatible bucket can be a holder, named "s3". One node uploads each recording, followed by
// a manifest of block checksums. If no node has a recording, any node reads it from the bucket
// block by block. Once a day, one node compares the bucket with the state.
//
// Local files are verified while they are played, and repaired from another holder. Manager.Check
// reports that damage and missing replicas, and Manager.OnlyCopies what depends on a single holder.
//
// The caller starts Manager.Run and Manager.RunArchive in separate goroutines, and the cluster's
// transport calls Manager.Handle for each incoming QUIC stream. Package lifecycle decides which
// recordings may be deleted.
package replica
