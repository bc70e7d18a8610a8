package internet

import (
	"context"
	"errors"
	"net/http"
	"regexp"
	"strings"
	"time"
	"unicode/utf8"

	"shoal/internal/api"
	"shoal/internal/api/schema"
	"shoal/internal/catalog/auth"
	"shoal/internal/network/dyndns"
	"shoal/internal/network/listen"
)

// A node is "open" when it is reachable from the Internet through its router, under a dynamic DNS
// name. The name is updated with either a token of the DNS service deSEC or another service's
// update URL. The "hall's name" is a second name, hall.NAME, that points to the node's private
// address for guests on the venue's local network.

// minPasswordLength is in characters. Logins are throttled per address, and the Internet has many.
const minPasswordLength = 12

// Codes of the errors that name a field.
const (
	codeInvalidName      = "invalid_dns_name"
	codeInvalidUpdateURL = "invalid_update_url"
	codeTokenRejected    = "dns_token_rejected"
	codeNameInUse        = "dns_name_in_use"
	codeShortPassword    = "password_too_short"
	codeWrongPassword    = "invalid_grant"
)

var tokenSyntax = regexp.MustCompile(`^[!-~]+$`)

// Change is a request to change settings. Omitted settings are left unchanged.
type Change struct {
	Name      *string `json:"name" rule:"line,max=230" doc:"Needs token or updateUrl. Another name closes the node, and an empty one is forgotten."`
	Token     string  `json:"token" rule:"line,max=200" doc:"A deSEC token."`
	UpdateURL string  `json:"updateUrl" rule:"line,max=2000" doc:"An HTTPS URL, in which {ip} is replaced by the address."`
	Open      *bool   `json:"open" doc:"Opening needs a name, HTTPS in local mode and password."`
	Password  string  `json:"password" rule:"max=255" doc:"The caller's password, of at least 12 characters."`
	WebRTC    bool    `json:"webrtc" doc:"Also forward the UDP port of WebRTC, on a node that was opened without it. Opening a closed node includes this."`
	Hall      *bool   `json:"hall" doc:"Publish and certify hall.NAME. It needs deSEC and HTTPS."`
	Retry     bool    `json:"retry" doc:"Repeat the steps that have failed now."`
}

func invalid(field, code, text string) error {
	e := api.InvalidFields(schema.FieldErrors{{Field: field, Text: text}}, "body")
	e.Code = code
	return e
}

// change validates and stores a Change, and restarts the failed jobs if it requests that. Opening
// the node also requires the caller's password.
func (s *Service) change(call *api.Call, c *Change) error {
	account, err := c.verifiedAccount(call.Context())
	if err != nil {
		return err
	}
	if c.Open != nil && *c.Open {
		if err := s.checkPassword(call, c.Password); err != nil {
			return err
		}
	}
	err = s.update(func(next *settings) error {
		if c.Name != nil {
			next.setAccount(account)
		}
		if err := s.setAccess(next, c.Open); err != nil {
			return err
		}
		if c.WebRTC {
			if err := next.allowWebRTC(); err != nil {
				return err
			}
		}
		return s.setHall(next, c.Hall)
	})
	if err == nil && c.Retry {
		return s.retry()
	}
	return err
}

// verifiedAccount returns the DNS account in the change, after checking its syntax and verifying a
// deSEC token with the service. It returns the zero Account if the change has no name.
func (c *Change) verifiedAccount(ctx context.Context) (dyndns.Account, error) {
	if c.Name == nil || *c.Name == "" {
		return dyndns.Account{}, nil
	}
	name := strings.TrimPrefix(strings.ToLower(strings.TrimSpace(*c.Name)), "https://")
	a := dyndns.Account{
		Name:      strings.TrimRight(name, "./"),
		Token:     strings.TrimSpace(c.Token),
		UpdateURL: strings.TrimSpace(c.UpdateURL),
	}
	// The name must be one for which an ACME certificate can be ordered.
	certifiable := listen.TLSConfig{ACME: true, Hosts: []string{a.Name}}
	switch {
	case certifiable.Validate() != nil || listen.IsLocalName(a.Name):
		return a, invalid("name", codeInvalidName, "must be a public domain name, such as example.dedyn.io")
	case a.UpdateURL != "" && (a.Token != "" || !dyndns.IsUpdateURL(a.UpdateURL)):
		return a, invalid("updateUrl", codeInvalidUpdateURL, "must be a public https URL, and cannot be combined with token")
	case a.UpdateURL == "" && !tokenSyntax.MatchString(a.Token):
		return a, invalid("token", codeTokenRejected, "must be a deSEC token")
	}
	err := dyndns.New(a).Verify(ctx)
	if errors.Is(err, dyndns.ErrRejected) {
		return a, invalid("token", codeTokenRejected, "is not accepted by deSEC for this name")
	} else if err != nil {
		return a, api.CodeErrorf(http.StatusBadGateway, "dns_unreachable", "deSEC is unavailable: %v.", err)
	}
	return a, nil
}

