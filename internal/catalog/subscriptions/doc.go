// Package subscriptions stores local users' subscriptions to local and remote channels, and the
// secret token of each user's subscription feed.
//
// A channel is identified by its catalog name, "name" or "name@host". Triggers delete a
// subscription with its user or its local channel, so this package's tables must be registered
// after the catalog's. A subscription to a remote channel remains even if the catalog has nothing
// from that channel, and the channel's URL is stored for as long as it has a subscriber.
//
// The package does no network I/O. Subscriptions are private: other users see only the number of
// subscribers.
package subscriptions
