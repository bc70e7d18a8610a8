// Package mailserver runs an SMTP server on loopback.
package mailserver

import (
	"bytes"
	"crypto/tls"
	"io"
	"net"
	"net/mail"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/emersion/go-sasl"
	"github.com/emersion/go-smtp"

	"shoal/internal/testkit/assert"
)

// Username and Password are the only credentials that the server accepts. The server requires a
// login.
const (
	Username = "radio"
	Password = "open sesame 42"
)

// Server is a running SMTP server. It rejects senders and recipients whose address starts with
// "unknown". Like Google Workspace's relay, it rejects a client that greets it as localhost.
type Server struct {
	Port     int
	Messages chan *mail.Message
	// LoginOnly makes the server offer the LOGIN mechanism instead of PLAIN.
	LoginOnly atomic.Bool
	// NoPasswords makes the server refuse every login as Outlook.com does.
	NoPasswords atomic.Bool
}

// Start runs a server until the test ends. If config is not nil, the server offers STARTTLS or, if
// implicitTLS is set, expects TLS from the start.
func Start(tb testing.TB, config *tls.Config, implicitTLS bool) *Server {
	tb.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	assert.NoError(tb, err)
	s := &Server{Port: l.Addr().(*net.TCPAddr).Port, Messages: make(chan *mail.Message, 100)}
	server := smtp.NewServer(smtp.BackendFunc(func(c *smtp.Conn) (smtp.Session, error) {
		if c.Hostname() == "localhost" {
			return nil, &smtp.SMTPError{Code: 421, Message: "try again later"}
		}
		return &session{server: s}, nil
	}))
	server.TLSConfig, server.AllowInsecureAuth = config, config == nil
	if implicitTLS {
		l = tls.NewListener(l, config)
	}
	go func() { _ = server.Serve(l) }()
	tb.Cleanup(func() { _, _ = server.Close(), l.Close() })
	return s
}

type session struct {
	server   *Server
	loggedIn bool
	answers  []string // the client's answers to LOGIN's prompts
}

func (*session) Reset()        {}
func (*session) Logout() error { return nil }

func (s *session) AuthMechanisms() []string {
	if s.server.LoginOnly.Load() {
		return []string{sasl.Login}
	}
	return []string{sasl.Plain}
}

// Next implements sasl.Server for the LOGIN mechanism. It uses the prompts of the Python server
// aiosmtpd, which differ from the usual "Username:" and "Password:".
func (s *session) Next(response []byte) (prompt []byte, done bool, err error) {
	if response != nil {
		s.answers = append(s.answers, string(response))
	}
	if prompts := []string{"User Name\x00", "Password\x00"}; len(s.answers) < len(prompts) {
		return []byte(prompts[len(s.answers)]), false, nil
	}
	s.loggedIn = s.answers[0] == Username && s.answers[1] == Password
	if !s.loggedIn {
		return nil, true, smtp.ErrAuthFailed
	}
	return nil, true, nil
}

func (s *session) Auth(mechanism string) (sasl.Server, error) {
	if s.server.NoPasswords.Load() {
		return nil, &smtp.SMTPError{Code: 535, EnhancedCode: smtp.EnhancedCode{5, 7, 139}, Message: "basic authentication is disabled"}
	}
	if mechanism == sasl.Login {
		return s, nil
	}
	return sasl.NewPlainServer(func(_, username, password string) error {
		s.loggedIn = username == Username && password == Password
		if !s.loggedIn {
			// Imitate a careless server that echoes the password. Shoal must keep this reply out of
			// its log.
			return &smtp.SMTPError{Code: 535, Message: "wrong password " + password}
		}
		return nil
	}), nil
}

func (s *session) Mail(from string, _ *smtp.MailOptions) error {
	if !s.loggedIn {
		return smtp.ErrAuthRequired
	}
	return s.Rcpt(from, nil) // senders get the same check as recipients
}

func (*session) Rcpt(address string, _ *smtp.RcptOptions) error {
	if strings.HasPrefix(address, "unknown") {
		return &smtp.SMTPError{Code: 550, Message: "no such user"}
	}
	return nil
}

func (s *session) Data(r io.Reader) error {
	text, err := io.ReadAll(r)
	if err != nil {
		return err
	}
	m, err := mail.ReadMessage(bytes.NewReader(text))
	if err == nil {
		s.server.Messages <- m
	}
	return err
}
