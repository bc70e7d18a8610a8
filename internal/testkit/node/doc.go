// Package node builds cmd/shoal and runs it for tests, in temporary directories and on ephemeral
// loopback ports. A node can have its own disk, which a test can fill up or freeze. Tests see only
// what an operator could see: JSON replies, metrics, the log, memory use and CPU time.
//
// Each Node and each Disk runs a process, which is stopped no later than the end of the test. A
// node that does not exit cleanly fails the test.
package node
