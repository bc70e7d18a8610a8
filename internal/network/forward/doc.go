// Package forward proxies HTTP requests between the nodes of a cluster. Proxy sends a request to
// another node, and Server handles it there. Each request uses HTTP/1.1 (RFC 9112) on its own QUIC
// stream.
//
// The other node receives the method, the URL, the requested host and the end-to-end headers,
// within size limits. It authorizes the request like any other request. It never receives the
// viewer's address. A proxied request is not proxied again, and a viewer cannot make a request look
// proxied.
//
// The caller chooses the node. No second node is tried once the body has been read. Serve runs a
// goroutine for each stream and waits for those goroutines before it returns.
package forward
