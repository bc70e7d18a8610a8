// Package httpsig creates and verifies HTTP signatures with RSA and SHA-256. It implements
// draft-cavage-http-signatures as PeerTube uses it (peertube-crypto.ts and
// middlewares/activitypub.ts). RFC 9421 is not supported. Mastodon accepts both, and signs with
// the draft first.
//
// The package does no I/O and stores no keys. Keys come from a KeySource, and the time comes from
// the caller. Headers that the signature does not cover are not trusted.
package httpsig
