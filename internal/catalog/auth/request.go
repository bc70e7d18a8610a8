package auth

import (
	"net/http"
	"net/url"
	"strings"
	"time"
)

const (
	accessCookie  = "shoal_access"
	refreshCookie = "shoal_refresh"
	// plainSuffix is appended to the names of both cookies to form the names of their plain HTTP
	// copies. The copies are needed because a node on a local network serves HTTP and HTTPS on one
	// host. After a login over HTTPS, a browser neither sends the Secure cookies over HTTP nor lets
	// an HTTP response replace them. Without the copies, logging in over HTTP would then fail.
	plainSuffix = "_http"
	// refreshPath is the only path to which the browser sends the refresh cookie.
	refreshPath = "/api/v1/shoal/session"
)

// AccessTokenFromRequest returns a request's access token, or "" if there is none. It reads the
// Authorization header (RFC 6750, section 2.1). Without a bearer token, it reads the web UI's
// cookie. To prevent cross-site request forgery, the cookie is accepted for methods other than GET
// and HEAD only if the request is same-origin.
func AccessTokenFromRequest(r *http.Request) string {
	if token, ok := BearerToken(r); ok {
		return token
	}
	return fromCookie(r, accessCookie)
}

// BearerToken returns the token in the Authorization header. It returns false for any other scheme,
// such as the Basic credentials that a browser sends to a proxy in front of the node.
func BearerToken(r *http.Request) (token string, ok bool) {
	scheme, token, _ := strings.Cut(r.Header.Get("Authorization"), " ")
	if !strings.EqualFold(scheme, "Bearer") {
		return "", false
	}
	return strings.TrimSpace(token), true
}

// RefreshTokenFromRequest returns the refresh token from the web UI's cookie, under the same rule
// as AccessTokenFromRequest.
func RefreshTokenFromRequest(r *http.Request) string { return fromCookie(r, refreshCookie) }

// fromCookie returns the value of a cookie or, over plain HTTP, of its copy (see plainSuffix). It
// returns "" if the request fails isSameOrigin.
func fromCookie(r *http.Request, name string) string {
	c, err := r.Cookie(name)
	if err != nil && !isSecure(r) { // over HTTPS, the copy may belong to another login
		c, err = r.Cookie(name + plainSuffix)
	}
	if err != nil {
		return ""
	}
	if !isSameOrigin(r) {
		return ""
	}
	return c.Value
}

// isSameOrigin reports whether a request is read-only or comes from a page of this node. Browsers
// report a request's origin (Fetch Metadata, section 2.3; RFC 6454, section 7.3), and pages cannot
// forge it. A client that reports no origin is not a browser and should not use cookies.
func isSameOrigin(r *http.Request) bool {
	if r.Method == http.MethodGet || r.Method == http.MethodHead {
		return true
	}
	if site := r.Header.Get("Sec-Fetch-Site"); site != "" { // sent only over TLS or to loopback
		return site == "same-origin"
	}
	origin, err := url.Parse(r.Header.Get("Origin"))
	return err == nil && origin.Host != "" && strings.EqualFold(origin.Host, r.Host)
}

// SetCookies stores a login in the browser's cookies.
func SetCookies(w http.ResponseWriter, r *http.Request, p TokenPair) {
	setCookie(w, r, accessCookie, "/", p.Access, p.AccessTTL)
	setCookie(w, r, refreshCookie, refreshPath, p.Refresh, p.RefreshTTL)
}

// ClearCookies removes a login from the browser. Do not call it after a failed refresh: another tab
// may have refreshed first, and the browser then already has the new tokens.
func ClearCookies(w http.ResponseWriter, r *http.Request) {
	setCookie(w, r, accessCookie, "/", "", 0)
	setCookie(w, r, refreshCookie, refreshPath, "", 0)
}

// isSecure reports whether the browser uses HTTPS. It trusts X-Forwarded-Proto, because a proxy may
// terminate TLS and a client that forges the header harms only itself.
func isSecure(r *http.Request) bool {
	return r.TLS != nil || strings.EqualFold(r.Header.Get("X-Forwarded-Proto"), "https")
}

// setCookie sets a cookie and, over plain HTTP, its copy (see plainSuffix). An empty value deletes
// both the cookie and the copy.
func setCookie(w http.ResponseWriter, r *http.Request, name, path, value string, ttl time.Duration) {
	c := &http.Cookie{
		Name: name, Value: value, Path: path, HttpOnly: true, SameSite: http.SameSiteStrictMode, Secure: isSecure(r),
		MaxAge: int(ttl / time.Second),
	}
	if value == "" {
		c.MaxAge = -1
	}
	http.SetCookie(w, c)
	if !c.Secure || value == "" {
		c.Name += plainSuffix
		http.SetCookie(w, c)
	}
}
