package ldsig

import "errors"

// What may be wrong with a document, for errors.Is.
var (
	// ErrUnsigned is a document without a signature of type RsaSignature2017.
	ErrUnsigned = errors.New("document has no RsaSignature2017 signature")
	// ErrMalformed is a document that is no JSON object, or whose signature cannot be read.
	ErrMalformed = errors.New("malformed document")
	// ErrTooLarge is a document beyond the bounds of size, depth, statements or work.
	ErrTooLarge = errors.New("document is too large or complex to verify")
	// ErrContext is a @context that is not embedded here, or that changes what a known name means.
	ErrContext = errors.New("unsupported @context")
	// ErrUndefined is a name or a value that no context defines and that a signature would not cover.
	ErrUndefined = errors.New("not covered by the signature because no context defines it")
	// ErrSignature is a signature that the key did not make over this document.
	ErrSignature = errors.New("invalid linked data signature")
)
