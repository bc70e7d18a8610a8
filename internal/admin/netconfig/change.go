package netconfig

import (
	"cmp"
	"errors"
	"io"
	"net"
	"net/http"
	"net/mail"
	"net/netip"
	"net/url"
	"strconv"
	"strings"
	"syscall"

	"shoal/internal/api"
	"shoal/internal/api/schema"
	"shoal/internal/config"
	"shoal/internal/network/listen"
)

// Codes of the errors that name a field.
const (
	codeLocked         = "setting_locked"
	codePortInUse      = "port_in_use"
	codePortForbidden  = "port_forbidden"
	codeInvalidURL     = "invalid_public_url"
	codeInvalidContact = "invalid_contact"
	codeDomainRequired = "domain_required"
	codeHTTPSRequired  = "https_required"
)

// Change is a request to change settings. Omitted settings are left unchanged.
type Change struct {
	Protocols  []ProtocolChange `json:"protocols" rule:"max=16"`
	HTTPS      *HTTPSChange     `json:"https"`
	PublicURL  *string          `json:"publicUrl" rule:"line,max=300" doc:"Empty to use the host of each request."`
	Federation *bool            `json:"federation" doc:"Federation also needs an HTTPS public URL with a domain name."`
	Interrupt  bool             `json:"interrupt" doc:"Restart the node even if it has live streams."`
}

// ProtocolChange turns a protocol on or off.
type ProtocolChange struct {
	Name string `json:"name" rule:"required" enum:"srt,webrtc,icecast,rtsp,rtmps,webtransport"`
	On   bool   `json:"on"`
	Port *int   `json:"port" rule:"min=1,max=65535" doc:"The current or the usual port if omitted."`
}

// HTTPSChange chooses the source of the certificate.
type HTTPSChange struct {
	Mode  string `json:"mode" rule:"required" enum:"off,local,public" doc:"local uses the instance's own certificate authority. public obtains a certificate for the public URL through ACME."`
	Port  *int   `json:"port" rule:"min=1,max=65535" doc:"The current or the usual port if omitted."`
	Email string `json:"email" rule:"line,max=254" doc:"Contact address for the public certificate authority."`
}

// invalid returns a validation error. The field is a protocol's name, "https", "email", "publicUrl"
// or "federation".
func invalid(field, code, text string) error {
	e := api.InvalidFields(schema.FieldErrors{{Field: field, Text: text}}, "body")
	e.Code = code
	if code == codeLocked {
		e.Status = http.StatusConflict
	}
	return e
}

// lockedBy returns the source that locks a configuration key, such as a flag. It returns "" if the
// administrator may change the key.
func (s *Service) lockedBy(key string) string {
	base := s.store.base
	switch {
	case key == https.name:
		return cmp.Or(s.node.LockedBy, httpsLockedBy(base))
	case key == "webtransport" && base.MoQ.MaxConnections == 0:
		// This setting keeps the WebTransport port closed.
		key = "moq.max_connections"
	}
	return cmp.Or(s.node.LockedBy, base.LockedBy(key))
}

// merge returns the current settings with c applied. It fails if c changes a locked key.
// The closure requireUnlocked stores that error in the result err, which is returned at the end.
func (s *Service) merge(c Change) (next settings, err error) {
	next = s.store.wanted()
	requireUnlocked := func(field, key string) {
		if source := s.lockedBy(key); source != "" {
			err = invalid(field, codeLocked, "is set by "+source)
		}
	}
	setPort := func(l listener, on bool, port *int) {
		requireUnlocked(l.name, l.name)
		_, wasOn := next.Ports[l.name] // a listener is on if it has an entry
		switch {
		case !on:
			delete(next.Ports, l.name)
		case port != nil:
			next.Ports[l.name] = *port
		case !wasOn:
			next.Ports[l.name] = l.defaultPort(s.store.base)
		}
	}
	for _, p := range c.Protocols {
		l, ok := findProtocol(p.Name)
		if !ok {
			return next, api.Invalid("protocols", "names an unknown protocol")
		}
		setPort(l, p.On, p.Port)
	}
	if h := c.HTTPS; h != nil {
		setPort(https, h.Mode != httpsOff, h.Port)
		next.Certificate, next.Email = h.Mode, strings.TrimSpace(h.Email)
		if h.Mode == httpsOff {
			next.Certificate = ""
		}
	}
	if c.PublicURL != nil {
		requireUnlocked("publicUrl", "public_url")
		next.PublicURL = strings.TrimRight(strings.ToLower(strings.TrimSpace(*c.PublicURL)), "/")
	}
	if c.Federation != nil {
		requireUnlocked("federation", "federation.enabled")
		next.NoFederation = !*c.Federation
	}
	return next, err
}

