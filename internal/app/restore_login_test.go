package app_test

import (
	"errors"
	"fmt"
	"net/http"
	"net/http/cookiejar"
	"net/url"
	"os"
	"path/filepath"
	"testing"

	"shoal/internal/app/apptest"
	"shoal/internal/testkit/assert"
)

// rootPasswordHeader is a transport that asks a restore to set root's password.
type rootPasswordHeader string

func (p rootPasswordHeader) RoundTrip(r *http.Request) (*http.Response, error) {
	r = r.Clone(r.Context())
	r.Header.Set("X-Shoal-Root-Password", url.PathEscape(string(p)))
	return (&http.Transport{DisableKeepAlives: true}).RoundTrip(r)
}

func tryLogin(t *testing.T, url, name, password string) (adminClient, error) {
	jar, _ := cookiejar.New(nil)
	c := adminClient{t, url, &http.Client{Jar: jar, Transport: rootPasswordHeader("")}}
	return c, c.call("POST", "/session", fmt.Sprintf(`{"username":%q,"password":%q}`, name, password), nil)
}

func TestRestoreDisablesReplacedAdminPassword(t *testing.T) {
	t.Parallel()
	const leaked, chosen = "leaked password", "mot de passe à 100 %"
	for _, tt := range []struct {
		name, newPassword, want string
		later                   func(root adminClient)
	}{{
		name: "the new server's password is the last resort",
		want: apptest.RootPassword,
		later: func(root adminClient) {
			root.must("PUT", "/../users/2", `{"password":"another password"}`, nil)
		},
	}, {
		name:        "a new password outlasts root's removal",
		newPassword: chosen,
		want:        chosen,
		later: func(root adminClient) {
			second, _ := tryLogin(root.T, root.url, "second", leaked)
			second.must("POST", "/../users/1/block", `{}`, nil)
			root.client.Jar = second.client.Jar
		},
	}} {
		t.Run(tt.name, func(t *testing.T) {
			s := startRestoredSite(t)
			s.must("POST", "/../users", `{"username":"second","password":"`+leaked+`","role":0}`, nil)
			s.must("PUT", "/password", `{"current":"`+apptest.RootPassword+`","new":"`+leaked+`"}`, nil)
			s.must("POST", "/backups", "", nil)
			marker := s.createStream()
			s.awaitList()
			s.must("PUT", "/password", `{"current":"`+leaked+`","new":"another password"}`, nil)
			tt.later(s.adminClient)
			s.hideAndAwaitList(marker, filepath.Join(s.disk, ".backups"))

			s.replaceCard("")
			s.client.Transport = rootPasswordHeader("short")
			s.wantError("password", "POST", s.restorePath(), "")
			s.client.Transport = rootPasswordHeader(tt.newPassword)
			s.restart("POST", s.restorePath(), "")
			if _, err := tryLogin(t, s.url, "root", leaked); err == nil {
				t.Error("the replaced password works again")
			}
			root, err := tryLogin(t, s.url, "root", tt.want)
			assert.NoError(t, err)
			root.must("GET", "/settings", "", nil)
		})
	}
}

func TestReplacedPasswordDoesNotProveOwnership(t *testing.T) {
	t.Parallel()
	s := startRestoredSite(t)
	s.awaitList()
	s.must("PUT", "/password", `{"current":"`+apptest.RootPassword+`","new":"another password"}`, nil)
	s.awaitList()
	s.node.Stop()
	cfg := apptest.Config(t)
	apptest.Start(t, cfg).Stop()
	disk := filepath.Join(cfg.Data, "recordings")
	assert.NoError(t, errors.Join(os.RemoveAll(disk), os.Rename(s.disk, disk)))

	c, code := startDamaged(t, cfg)
	c.wantError("recovery_denied", "POST", "/recovery/unlock", passwordBody(apptest.RootPassword))
	c.unlock(code)
	c.restart("POST", c.restorePath(), "")
	if _, err := tryLogin(t, c.url, "root", code); err != nil {
		t.Error(err)
	}
}
