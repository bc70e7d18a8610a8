// Package control owns the way in for whoever has the machine: a socket in the data folder, <data>/shoal.sock, over which the
// command line asks a running node for what needs no log-in but the right to open the file (mode 0600).
//
// It speaks HTTP with JSON, so that every answer has a status and a text. Server starts the goroutines of net/http and ends
// them with Close. It never decides anything: it hands requests to a Node, and it never listens on a network.
package control
