package app_test

import (
	"fmt"
	"net/http"
	"net/http/cookiejar"
	"os"
	"strings"
	"testing"

	"shoal/internal/app/apptest"
	"shoal/internal/testkit/assert"
)

// TestCardRecoversAdminAccess follows the login page's instructions on a board that is in use,
// after another administrator has disabled root in each possible way.
func TestCardRecoversAdminAccess(t *testing.T) {
	t.Parallel()
	template, err := os.ReadFile("../../firmware/image/card/shoal-setup.yaml")
	assert.NoError(t, err)
	cfg := apptest.Config(t)
	n := apptest.Start(t, cfg)
	logIn := func(name, password string) *rolloutNode {
		jar, _ := cookiejar.New(nil)
		user := &rolloutNode{t: t, client: &http.Client{Jar: jar}, node: n.Node}
		user.expect("200", "POST", "/api/v1/shoal/session", fmt.Sprintf(`{"username":%q,"password":%q}`, name, password), nil)
		return user
	}
	logIn("root", apptest.RootPassword).expect("200", "POST", "/api/v1/users", `{"username":"second","password":"second password","role":0}`, nil)

	for _, disable := range []struct{ method, path, body string }{
		{"PUT", "/api/v1/users/1", `{"role":2}`},
		{"POST", "/api/v1/users/1/block", `{}`},
		{"DELETE", "/api/v1/users/1", ""},
	} {
		logIn("second", "second password").expect("204", disable.method, disable.path, disable.body, nil)
		n.Stop()
		password := "new password after " + disable.method
		b := flash(t, strings.Replace(string(template), "\nadmin_password:", "\nadmin_password:"+password, 1), "--data", cfg.Data)
		n = b.start()
		b.awaitLog("The password of the user root was set.")
		logIn("root", password).expect("200", "GET", "/api/v1/shoal/settings", "", nil)
	}
}
