// Package follows stores follow relationships between instances. An incoming follow is a remote
// actor following this instance or one of its accounts or channels. An outgoing follow is this
// instance following a remote actor. The incoming follows determine the audience of outgoing
// activities. The package also stores the domain by which remote instances know this instance.
//
// The package does no network I/O. Callers authenticate requests and notify the other side. Local
// actors are stored by name, never by URL.
package follows
