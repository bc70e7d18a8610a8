package alerts

import (
	"bytes"
	"context"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"encoding/base64"
	"errors"
	"fmt"
	"mime"
	"mime/quotedprintable"
	"net"
	"net/mail"
	"strconv"
	"strings"
	"time"

	"github.com/emersion/go-sasl"
	"github.com/emersion/go-smtp"
)

const (
	sendTimeout = 20 * time.Second
	// maxErrorLength limits the server's reply in an error, in characters.
	maxErrorLength = 300
)

// microsoftAuthDisabled is the status with which Outlook.com and Microsoft 365 refuse a login by
// policy, even if the password is correct.
var microsoftAuthDisabled = smtp.EnhancedCode{5, 7, 139}

const microsoftAdvice = "Microsoft may not accept any SMTP password for this account, not even an app password; if so, use another provider"

// message is an email, without its addresses.
type message struct {
	sender        string // a display name
	subject, body string
}

// encode returns the message in the format of RFC 5322.
func (m message) encode(s *Setting) []byte {
	var b bytes.Buffer
	// The mime package splits a long non-ASCII value into encoded words ("=?...?=") that are
	// separated by spaces. Start a continuation line between two such words, to keep the lines
	// short.
	header := func(name, value string) {
		fmt.Fprintf(&b, "%s: %s\r\n", name, strings.ReplaceAll(value, "?= =?", "?=\r\n =?"))
	}
	header("From", (&mail.Address{Name: m.sender, Address: s.From}).String())
	header("To", strings.Join(s.To, ",\r\n "))
	header("Subject", mime.QEncoding.Encode("utf-8", m.subject))
	header("Date", time.Now().Format(time.RFC1123Z))
	header("Message-ID", "<"+rand.Text()+"@"+s.senderDomain()+">")
	header("Auto-Submitted", "auto-generated") // RFC 3834: no out-of-office replies
	header("MIME-Version", "1.0")
	header("Content-Type", "text/plain; charset=utf-8")
	header("Content-Transfer-Encoding", "quoted-printable")
	b.WriteString("\r\n")
	w := quotedprintable.NewWriter(&b)
	_, _ = w.Write([]byte(m.body))
	_ = w.Close()
	return b.Bytes()
}

// sendError is a failure to send. Its text never contains the password.
type sendError struct {
	field   string // the Setting field that probably caused the error, or ""
	text    string
	partial bool // other recipients received the email
}

func (e *sendError) Error() string { return e.text }

// newSendError converts err to a sendError. Some servers echo a rejected command, so the password
// is redacted from the text, in both its plain and its base64 forms.
func (s *Setting) newSendError(field, action string, err error) *sendError {
	text := err.Error()
	if s.Password != "" {
		encode := func(s string) string { return base64.StdEncoding.EncodeToString([]byte(s)) }
		const mask = "[redacted]"
		plainAuth := encode("\x00" + s.Username + "\x00" + s.Password)
		text = strings.NewReplacer(plainAuth, mask, encode(s.Password), mask, s.Password, mask).Replace(text)
	}
	return &sendError{field: field, text: fmt.Sprintf("%s: %.*s", action, maxErrorLength, text)}
}

// mailer sends email over SMTP.
type mailer struct {
	roots *x509.CertPool // nil means the system's root certificates
}

// send delivers a message to the SMTP server. Its error is a *sendError.
func (m *mailer) send(ctx context.Context, s *Setting, msg message) error {
	ctx, cancel := context.WithTimeout(ctx, sendTimeout)
	defer cancel()
	// Only administrators choose the server, so it may be on the local network.
	conn, err := new(net.Dialer).DialContext(ctx, "tcp", net.JoinHostPort(s.Host, strconv.Itoa(s.Port)))
	if err != nil {
		return s.newSendError("host", "connect", err)
	}
	defer conn.Close()
	defer context.AfterFunc(ctx, func() { _ = conn.Close() })()
	failure := m.runSession(conn, s, msg)
	if failure == nil {
		return nil
	}
	// The end of ctx has closed the connection, so report the timeout or the cancellation instead
	// of the resulting I/O error.
	if ctx.Err() != nil {
		return s.newSendError(failure.field, "wait for the server", ctx.Err())
	}
	return failure
}

