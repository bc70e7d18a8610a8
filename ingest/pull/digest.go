package pull

import (
	"crypto/md5"
	"crypto/rand"
	"crypto/sha256"
	"fmt"
	"net/url"
	"regexp"
	"strings"

	"github.com/bluenviron/gortsplib/v4/pkg/auth"
	"github.com/bluenviron/gortsplib/v4/pkg/base"
	"github.com/bluenviron/gortsplib/v4/pkg/headers"
)

var offersQOP = regexp.MustCompile(`(?i)\bqop="?(?:[^"]*,\s*)?auth\s*(?:[",]|$)`)

// authenticator implements HTTP authentication against the camera's latest challenge. The library
// uses only the first challenge, and always answers in the form of RFC 2069. Cameras that ask for
// qop=auth (RFC 7616) may refuse that form.
type authenticator struct {
	user       *url.Userinfo
	challenge  *headers.Authenticate // nil unless the camera asked for qop
	nonceCount int                   // requests sent with the challenge's nonce
	fallback   *auth.Sender          // for any other challenge
	accepted   bool                  // the camera has accepted a request since its last challenge
}

// observe records the challenge in a response. It reports whether the camera has rejected
// credentials that it accepted earlier. That happens when a nonce expires.
func (a *authenticator) observe(r *base.Response) (expired bool) {
	if r.StatusCode != base.StatusUnauthorized || a.user == nil {
		hasBeenChallenged := a.fallback != nil
		a.accepted = hasBeenChallenged
		return false
	}
	password, _ := a.user.Password()
	sender := &auth.Sender{WWWAuth: r.Header["WWW-Authenticate"], User: a.user.Username(), Pass: password}
	if sender.Initialize() != nil {
		return false
	}
	expired = a.accepted
	*a = authenticator{user: a.user, fallback: sender}
	for _, value := range sender.WWWAuth {
		var h headers.Authenticate
		if h.Unmarshal(base.HeaderValue{value}) == nil && h.Method == headers.AuthMethodDigest && offersQOP.MatchString(value) {
			a.challenge = &h
			break // challenges are listed in order of preference
		}
	}
	return expired
}

// authorize adds an Authorization header for the latest challenge, if there is one.
func (a *authenticator) authorize(r *base.Request) {
	challenge := a.challenge
	if challenge == nil {
		if a.fallback != nil {
			a.fallback.AddAuthorization(r)
		}
		return
	}
	algorithm := "MD5"
	if challenge.Algorithm != nil && *challenge.Algorithm == headers.AuthAlgorithmSHA256 {
		algorithm = "SHA-256"
	}
	hash := func(parts ...string) string {
		data := []byte(strings.Join(parts, ":"))
		if algorithm == "MD5" {
			return fmt.Sprintf("%x", md5.Sum(data))
		}
		return fmt.Sprintf("%x", sha256.Sum256(data))
	}
	a.nonceCount++
	password, _ := a.user.Password()
	uri, count, clientNonce := r.URL.CloneWithoutCredentials().String(), fmt.Sprintf("%08x", a.nonceCount), rand.Text()
	credentialsHash := hash(a.user.Username(), challenge.Realm, password)
	requestHash := hash(string(r.Method), uri)
	response := hash(credentialsHash, challenge.Nonce, count, clientNonce, "auth", requestHash)
	value := fmt.Sprintf(`Digest username="%s", realm="%s", nonce="%s", uri="%s", response="%s", `+
		`algorithm=%s, qop=auth, nc=%s, cnonce="%s"`,
		a.user.Username(), challenge.Realm, challenge.Nonce, uri, response, algorithm, count, clientNonce)
	if challenge.Opaque != nil {
		value += `, opaque="` + *challenge.Opaque + `"`
	}
	r.Header["Authorization"] = base.HeaderValue{value}
}
