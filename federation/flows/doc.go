// Package flows dispatches incoming activities and implements the follow protocol. It handles
// follows in both directions, announcements of remote videos, and an admin's follow actions.
//
// It stores nothing itself. It calls the packages that own the data, and queues the replies. Every
// handler is idempotent, because activities can arrive more than once. A host is trusted only for
// objects whose IDs are on that host. Signatures must already have been verified.
//
// Package federation explains the terms in exported names.
package flows
