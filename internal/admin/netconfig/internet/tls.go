package internet

import (
	"crypto/tls"
	"errors"
	"net"
	"net/netip"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"github.com/mholt/acmez/v3"

	"shoal/internal/network/listen"
)

var errNoPublicCertificate = errors.New("no public certificate for this name")

// TLSConfig adds the public certificates to own, which has the certificate from the local authority
// or the operator's files. It chooses by the name that the client asks for, so IP addresses and
// local names keep working when a public certificate has expired.
func (s *Service) TLSConfig(own *tls.Config) *tls.Config {
	c := own.Clone()
	c.NextProtos = append(slices.Clip(c.NextProtos), acmez.ACMETLS1Protocol)
	c.GetCertificate = func(hello *tls.ClientHelloInfo) (*tls.Certificate, error) {
		name := strings.ToLower(hello.ServerName)
		if m := s.public.manager.Load(); m != nil && m.Manages(name) {
			cert, err := m.GetCertificate(hello)
			if err == nil {
				s.noteVisit(hello)
			}
			return cert, err
		}
		if s.node.ACME != nil && s.node.ACME.Manages(name) {
			return s.node.ACME.GetCertificate(hello)
		}
		// The node has a public name if it uses tls.acme, or if it is or was open to the Internet.
		isPublished := s.node.ACME != nil || s.access() != ""
		if isPublished && isOutside(clientOf(hello)) {
			return nil, errNoPublicCertificate // the local certificate lists private addresses
		}
		if m := s.hall.manager.Load(); m != nil && m.Manages(name) {
			return m.GetCertificate(hello)
		}
		return own.GetCertificate(hello)
	}
	return c
}

func clientOf(hello *tls.ClientHelloInfo) netip.Addr {
	if hello.Conn == nil {
		return netip.Addr{}
	}
	return listen.HostOf(hello.Conn.RemoteAddr())
}

// noteVisit records a handshake that proves that the Internet reaches the node. A stored
// certificate does not prove that, and neither does a connection that the router has looped back.
func (s *Service) noteVisit(hello *tls.ClientHelloInfo) {
	current := s.settings.Load()
	if !current.Reached.IsZero() {
		return
	}
	client := clientOf(hello)
	// Only a certificate authority that validates the name offers this protocol alone.
	isValidation := slices.Equal(hello.SupportedProtos, []string{acmez.ACMETLS1Protocol})
	isLoopedBack := client == current.PublicRecord.Address
	isVisitor := isPublic(client) && !isLoopedBack && !isNeighbor(client)
	if isValidation || isVisitor {
		s.visited.send()
	}
}

// TrustedOrigin returns an origin with a valid public certificate that may lead to this node from
// the local network, or "". That is the hall's name, or else a public URL with tls.acme.
func (s *Service) TrustedOrigin() string {
	if _, hall := s.Names(); hall != "" && s.hall.hasCertificate(hall) {
		return "https://" + strings.TrimSuffix(net.JoinHostPort(hall, strconv.Itoa(int(s.httpsPort()))), ":443")
	}
	u, err := url.Parse(s.node.Config.PublicURL)
	if err == nil && u.Scheme == "https" && s.node.ACME != nil && s.node.ACME.HasCertificate(u.Hostname()) {
		return "https://" + u.Host
	}
	return ""
}
