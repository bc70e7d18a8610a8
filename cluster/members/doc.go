// Package members stores cluster membership in the replicated state: the nodes with their roles and
// addresses, the join tokens, and the certificate authority (CA) with its encrypted key.
//
// Raft's configuration determines which nodes vote, and the transport tracks which nodes are
// reachable.
package members
