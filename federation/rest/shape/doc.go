// Package shape defines the JSON requests and replies of the HTTP API. PeerTube's types match
// PeerTube 6.3 field for field, and Shoal's own types are served under /api/v1/shoal/. Package
// internal/api/schema uses the struct tags to validate requests and to generate the OpenAPI
// document.
//
// A type whose name ends in Extra holds Shoal's additions to a PeerTube type, under the JSON key
// "shoal". A type whose name starts with Noticed is the part of a notification that describes its
// subject. One that ends in Asked is a query. A Deed is an audit log entry, and a Finding is a
// problem in an incoming stream. Mesh and Swarm describe peer-to-peer delivery of a live stream and
// of a replay.
package shape
