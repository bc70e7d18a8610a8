// Package rest serves PeerTube's routes under /api/v1, images under /lazy-static, and the routes
// under /api/v1/shoal that share their state, such as the studio's. It is built on package
// internal/api, and API.Mount adds the routes that features declare with that package.
//
// The package does not serve media (see relay/hls) or pages. It never logs keys, tokens or a
// client's identity, and never stores an address that a client supplied.
package rest