// checkPassword verifies that the caller's password is long enough for a node on the Internet. It
// needs the password itself, because a hash does not show the length. It verifies the password by
// logging in and out again, so that the rate limit on logins applies.
func (s *Service) checkPassword(c *api.Call, password string) error {
	if utf8.RuneCountInString(password) < minPasswordLength || c.User.MustChange {
		return invalid("password", codeShortPassword, "must be one that you have chosen, with at least 12 characters")
	}
	tokens, err := s.node.Auth.LogIn(c.Context(), c.User.Name, password, api.RemoteAddr(c.Request))
	if errors.Is(err, auth.ErrInvalidCredentials) {
		return invalid("password", codeWrongPassword, "is incorrect")
	} else if err != nil {
		return err
	}
	return s.node.Auth.LogOut(c.Context(), tokens.Access)
}

// setAccount stores a DNS account. A different name also closes the node, and discards all that was
// known about the old name. The hall's name stays on only with a deSEC token.
func (s *settings) setAccount(a dyndns.Account) {
	// Access survives the reset, so that close can turn an open node into a closed one. A closed
	// node refuses outside clients, whereas one that was never opened does not.
	if a.Name != s.Account.Name {
		*s = settings{Access: s.Access}
		s.close()
	}
	if a != s.Account {
		s.PublicRecord.Updated = time.Time{} // try the new credentials at once
	}
	s.Account = a
	s.Hall = s.Hall && a.Token != ""
}

// close closes an open node to the Internet, and forgets how the Internet has reached it.
func (s *settings) close() {
	if s.Access == accessOpen {
		s.Access = accessClosed
		s.WebRTC = false
		s.HasUDPRule = false
		s.seen = seen{}
	}
}

// setAccess opens the node to the Internet or closes it. It changes nothing if open is nil.
func (s *Service) setAccess(next *settings, open *bool) error {
	switch {
	case open == nil:
	case !*open:
		next.close()
	case next.Account.Name == "" || !s.usesLocalCA():
		return api.Invalid("open", "needs a name, and HTTPS for the local network")
	case s.belongsToOtherNode(next.Account.Name):
		return invalid("name", codeNameInUse, "leads to another node of the cluster")
	case next.Access != accessOpen:
		next.Access = accessOpen
		next.WebRTC = true
	}
	return nil
}

func (s *settings) allowWebRTC() error {
	if s.Access != accessOpen {
		return api.Invalid("webrtc", "needs an open node")
	}
	s.WebRTC = true
	return nil
}

func (s *Service) setHall(next *settings, on *bool) error {
	if on == nil {
		return nil
	}
	if *on && (next.hallName() == "" || s.node.HTTPS.Get() == nil) {
		return api.Invalid("hall", "needs a deSEC name and HTTPS")
	}
	next.Hall = *on
	return nil
}

// retry restarts the jobs that have failed. They would otherwise wait for minutes or hours.
func (s *Service) retry() error {
	st := s.state()
	// A retry after a certificate error orders the certificate again. Such retries are limited,
	// because the certificate authority allows only a few failures an hour.
	repeatsOrder := st.Public.CertificateError != "" || st.Hall.CertificateError != ""
	if repeatsOrder && !s.retries.Allow() {
		return api.CodeErrorf(http.StatusTooManyRequests, "certificate_attempts",
			"Too many attempts to get a certificate. Wait 15 minutes.")
	}
	if st.PortError != "" {
		// Forget the failed port mapping, so that the next certificate order waits for the router's
		// new answer.
		s.mapping.Store(nil)
		s.restartPort.send()
	}
	if st.WebRTC.PortError != "" {
		s.restartUDPPort.send()
	}
	if st.Public.AddressError != "" || st.Public.CertificateError != "" {
		s.public.restart.send()
	}
	if st.Hall.AddressError != "" || st.Hall.CertificateError != "" || st.HallBlocked {
		s.hall.restart.send()
	}
	return nil
}
