// Package rest serves the HTTP API: PeerTube's routes under /api/v1, Shoal's own under
// /api/v1/shoal, and images under /lazy-static. One table of typed operations defines the routing,
// the access checks, the input validation and the OpenAPI document.
//
// The package does not serve media (see relay/hls) or pages. It never logs keys, tokens or a
// client's identity, and never stores an address that a client supplied.
package rest
