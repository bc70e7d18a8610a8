// Package follows stores follow relationships between instances: the remote actors that follow this
// instance, its accounts and its channels, and the actors that this instance follows. They
// determine the audience of outgoing activities. It also stores the name by which remote instances
// know this one.
//
// The package does no network I/O. Callers authenticate requests and notify the other side. Local
// actors are stored by name, never by URL.
package follows
