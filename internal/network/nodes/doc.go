// Package nodes tracks the soft state that cluster nodes share outside Raft (load, temperature,
// memory, disk space, live streams and viewers), and combines it into an overview of the cluster.
//
// A Board is the table of all nodes' statuses, not the hardware. Board.Run takes the local
// measurements. The caller carries the encoded state between nodes. State from other nodes is
// bounded when it is decoded.
package nodes
