// Package nodes tracks the status of a cluster's nodes and assigns viewers to them. A status covers
// load, temperature, memory, disk space, live streams and viewers. It is soft state: nodes share it
// in heartbeats, outside Raft.
//
// A Board is the table of all nodes' statuses, not the hardware. Board.Run takes the local
// measurements. The caller carries the encoded state between nodes. Sizes and values from other
// nodes are checked against limits during decoding.
package nodes
