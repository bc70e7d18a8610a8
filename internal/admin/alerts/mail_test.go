package alerts

import (
	"crypto/x509"
	"errors"
	"io"
	"mime"
	"mime/quotedprintable"
	"net/http/httptest"
	"strings"
	"testing"

	"shoal/internal/api"
	"shoal/internal/testkit/mailserver"
)

func validSetting() Setting {
	return Setting{EmailSettings{
		Host: "127.0.0.1", Port: 587, Security: "starttls", Username: mailserver.Username, From: "radio@example.org", To: []string{"ada@example.org"},
	}, mailserver.Password}
}

func TestSend(t *testing.T) {
	https := httptest.NewTLSServer(nil) // for its certificate
	https.Close()
	config := https.TLS.Clone()
	config.NextProtos = nil
	trusting := &mailer{x509.NewCertPool()}
	trusting.roots.AddCert(https.Certificate())
	plain, startTLS, implicit := mailserver.Start(t, nil, false), mailserver.Start(t, config, false), mailserver.Start(t, config, true)
	login := mailserver.Start(t, config, false)
	login.LoginOnly.Store(true)
	msg := message{"Ràdio\r\nBcc: x@example.org", strings.Repeat("Été ", 200) + "\r\nBcc: x@example.org", "é\r\n.\r\nQUIT\r\n"}
	for _, tt := range []struct {
		name      string
		mailer    *mailer
		server    *mailserver.Server
		change    func(*Setting)
		field     string // that the error names
		delivered bool
	}{
		{"STARTTLS", trusting, startTLS, func(*Setting) {}, "", true},
		{"TLS", trusting, implicit, func(s *Setting) { s.Security = securityTLS }, "", true},
		{"plain", trusting, plain, func(s *Setting) { s.Security = securityNone }, "", true},
		{"LOGIN", trusting, login, func(*Setting) {}, "", true},
		{"no STARTTLS", trusting, plain, func(*Setting) {}, "security", false},
		{"TLS on the wrong port", trusting, startTLS, func(s *Setting) { s.Security = securityTLS }, "security", false},
		{"untrusted", &mailer{x509.NewCertPool()}, startTLS, func(*Setting) {}, "security", false},
		{"wrong password", trusting, startTLS, func(s *Setting) { s.Password = "hunter2" }, "password", false},
		{"wrong sender", trusting, startTLS, func(s *Setting) { s.From = "unknown@example.org" }, "from", false},
		{"wrong recipient", trusting, startTLS, func(s *Setting) { s.To[0] = "unknown@example.org" }, "to", false},
		{"one wrong recipient", trusting, startTLS, func(s *Setting) { s.To = []string{"unknown@example.org", s.To[0]} }, "to", true},
	} {
		t.Run(tt.name, func(t *testing.T) {
			s := validSetting()
			s.Port = tt.server.Port
			tt.change(&s)
			err := tt.mailer.send(t.Context(), &s, msg)
			if e, failed := errors.AsType[*sendError](err); failed != (tt.field != "") ||
				failed && (e.field != tt.field || e.partial != tt.delivered || strings.Contains(e.text, s.Password)) {
				t.Fatalf("error %#v, want one about %q", err, tt.field)
			}
			if got := len(tt.server.Messages) > 0; got != tt.delivered {
				t.Fatalf("delivered: %t", got)
			}
			if !tt.delivered {
				return
			}
			m := <-tt.server.Messages
			subject, _ := new(mime.WordDecoder).DecodeHeader(m.Header.Get("Subject"))
			body, _ := io.ReadAll(quotedprintable.NewReader(m.Body))
			if subject != msg.subject || string(body) != msg.body || m.Header.Get("Bcc") != "" {
				t.Errorf("received %q with body %q", m.Header, body)
			}
		})
	}
}

func TestSendExplainsMicrosoftRefusal(t *testing.T) {
	server, s := mailserver.Start(t, nil, false), validSetting()
	s.Port, s.Security, s.Password = server.Port, securityNone, "hunter2"
	for _, microsoft := range []bool{false, true} {
		server.NoPasswords.Store(microsoft)
		err := new(mailer).send(t.Context(), &s, message{})
		if err == nil || strings.Contains(err.Error(), microsoftAdvice) != microsoft {
			t.Errorf("passwords disabled: %t; error = %v", microsoft, err)
		}
	}
}

func TestValidateSetting(t *testing.T) {
	old := validSetting()
	for _, tt := range []struct {
		change          func(*Setting)
		field, password string
	}{
		{func(*Setting) {}, "", old.Password},
		{func(s *Setting) { s.Host, s.Password = "smtp.example.org", "new" }, "", "new"},
		{func(s *Setting) { s.Host, s.Username, s.Security = "fd00::1", "", securityNone }, "", ""},
		{func(s *Setting) { s.Host = "smtp.example.org" }, "password", ""},
		{func(s *Setting) { s.Port = 25 }, "password", ""},
		{func(s *Setting) { s.Host = "smtp.example.org:587" }, "host", ""},
		{func(s *Setting) { s.Host, s.Security = "smtp.example.org", securityNone }, "security", ""},
		{func(s *Setting) { s.Username, s.Password = "", "new" }, "username", ""},
		{func(s *Setting) { s.From = "Radio <radio@example.org>" }, "from", ""},
		{func(s *Setting) { s.To = append(s.To, "bob") }, "to", ""},
	} {
		in := validSetting()
		in.Password = ""
		tt.change(&in)
		got, err := validateSetting(t.Context(), in, &old)
		if e, failed := errors.AsType[*api.FieldError](err); failed != (tt.field != "") || failed && e.Field != tt.field || !failed && got.Password != tt.password {
			t.Errorf("%+v: got password %q, error %v; want %q or an error in %q", in, got.Password, err, tt.password, tt.field)
		}
	}
}