// check returns an error if the node could not start with the settings.
func (s *Service) check(next settings) error {
	base := s.store.base
	invalidURL := invalid("publicUrl", codeInvalidURL, "must be an http or https URL without a path, such as https://live.example.org")
	// First apply the public URL alone, so that an error can be attributed to it.
	cfg, err := settings{PublicURL: next.PublicURL}.apply(base)
	if err != nil {
		return invalidURL
	}
	// Apply the stricter rule only to a URL from these settings, and not to one from the
	// configuration.
	if cfg.PublicURL != base.PublicURL && !isOrigin(cfg.PublicURL) {
		return invalidURL
	}
	// A public certificate needs a public domain. If the configuration locks HTTPS, the chosen
	// certificate is not used, so the domain does not matter.
	if next.Certificate == httpsPublic && s.lockedBy(https.name) == "" && !hasPublicDomain(cfg.PublicURL) {
		return invalid("publicUrl", codeDomainRequired, "must be an https URL with a public domain name to get a certificate")
	}
	if next.Email != "" && !isEmailAddress(next.Email) {
		return invalid("email", codeInvalidContact, "must be an email address")
	}
	// RTMPS needs HTTPS to be on, either in these settings or in the configuration.
	if _, on := next.Ports["rtmps"]; on && next.Certificate == "" && base.HTTPS == "" {
		return invalid("rtmps", codeHTTPSRequired, "needs HTTPS, whose certificate it uses")
	}
	if err := s.checkPorts(next); err != nil {
		return err
	}
	return checkWholeConfig(next, base)
}

// checkWholeConfig validates the configuration that results from the settings, and attributes its
// first problem to a field.
func checkWholeConfig(next settings, base *config.Config) error {
	_, err := next.apply(base)
	problems, ok := errors.AsType[config.Problems](err)
	if !ok {
		return err // nil if the configuration is valid
	}
	p := problems[0]
	if _, isPort := next.Ports[p.Key]; isPort {
		return invalid(p.Key, codePortInUse, p.Text)
	}
	// The only other key that can fail is tls.hosts.
	return invalid("publicUrl", codeDomainRequired, p.String())
}

// isEmailAddress reports whether text is a bare email address, without a display name.
func isEmailAddress(text string) bool {
	a, err := mail.ParseAddress(text)
	if err != nil {
		return false
	}
	return a.Address == text
}

// isOrigin reports whether a URL consists of a scheme, a host and perhaps a port. The configuration
// file accepts more URLs than this, for compatibility with earlier releases.
func isOrigin(address string) bool {
	u, err := url.Parse(address)
	if err != nil {
		return false
	}
	port, err := strconv.ParseUint(cmp.Or(u.Port(), "80"), 10, 16)
	return err == nil && port > 0 && u.Hostname() != "" && address == u.Scheme+"://"+strings.TrimSuffix(u.Host, ":")
}

// hasPublicDomain reports whether a public certificate authority could certify a URL.
func hasPublicDomain(address string) bool {
	u, err := url.Parse(address)
	if err != nil {
		return false
	}
	if u.Scheme != "https" {
		return false
	}
	_, err = netip.ParseAddr(u.Hostname())
	isIPAddress := err == nil
	return !isIPAddress && !listen.IsLocalName(u.Hostname())
}

// checkPorts tests that the newly requested ports can be opened. It holds them all open together,
// so that it also detects a port that is requested twice.
func (s *Service) checkPorts(next settings) error {
	current := s.store.wanted()
	for _, l := range listeners {
		port := next.Ports[l.name]
		// Skip a listener that is off or takes any port (0), and one whose port does not change.
		if port == 0 || port == current.Ports[l.name] || port == int(s.node.Port(l.name)) {
			continue
		}
		sockets, err := l.open(s.store.base, port)
		for _, socket := range sockets {
			defer socket.Close()
		}
		if err != nil {
			return openError(l, err)
		}
	}
	return nil
}

// openError attributes the failure to open a listener to its port, if that is the cause.
func openError(l listener, err error) error {
	if errors.Is(err, syscall.EACCES) {
		return invalid(l.name, codePortForbidden, "needs a port above 1023 on this machine")
	}
	if _, isSocket := errors.AsType[*net.OpError](err); isSocket {
		return invalid(l.name, codePortInUse, "cannot use its port: "+err.Error())
	}
	return err
}

// open opens the listener's sockets. On an error, it also returns the sockets that it has already
// opened.
func (l listener) open(base *config.Config, port int) (sockets []io.Closer, err error) {
	if l.tcp {
		tcp, err := net.Listen("tcp", l.address(base, port))
		if err != nil {
			return nil, err
		}
		sockets = append(sockets, tcp)
	}
	for i := range l.udpPortCount {
		first := port + port%l.udpPortCount // a pair for RTP and RTCP begins at an even port
		udp, err := net.ListenPacket("udp", l.address(base, first+i))
		if err != nil {
			return sockets, err
		}
		sockets = append(sockets, udp)
	}
	return sockets, nil
}
