// Package site serves this instance's public federation documents. These are the NodeInfo and
// WebFinger discovery documents, and the ActivityPub actors, videos and collections. Browsers are
// sent to the corresponding web page.
//
// The package is read-only (see federation/inbox for incoming activities) and serves only what
// federation/publish renders. All of that is public, so requests are not authenticated.
//
// Package federation explains the terms in exported names.
package site
