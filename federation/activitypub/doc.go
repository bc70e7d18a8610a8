// Package activitypub parses, builds and validates ActivityPub objects and activities in PeerTube's
// dialect, and defines their URLs. It also parses Mastodon's variants.
//
// The package does no I/O and reads no clock. It does not know the catalog: callers fill in the
// Builder's inputs, the types whose names end in Facts, from their rows. Remote values are not
// sanitized. Text may contain HTML, and an ID is untrusted until the caller has compared its host
// with the signer's.
//
// A remote document is read in two steps. Decode accepts every form in common use and drops what it
// cannot use. Rules then checks whether the remainder is valid by PeerTube's rules.
package activitypub
