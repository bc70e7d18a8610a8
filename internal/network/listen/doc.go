// Package listen opens the node's TCP listeners and UDP sockets, limits their connections, loads
// TLS certificates, and writes the file that lists the node's addresses.
//
// Only TCP.Divert and TCP.Split start goroutines: certificates are checked for changes during
// handshakes. Callers choose the addresses and implement the protocols above TLS.
package listen
