// Package objects is a client for an S3-compatible bucket. It provides resumable, verified uploads,
// range reads, listing and deletion by prefix, and errors that tell the operator what to do.
//
// Requests go only to the configured endpoint, and a redirect is an error. Retries are left to the
// caller. Access keys and secret keys never appear in errors or logs.
package objects
