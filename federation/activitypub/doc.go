// Package activitypub parses, builds and validates ActivityPub objects and activities in PeerTube's
// dialect. It also defines the URLs of local objects, and parses Mastodon's variants.
//
// The package does no I/O and reads no clock. It does not depend on the catalog. Instead, callers
// fill in the Builder's input structs, whose names end in Facts (such as VideoFacts). Remote values
// are not sanitized. Text may contain HTML, and an ID is untrusted until the caller has compared
// its host with the signer's host.
//
// A remote document is read in two steps. Decode accepts every form in common use and drops what it
// cannot use. Rules then checks whether the remainder is valid by PeerTube's rules.
package activitypub
