// Package publish renders the current catalog rows as ActivityPub objects, and change log entries
// as activities. It also stores the key with which all local actors sign. Package
// federation/delivery does the sending.
//
// Private, internal, password-protected and remote videos are never rendered. Unlisted videos can
// be fetched by ID but are not announced.
package publish
