package gotosocial

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/cookiejar"
	"net/url"
	"os/exec"

	"shoal/internal/testkit/assert"
)

// User is an account on a Server, controlled through the Mastodon API.
type User struct {
	s     *Server
	token string

	Name string
}

const (
	password = "correct horse battery staple"
	// outOfBandURI is OAuth's out-of-band redirect URI.
	outOfBandURI = "urn:ietf:wg:oauth:2.0:oob"
)

// NewUser creates a user and logs in.
func (s *Server) NewUser(name string) *User {
	s.tb.Helper()
	mail := name + "@example.org"
	commands := [][]string{{"create", "--username", name, "--email", mail, "--password", password}, {"confirm", "--username", name}}
	for _, args := range commands {
		c := exec.Command(s.program, append([]string{"admin", "account"}, args...)...)
		c.Env = s.env
		if out, err := c.CombinedOutput(); err != nil {
			s.tb.Fatalf("%s a user: %v\n%s", args[0], err, out)
		}
	}
	u := &User{s: s, Name: name}
	var app struct {
		ID     string `json:"client_id"`
		Secret string `json:"client_secret"`
	}
	registration := map[string]any{"client_name": "test", "redirect_uris": outOfBandURI, "scopes": "read write"}
	u.MustCall(http.MethodPost, "/api/v1/apps", registration, &app)
	var token struct {
		Token string `json:"access_token"`
	}
	u.MustCall(http.MethodPost, "/oauth/token", map[string]any{
		"grant_type":    "authorization_code",
		"client_id":     app.ID,
		"client_secret": app.Secret,
		"redirect_uri":  outOfBandURI,
		"scope":         "read write",
		"code":          u.authorize(app.ID, mail),
	}, &token)
	u.token = token.Token
	return u
}

// authorize signs in through the web forms, authorizes app and returns the authorization code.
func (u *User) authorize(app, mail string) string {
	u.s.tb.Helper()
	jar, _ := cookiejar.New(nil) // cannot fail without options
	browser := *u.s.o.Client
	browser.Jar = jar
	code := ""
	browser.CheckRedirect = func(r *http.Request, _ []*http.Request) error {
		if c := r.URL.Query().Get("code"); c != "" {
			code = c
		}
		return nil
	}
	base := "https://" + u.s.Host
	query := url.Values{"client_id": {app}, "redirect_uri": {outOfBandURI}, "response_type": {"code"}, "scope": {"read write"}}
	for _, step := range []struct {
		path string
		form url.Values
	}{
		{"/oauth/authorize?" + query.Encode(), nil},
		{"/auth/sign_in", url.Values{"username": {mail}, "password": {password}}},
		{"/oauth/authorize", url.Values{}},
	} {
		// Each step loads its page and, if it has a form, then submits it. Only the last response
		// is checked.
		r, err := browser.Get(base + step.path)
		if step.form != nil {
			if err == nil {
				_ = r.Body.Close()
			}
			r, err = browser.PostForm(base+step.path, step.form)
		}
		if err != nil {
			u.s.tb.Fatalf("%s: %v", step.path, err)
		}
		body, _ := io.ReadAll(r.Body)
		_ = r.Body.Close()
		if r.StatusCode != http.StatusOK {
			u.s.tb.Fatalf("%s: %s\n%s", step.path, r.Status, body)
		}
	}
	if code == "" {
		u.s.tb.Fatal("a log-in gave no code")
	}
	return code
}

// Call sends an API request as the user and decodes the response into reply, unless that is nil.
func (u *User) Call(method, path string, body, reply any) error {
	text, err := json.Marshal(body)
	if err != nil {
		return err
	}
	r, err := http.NewRequest(method, "https://"+u.s.Host+path, bytes.NewReader(text))
	if err != nil {
		return err
	}
	r.Header.Set("Content-Type", "application/json")
	if u.token != "" {
		r.Header.Set("Authorization", "Bearer "+u.token)
	}
	res, err := u.s.o.Client.Do(r)
	if err != nil {
		return err
	}
	defer res.Body.Close()
	answer, err := io.ReadAll(res.Body)
	if err == nil && res.StatusCode != http.StatusOK {
		err = fmt.Errorf("%s", res.Status)
	}
	if err == nil && reply != nil {
		err = json.Unmarshal(answer, reply)
	}
	if err != nil {
		return fmt.Errorf("%s %s: %w: %s", method, path, err, answer)
	}
	return nil
}

// MustCall is like Call, but fails the test on error.
func (u *User) MustCall(method, path string, body, reply any) {
	u.s.tb.Helper()
	assert.NoError(u.s.tb, u.Call(method, path, body, reply))
}
