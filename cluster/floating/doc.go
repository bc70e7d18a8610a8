// Package floating keeps one IP address on one healthy node of a cluster, and moves it when that
// node fails.
//
// The election does not use Raft, because the survivor of two nodes has no quorum. Nodes exchange
// their status over the cluster's transport, and the best candidate takes the address if no node
// holds it. Two checks outside that exchange prevent duplicates on a network:
//
//   - A candidate first probes for the address with ARP or NDP, and waits while any device answers.
//   - The address has a short lifetime in the kernel, so it expires if its node crashes or hangs.
//
// During a network partition, one node on each side holds the address. When the partition heals,
// the holder with the most live streams keeps the address.
package floating
