// Package control connects the command line to a running node, using JSON over HTTP on the Unix
// socket <data>/shoal.sock. The socket's permissions (0600) are the only authentication.
//
// Server passes each request to a Node and never listens on a network. Close stops its goroutines.
package control
