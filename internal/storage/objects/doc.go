// Package objects owns the way to a bucket of an S3-compatible object store: putting, resuming and verifying, reading by
// ranges, listing and removing what is under a prefix, and what went wrong in words that a person can act on.
//
// Requests go to the configured endpoint alone: a redirect is an error. It starts no goroutine of its own, never tries again
// by itself (whoever calls it knows when that is worth it), and never shows or logs a key.
package objects
