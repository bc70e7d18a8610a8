// Package shape defines the JSON requests and replies of the HTTP API. PeerTube's types match
// PeerTube 6.3 field for field, and Shoal's own types are served under /api/v1/shoal/. Package
// internal/api/schema uses the struct tags to validate requests and to generate the OpenAPI
// document.
//
// Type names follow three patterns:
//
//   - XExtra holds Shoal's additions to PeerTube's X, under the JSON key "shoal".
//   - NoticedX describes the subject of a notification.
//   - XAsked holds query parameters.
package shape
