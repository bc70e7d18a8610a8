// Package fetch owns the way out to other people's hosts: an HTTP client that reaches no internal address, whatever a name
// resolves to and wherever an answer leads, and whose answers are bounded in size and time. What is in this host's own network of IPv6
// counts as internal, too.
//
// It starts no goroutine beside net/http's own, one or two per open connection. It never sends cookies or credentials of its
// own, never uses a proxy, and keeps no answer.
package fetch
