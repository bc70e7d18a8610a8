// Package httpsig creates and verifies HTTP signatures with RSA and SHA-256. It implements
// draft-cavage-http-signatures as PeerTube uses it (peertube-crypto.ts and
// middlewares/activitypub.ts). It also verifies the signatures of RFC 9421, which Mastodon
// sends when one of the draft is refused.
//
// The package does no I/O and stores no keys. Keys come from a KeySource, and the time comes from
// the caller. Headers that the signature does not cover are not trusted.
package httpsig
