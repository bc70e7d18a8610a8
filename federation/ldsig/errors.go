package ldsig

import "errors"

// Document errors, for use with errors.Is.
var (
	// ErrUnsigned means that the document has no RsaSignature2017 signature.
	ErrUnsigned = errors.New("document has no RsaSignature2017 signature")
	// ErrMalformed means that the document is not a JSON object or its signature cannot be parsed.
	ErrMalformed = errors.New("malformed document")
	// ErrTooLarge means that the document exceeds a limit on size, depth, statements or work.
	ErrTooLarge = errors.New("document is too large or complex to verify")
	// ErrContext means that the @context is not embedded or redefines a known term.
	ErrContext = errors.New("unsupported @context")
	// ErrUndefined means that no context defines a term or value, so a signature would not cover
	// it.
	ErrUndefined = errors.New("not covered by the signature because no context defines it")
	// ErrSignature means that the signature does not match the key and the document.
	ErrSignature = errors.New("invalid linked data signature")
)
