// Package rollout is the node's side of appliance updates. It moves bundles to the helper and
// between nodes, updates a cluster one node at a time, and reports the node's health while a new
// version is on trial. A bundle is a signed system image, and the helper is the appliance's root
// process. Package update explains slots and trials.
//
// A rollout has no coordinator, because every node reboots. Its plan is in the replicated state.
// Each node waits for its turn, drives its own helper and records the outcome, so any node can show
// or cancel the rollout. A single node runs the same code.
package rollout
