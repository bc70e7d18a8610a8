// Package actors resolves, fetches, validates and caches remote actors and their public keys. It
// also fetches other objects by ID, and accepts an object only if its own host serves it under that
// ID.
//
// The cache is in memory and bounded. Concurrent lookups of one actor share a fetch, which runs on
// the first caller's goroutine. Local actors are never fetched.
package actors
