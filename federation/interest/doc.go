// Package interest keeps the instance's follows in sync with users' subscriptions to remote
// channels. The instance follows each channel once, from the first subscription until the last one
// ends, so subscribers stay anonymous and activities arrive once. A channel needs no follow if its
// whole instance is followed.
//
// The follows to add and remove are computed from the replicated state alone, so each pass also
// repairs earlier failures. An unreachable instance is retried with backoff, and an unanswered
// Follow is repeated daily. Follows that an admin created are never changed.
//
// On the leader, Run starts goroutines for its requests and waits for them.
package interest
