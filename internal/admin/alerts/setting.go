package alerts

import (
	"context"
	"net/mail"
	"net/netip"
	"regexp"
	"strings"
	"unicode"

	"shoal/internal/api"
)

// SettingName is the name of the instance-wide Setting.
const SettingName = "email"

const (
	securityTLS  = "tls"
	securityNone = "none"
)

// EmailSettings is the part of Setting that may be shown.
type EmailSettings struct {
	Host          string   `json:"host" narrow:"grant,remove" rule:"required,line,max=253" doc:"The SMTP server's name or IP address."`
	Port          int      `json:"port" narrow:"none" rule:"required,min=1,max=65535"`
	Security      string   `json:"security" narrow:"none" rule:"required" enum:"starttls,tls,none"`
	Username      string   `json:"username" narrow:"grant,remove" rule:"line,max=254" doc:"Empty if the server needs no login."`
	From          string   `json:"from" narrow:"none" rule:"required,line,max=254"`
	To            []string `json:"to" narrow:"grant,fewer" rule:"required,min=1,max=10" item:"line,max=254"`
	RepeatMinutes int64    `json:"repeatMinutes" narrow:"none" rule:"required,min=5,max=1440" doc:"The least time between two emails about the same problem."`
	Language      string   `json:"language" narrow:"none" rule:"line,max=3" doc:"The ISO 639 code of the emails' language. The default is English."`
}

// Setting holds the SMTP server and the recipients of alert emails.
type Setting struct {
	EmailSettings
	Password string `json:"password" narrow:"none" rule:"line,max=1000" doc:"Never returned. If it is empty, the saved one is kept, unless the host, port, security or username changes."`
}

func (s *Setting) senderDomain() string { return s.From[strings.LastIndex(s.From, "@")+1:] }

var hostname = regexp.MustCompile(`^[a-zA-Z0-9_-]+(\.[a-zA-Z0-9_-]+)*\.?$`)

// isAddress reports whether s is a bare address that needs no SMTP extension.
func isAddress(s string) bool {
	a, err := mail.ParseAddress(s)
	return err == nil && a.Address == s && !strings.ContainsFunc(s, func(r rune) bool { return r > unicode.MaxASCII })
}

// validateSetting validates a request. If the request has no password, the result keeps the
// password of the old setting, which may be nil.
func validateSetting(_ context.Context, s Setting, old *Setting) (Setting, error) {
	ip, err := netip.ParseAddr(s.Host)
	if err != nil && !hostname.MatchString(s.Host) {
		return s, api.Invalid("host", "must be a hostname or an IP address, without a port")
	}
	if !isAddress(s.From) {
		return s, api.Invalid("from", "must be an address such as name@example.org")
	}
	for _, to := range s.To {
		if !isAddress(to) {
			return s, api.Invalid("to", "must be addresses such as name@example.org")
		}
	}
	if s.Username == "" {
		if s.Password != "" {
			return s, api.Invalid("username", "is required with a password")
		}
		return s, nil // no login, so no password is needed
	}
	isLoopback := s.Host == "localhost" || ip.IsLoopback()
	if s.Security == securityNone && !isLoopback {
		return s, api.Invalid("security", "must be starttls or tls to send a password")
	}
	if s.Password != "" {
		return s, nil
	}
	// Reuse the saved password only for the same server and username. Otherwise someone could learn
	// the password by having it sent to their own server.
	if old == nil || !s.hasSameLogin(old) {
		return s, api.Invalid("password", "is required for a new server or username")
	}
	s.Password = old.Password
	return s, nil
}

// hasSameLogin reports whether two settings log in to the same server as the same user.
func (s *Setting) hasSameLogin(other *Setting) bool {
	return s.Host == other.Host && s.Port == other.Port && s.Security == other.Security && s.Username == other.Username
}
