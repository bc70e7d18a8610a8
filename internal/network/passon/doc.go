// Package passon owns how an HTTP request that this node cannot answer is passed on to another node of the cluster, and how
// one that was passed on to here is answered: HTTP/1.1 (RFC 9112) over a stream between the two, one stream for each request.
//
// The other node is told the method, the address, the viewer's host and the headers that the request has end to end, within
// bounds, and judges the request itself as it would any other. It is never told who asks: no address of a viewer goes over.
// A request goes one step: one that came over a stream is not passed on again, and nothing that a viewer sends can look like
// that.
//
// Serve starts one goroutine, and one for each stream; it waits for all. It never decides which node is asked, never tries
// a second one once a body has been read, and keeps nothing.
package passon
