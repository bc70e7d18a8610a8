// Package discover finds nodes on a local network with multicast DNS (RFC 6762), as the service
// _shoal._tcp (RFC 6763). Anyone can respond, so the results are untrusted and grant no access.
//
// While an Announcer runs, the mdns library has a goroutine per interface and address family. These
// end shortly after Run returns. Find waits for its own goroutines. The package sends only queries
// and responses, no unsolicited announcements.
package discover
