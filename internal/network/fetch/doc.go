// Package fetch is the HTTP client for untrusted remote hosts. It prevents server-side request
// forgery by refusing internal addresses. The check runs after name resolution and after every
// redirect. This host's own IPv6 network counts as internal. Responses are limited in size and
// time.
//
// The client adds no cookies or credentials, uses no proxy and caches nothing.
package fetch
