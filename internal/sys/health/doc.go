// Package health is the one model of whether Shoal does what it has been asked to do.
//
// Everything that an owner turns on is a promise, and its feature declares a [Check] for it. A check
// compares what should happen with what was observed, and returns one [Result] for each promise that
// it knows. A [Monitor] runs a node's checks, and a [Merger] combines the results of several nodes.
// The studio, the overview, the alerts, the heartbeat, the metrics and a broadcast's summary read
// those results. See docs/design/health.md.
//
// Silence never counts as health. A check says Good only about what it has observed, and the Monitor
// makes the results of a check that fails or hangs Unknown.
//
// # Adding a check
//
//  1. Declare the check and its reasons in a file named check.go beside the feature. The check reads
//     what the feature has recorded in memory. It must not wait for the thing that it checks.
//  2. Pass it to n.checks.Add in internal/app, even if the feature is off on this node.
//  3. Add "problem.CODE.title" and "problem.CODE.advice" for each reason to problems.json in every
//     locale, and "<!-- help: problem.CODE -->" to the section of the manual that answers it.
//  4. Add a case to TestEveryCheck in internal/app, which breaks and repairs the real thing.
package health
