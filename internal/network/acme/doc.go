// Package acme owns certificates that a public authority gives the instance by ACME (RFC 8555): when one is asked for and
// renewed, and where accounts, keys and open challenges are kept: in the replicated state, so that all nodes serve the same
// certificate, one of them renews it, and any of them answers the authority's question.
//
// It starts the goroutines of certmagic, which Close ends but for one per account that paces requests. It never opens a socket: challenges come in over the node's own
// HTTP and HTTPS.
package acme
