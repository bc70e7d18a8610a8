// Package health is the one model of whether Shoal does what it has been asked to do.
//
// Everything that an owner turns on is a promise, and its feature declares a [Check] for it. A check
// compares what should happen with what was observed, and returns one [Result] for each promise that
// it knows. A [Monitor] runs a node's checks, and a [Merger] combines the results of several nodes.
// The studio, the overview, the alerts, the heartbeat, the metrics and a broadcast's summary read
// those results. docs/design/health.md has the rules, and the steps for adding a check.
//
// Silence never counts as health. A check says Good only about what it has observed, and the Monitor
// makes the results of a check that fails or hangs Unknown.
package health