// runSession runs the SMTP dialog on conn. It returns nil if all recipients were accepted. If only
// some were, it sends the message to those and returns an error with partial set.
func (m *mailer) runSession(conn net.Conn, s *Setting, msg message) *sendError {
	c, err := m.startSession(conn, s)
	if err != nil {
		return s.newSendError("security", "start session", err)
	}
	if s.Username != "" {
		if err := logInSMTP(c, s); err != nil {
			return s.newSendError("password", "log in", err)
		}
	}
	if err := c.Mail(s.From, nil); err != nil {
		return s.newSendError("from", "set sender", err)
	}
	// One wrong address must not prevent the other recipients from receiving the alert.
	var rejected *sendError
	accepted := false
	for _, to := range s.To {
		if err := c.Rcpt(to, nil); err != nil {
			rejected = s.newSendError("to", "add recipient "+to, err)
		} else {
			accepted = true
		}
	}
	if !accepted {
		return rejected
	}
	w, err := c.Data()
	if err == nil {
		_, err = w.Write(msg.encode(s))
		err = errors.Join(err, w.Close())
	}
	if err != nil {
		return s.newSendError("", "send message", err)
	}
	_ = c.Quit() // the message has been accepted
	if rejected != nil {
		rejected.partial = true
	}
	return rejected
}

// logInSMTP logs in with the SASL mechanism PLAIN, or with LOGIN if the server offers that instead.
func logInSMTP(c *smtp.Client, s *Setting) error {
	auth := sasl.NewPlainClient("", s.Username, s.Password)
	if !c.SupportsAuth(sasl.Plain) && c.SupportsAuth(sasl.Login) {
		auth = &loginAuth{s.Username, s.Password}
	}
	err := c.Auth(auth)
	if reply, ok := errors.AsType[*smtp.SMTPError](err); ok && reply.EnhancedCode == microsoftAuthDisabled {
		return fmt.Errorf("%s (%w)", microsoftAdvice, err)
	}
	return err
}

// loginAuth implements the SASL LOGIN mechanism. The slice holds the answers that remain to be
// sent. It ignores the prompts, because they differ between servers. The client in go-sasl is not
// used because it accepts only "Password:".
type loginAuth []string

func (*loginAuth) Start() (mechanism string, response []byte, err error) { return sasl.Login, nil, nil }

func (a *loginAuth) Next([]byte) ([]byte, error) {
	if len(*a) == 0 {
		return nil, sasl.ErrUnexpectedServerChallenge
	}
	answer := (*a)[0]
	*a = (*a)[1:]
	return []byte(answer), nil
}

// startSession sets up TLS as the setting requires, and greets the SMTP server. It never falls back
// to plain text.
func (m *mailer) startSession(conn net.Conn, s *Setting) (c *smtp.Client, err error) {
	config := &tls.Config{ServerName: s.Host, RootCAs: m.roots}
	switch s.Security {
	case securityNone:
		c = smtp.NewClient(conn)
	case securityTLS:
		c = smtp.NewClient(tls.Client(conn, config))
	default:
		if c, err = smtp.NewClientStartTLS(greetingConn{Conn: conn, name: s.senderDomain()}, config); err != nil {
			return nil, err
		}
	}
	// Servers often reject a host name without a domain. A board's host name has no domain, so
	// greet with the sender's domain.
	return c, c.Hello(s.senderDomain())
}

// greetingConn puts a name into the greeting that precedes STARTTLS. go-smtp always sends
// "localhost" there, and Google Workspace's relay then closes the connection.
type greetingConn struct {
	net.Conn
	name string
}

// Write relies on go-smtp writing each command separately.
func (c greetingConn) Write(p []byte) (int, error) {
	if string(p) != "EHLO localhost\r\n" {
		return c.Conn.Write(p)
	}
	if _, err := fmt.Fprintf(c.Conn, "EHLO %s\r\n", c.name); err != nil {
		return 0, err
	}
	return len(p), nil
}
