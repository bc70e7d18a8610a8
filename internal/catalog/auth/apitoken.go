package auth

import "strings"

// An API token is an access token with a prefix that names its scope. The stored hash covers the
// prefix, so a token with a changed prefix is unknown.
const (
	readOnlyPrefix = "shoal_ro_"
	fullPrefix     = "shoal_rw_"
)

// NewAPIToken returns a random API token. Package apitokens stores its hash.
func NewAPIToken(readOnly bool) string {
	if readOnly {
		return readOnlyPrefix + newToken()
	}
	return fullPrefix + newToken()
}

// TokenHash returns the form in which a well-formed token is stored.
func TokenHash(token string) string {
	d, _ := digestOf(token)
	return d.String()
}

// IsAPIToken reports whether an access token has the form of an API token.
func IsAPIToken(token string) bool { return IsReadOnly(token) || hasScope(token, fullPrefix) }

// IsReadOnly reports whether an access token has the form of a read-only API token.
func IsReadOnly(token string) bool { return hasScope(token, readOnlyPrefix) }

func hasScope(token, prefix string) bool {
	return len(token) == len(prefix)+tokenLength && strings.HasPrefix(token, prefix)
}
