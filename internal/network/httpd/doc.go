// Package httpd provides the node's HTTP server, its limits, the middleware around every handler,
// and the common error response.
//
// Serve and ServeQUIC block. Each connection or request runs on a goroutine of net/http, http3 or
// the fast path in front of net/http (see Direct). Shutdown returns when all of these goroutines
// have ended or its context is done.
//
// Package internal/app supplies the routes, and internal/network/listen supplies the sockets. A
// viewer's address, path and query are never logged.
package httpd
