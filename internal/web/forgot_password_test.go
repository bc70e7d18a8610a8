package web_test

import (
	"strings"
	"testing"

	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/browser"
)

// TestForgotPassword runs the command that the login page shows. TestCardRecoversAdminAccess in
// internal/app covers the setup file.
func TestForgotPassword(t *testing.T) {
	t.Parallel()
	n := startProcess(t, nil)
	s := setUpServer(t, n.URL(""), n.RTMP).site(t)
	p := s.open(browser.Emulation{Width: 360, Height: 1100, Phone: true})
	p.Goto(s.URL + "/login")
	p.Wait(waitTimeout, contains("#login-forgot", "admin_password:"))
	p.Click("#login-forgot summary")
	p.Wait(waitTimeout, visible("#login-forgot-command")+" && "+contains("#login-forgot-command", "shoal"))
	auditPage(t, p, "forgot-password")

	command := browser.Eval[string](p, `document.querySelector('#login-forgot-command').textContent`)
	temporary, err := n.Shoal(t.Context(), strings.Fields(command)[1:]...)
	assert.NoError(t, err)
	p.Do(fill("#login-form", map[string]string{"username": "root", "password": strings.TrimSpace(temporary)}))
	submit(p, "#login-form")
	p.Wait(waitTimeout, `location.pathname === '/my/account'`)
}
