// Package ldsig creates and verifies RsaSignature2017 linked-data signatures, which PeerTube and
// Mastodon put on activities that other servers forward. The activity is converted to RDF,
// canonicalized with URDNA2015, and signed with SHA-256 and RSA. The package also defines the
// JSON-LD vocabulary of outgoing objects (Context).
//
// A signature covers RDF statements, not bytes, and the statements depend on the document's
// @context. A forwarder could change the context so that the signed statements appear under other
// names, and put unsigned values under the names that Shoal reads. A document therefore verifies
// only if all of its terms are defined and every known term has its expected meaning. The JSON can
// then be read as it is.
//
// The package does no I/O. Contexts are embedded, and a document that refers to any other context
// is rejected. Size, depth, the number of statements and the work of URDNA2015 are limited.
package ldsig
