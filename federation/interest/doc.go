// Package interest makes the instance follow the remote channels that local users subscribe to. The
// instance follows each channel once, from the first subscription until the last one ends, so
// subscribers stay anonymous and activities arrive once. A channel needs no follow if its whole
// instance is followed.
//
// The work is derived from the replicated state alone, which also repairs earlier failures. An
// unreachable instance is retried with backoff, and an unanswered Follow is repeated daily. Follows
// that an admin created are never changed.
//
// On the leader, Run starts goroutines for its requests and waits for them.
package interest
