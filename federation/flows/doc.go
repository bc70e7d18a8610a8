// Package flows handles incoming activities and an admin's federation actions: follows in both
// directions, and announcements of remote videos.
//
// It stores nothing itself. It calls the packages that do, and queues the replies. Every handler is
// idempotent, because activities can arrive more than once. A host is never trusted about another
// host. Signatures must already have been verified.
package flows
