// Package state defines the API of the replicated state: commands, proposing, reading, schemas and
// versions. Packages that store replicated data, such as the catalog, define their commands and
// tables with it, and cluster/fsm applies them without importing those packages.
//
// # Rules for commands
//
// The same commands must produce the same state on every node and in every later version:
//
//   - A released Kind never changes. New behavior needs a new Kind with a higher version. The
//     corpus in cluster/fsm holds every Kind that was ever written to a log, and a test in
//     internal/app lists the encoding of each.
//   - A Kind or field that is added after a release belongs to a new command set
//     (Registry.AddSince), because older nodes must not receive commands that they cannot apply
//     during a rolling upgrade. The proposer needs a fallback for ErrNotYet (see Newest). Likewise,
//     a schema step is applied only once all nodes have it, so queries must tolerate its absence
//     (see TableReader and Tx.RequireTable).
//   - The proposer generates times, random values, UUIDs, hashes and keys, and puts them in the
//     command. Apply uses Tx.Now and Tx.NextID.
//   - A SELECT whose result is written must have an ORDER BY without ties. Apply must not use
//     floats in conditions, LIKE, random(), datetime('now'), changes() or implicit rowids.
//   - A failed precondition is a *Refusal, which is the same on every node and leaves the state
//     unchanged. Any other error stops the state machine, and means that the disk is full or broken
//     or that the program is too old for the command.
package state
