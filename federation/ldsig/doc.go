// Package ldsig creates and verifies RsaSignature2017 linked-data signatures, which let servers
// forward each other's activities. PeerTube and Mastodon use them. The activity is converted to
// RDF, canonicalized with URDNA2015, and signed with SHA-256 and RSA. The package also defines the
// JSON-LD vocabulary of outgoing objects (Context).
//
// A signature covers RDF statements, not bytes, and the statements depend on the document's
// @context. A forwarder could change the context so that the signed statements appear under other
// names. It could then put unsigned values under the names that Shoal reads. A document therefore
// verifies only if all of its terms are defined and every known term has its expected meaning. A
// verified document can then be read as plain JSON.
//
// The package does no I/O. Contexts are embedded, and a document that refers to any other context
// is rejected. Size, depth, the number of statements and the work of URDNA2015 are limited.
package ldsig
