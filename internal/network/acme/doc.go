// Package acme obtains and renews TLS certificates with ACME (RFC 8555), using the CertMagic
// library. Accounts, keys and pending challenges are in the replicated state. As a result, all
// nodes serve the same certificate, only one node renews it, and any node can answer a challenge.
//
// Challenges arrive on the node's own HTTP and HTTPS listeners. Close stops CertMagic's goroutines,
// except for one rate limiter per account.
package acme
