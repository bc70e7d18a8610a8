// Package publish renders local content as ActivityPub documents. Catalog rows become objects, and
// change log entries become activities. It also stores the key with which all local actors sign.
// Package federation/delivery does the sending.
//
// Private, internal, password-protected and remote videos are never rendered. Unlisted videos can
// be fetched by ID but are not announced.
//
// Package federation explains the terms in exported names.
package publish
