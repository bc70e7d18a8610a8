// Package simulation tests the path from an encoder to a replay under random faults, on a fake clock.
// Only the Raft log and the network are simulated. The catalog, claims, relay, segmenter, recorder,
// replicas and retention are the real ones, and write real files.
//
// TestBoardAndServer and TestPromises instead run whole nodes in network namespaces and in real time,
// because they check what the crew and a guest see through the API.
package simulation
