// Package httpd owns how the node speaks HTTP: the server and its limits, what stands around every handler, and the one
// way to answer an error.
//
// Serve and ServeQUIC run in their caller's goroutine; net/http, the front before it (see Direct) and http3 start one for each
// connection or request, and Shutdown returns when all of them have ended or its context has. It never knows a route (internal/app
// puts the mux together), never opens a socket (see internal/network/listen), and never logs a viewer's address, path or query.
package httpd
