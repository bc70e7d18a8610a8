// Package rest implements the PeerTube-compatible REST API under /api/v1. It also serves images
// under /lazy-static, and Shoal's own routes under /api/v1/shoal, such as those of the studio (the
// broadcaster's dashboard). It is built on package internal/api. Other packages declare their own
// routes with internal/api, and API.Mount adds those routes.
//
// Options holds the services that the handlers call, and documents each of them.
//
// Each file lists the routes of one area in an Operations method, and their handlers follow. A
// handler receives the request, the decoded query and the decoded body. The type None means that
// the route has no query or no body. Before the handler runs, package api validates the query and
// body, and checks the route's Access. It also loads the resource that {id} names in the path (the
// route's Subject) into a field such as call.Video. Replies are types of package shape, and a
// method such as accountOf converts a stored value to its reply.
//
// The package does not serve media (see relay/hls) or pages. It never logs keys, tokens or a
// client's identity, and never stores a URL that is built from a request's Host header.
package rest
