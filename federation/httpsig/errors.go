package httpsig

import (
	"errors"
	"net/http"
)

// What may be wrong with a request, for errors.Is. Each has one answer, see Status.
var (
	// ErrMalformed is a header that cannot be read: Signature, Digest or Date.
	ErrMalformed = errors.New("malformed signature")
	// ErrUnsigned is a request without a signature, or whose signature leaves out what it must cover.
	ErrUnsigned = errors.New("missing or incomplete request signature")
	// ErrAlgorithm is an algorithm other than rsa-sha256 and hs2019.
	ErrAlgorithm = errors.New("unsupported signature algorithm, use rsa-sha256")
	// ErrSkew is a date too far from now, or a signature whose time is over.
	ErrSkew = errors.New("signature date is out of range, check the system clock")
	// ErrDigest is a body that is not the one that was signed.
	ErrDigest = errors.New("body does not match its digest")
	// ErrHost is a request that was signed for another host.
	ErrHost = errors.New("request was signed for another host")
	// ErrKey is a key that may not be used: no RSA key, too short, too long, or somebody else's.
	ErrKey = errors.New("invalid key")
	// ErrKeyUnavailable is a key that could not be had now.
	ErrKeyUnavailable = errors.New("signer's key is temporarily unavailable")
	// ErrSignature is a signature that the key did not make over this request.
	ErrSignature = errors.New("invalid signature")
)

// Status gives the HTTP status for an error of this package: 400 for what cannot be read, 401 for what is missing or too
// late, 403 for what is wrong, 503 when the key may be had later, 500 for any other error, 200 for none.
func Status(err error) int {
	is := func(list ...error) bool {
		for _, e := range list {
			if errors.Is(err, e) {
				return true
			}
		}
		return false
	}
	switch {
	case err == nil:
		return http.StatusOK
	case is(ErrMalformed, ErrAlgorithm):
		return http.StatusBadRequest
	case is(ErrUnsigned, ErrSkew):
		return http.StatusUnauthorized
	case is(ErrDigest, ErrHost, ErrKey, ErrSignature):
		return http.StatusForbidden
	case is(ErrKeyUnavailable):
		return http.StatusServiceUnavailable
	}
	return http.StatusInternalServerError
}
