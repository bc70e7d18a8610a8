// Package netconfig holds the network settings that an administrator changes in the browser:
// protocols, HTTPS, the public URL and federation.
//
// The settings belong to one node, and are needed before its database is open, so they are kept in
// a file in the data directory. Earlier releases ignore that file. A setting takes effect only if
// no flag, environment variable or configuration file has set (locked) its key. A node applies the
// settings by restarting, unless they only turn on WebRTC or local HTTPS. Every change begins on
// trial, and is undone if the node fails to start with it. A change of the web address is also
// undone unless an administrator confirms it.
package netconfig

import (
	"cmp"
	"maps"
	"net"
	"net/url"
	"slices"
	"strconv"

	"shoal/internal/config"
)

// Sources of the HTTPS certificate.
const (
	httpsOff    = "off"
	httpsLocal  = "local"  // the instance's own certificate authority
	httpsPublic = "public" // ACME
	httpsFiles  = "files"  // only in the configuration
)

// A listener is an optional socket. Its name is also its configuration key.
type listener struct {
	name         string
	usualPort    int // the default port
	tcp          bool
	udpPortCount int
}

var (
	https  = listener{name: "https", usualPort: 8443, tcp: true}
	webRTC = listener{name: "webrtc", usualPort: 8189, tcp: true, udpPortCount: 1}
)

// protocols are the listeners besides https.
var protocols = []listener{
	{name: "srt", usualPort: 8890, udpPortCount: 1},
	webRTC,
	{name: "icecast", usualPort: 8000, tcp: true},
	{name: "rtsp", usualPort: 8554, tcp: true, udpPortCount: 2}, // for RTP and RTCP
	{name: "rtmps", usualPort: 1936, tcp: true},
	{name: "webtransport", usualPort: 8080, udpPortCount: 1},
}

// listeners holds all optional listeners. HTTPS comes first, because RTMPS depends on it.
var listeners = append([]listener{https}, protocols...)

// settings are an administrator's choices.
type settings struct {
	// Ports holds the port of each enabled listener, by name.
	Ports        map[string]int `json:"ports,omitempty"`
	Certificate  string         `json:"certificate,omitempty"` // httpsLocal or httpsPublic
	Email        string         `json:"email,omitempty"`
	PublicURL    string         `json:"publicUrl,omitempty"`
	NoFederation bool           `json:"noFederation,omitempty"`
}

func (s settings) clone() settings {
	ports := map[string]int{}
	maps.Copy(ports, s.Ports)
	s.Ports = ports
	return s
}

func (s settings) equal(other settings) bool {
	return maps.Equal(s.Ports, other.Ports) && s.sameWebAddress(other) && s.Email == other.Email && s.NoFederation == other.NoFederation
}

// sameWebAddress reports whether browsers reach a node in the same way under both settings.
func (s settings) sameWebAddress(other settings) bool {
	return s.Certificate == other.Certificate && s.Ports[https.name] == other.Ports[https.name] && s.PublicURL == other.PublicURL
}

// portOff is the port that is stored when an administrator turns off a protocol that the installer
// had turned on.
const portOff = -1

// withInstalled converts the stored form of settings to the effective one, by adding the protocols
// that the installer turned on in the configuration file.
func (s settings) withInstalled(base *config.Config) settings {
	s = s.clone()
	for _, l := range protocols {
		switch port, stored := s.Ports[l.name]; {
		case port == portOff:
			delete(s.Ports, l.name)
		case !stored && base.InstallerValue(l.name) != "":
			s.Ports[l.name] = l.defaultPort(base)
		}
	}
	return s
}

// withoutInstalled undoes withInstalled. Storing only the differences lets an operator still turn a
// protocol off by deleting the installer's line.
func (s settings) withoutInstalled(base *config.Config) settings {
	s = s.clone()
	for _, l := range protocols {
		switch port, on := s.Ports[l.name]; {
		case base.InstallerValue(l.name) == "": // not the installer's, so it is stored as it is
		case !on:
			s.Ports[l.name] = portOff
		case port == l.defaultPort(base):
			delete(s.Ports, l.name)
		}
	}
	return s
}

// apply returns a copy of the base configuration with the settings added. Its error is of type
// config.Problems.
func (s settings) apply(base *config.Config) (*config.Config, error) {
	values := map[string]string{}
	for _, l := range protocols {
		if port, on := s.Ports[l.name]; on {
			values[l.name] = l.address(base, port)
		} else if base.InstallerValue(l.name) != "" {
			values[l.name] = "" // turns off a protocol that the installer had turned on
		}
	}
	if s.PublicURL != "" {
		values["public_url"] = s.PublicURL
	}
	if s.NoFederation {
		values["federation.enabled"] = "false"
	}
	if port, on := s.Ports[https.name]; on && httpsLockedBy(base) == "" {
		values[https.name] = https.address(base, port)
		if s.Certificate == httpsPublic {
			values["tls.acme"], values["tls.acme_email"] = "true", s.Email
			values["tls.hosts"] = hostname(cmp.Or(base.PublicURL, s.PublicURL))
		} else {
			values["tls.local_ca"] = "true"
		}
	}
	return base.With(values, fileName)
}

// applyValid is like apply, but omits the settings that conflict with base. Conflicts arise when
// the configuration is edited after the settings were saved. It returns the omitted settings'
// errors by key.
func (s settings) applyValid(base *config.Config) (*config.Config, map[string]error) {
	if cfg, err := s.apply(base); err == nil {
		return cfg, nil
	}
	// valid holds the settings accepted so far, and cfg is a copy of base with those applied.
	cfg, invalid := new(*base), map[string]error{}
	valid := settings{Certificate: s.Certificate, Email: s.Email, NoFederation: s.NoFederation}
	try := func(key string, next settings) {
		if c, err := next.apply(base); err != nil {
			invalid[key] = err
		} else {
			cfg, valid = c, next
		}
	}
	// Add the settings one at a time, and keep each that leaves the configuration valid.
	try("federation.enabled", valid)
	next := valid
	next.PublicURL = s.PublicURL
	try("public_url", next)
	for _, l := range listeners {
		if port, on := s.Ports[l.name]; on {
			next := valid.clone()
			next.Ports[l.name] = port
			try(l.name, next)
		}
	}
	return cfg, invalid
}

// httpsLockedBy is like config.Config.LockedBy for the keys that together turn HTTPS on.
func httpsLockedBy(base *config.Config) string {
	return cmp.Or(base.LockedBy(https.name), base.LockedBy("tls.acme"), base.LockedBy("tls.local_ca"))
}

// address returns the listener's address. It reuses the host of a configured listener, so that a
// node bound to one interface stays on that interface. Media protocols use RTMP's host instead of
// HTTP's, because HTTP may be on loopback behind a proxy.
func (l listener) address(base *config.Config, port int) string {
	reference := cmp.Or(base.InstallerValue(l.name), base.RTMP)
	if l == https {
		reference = base.HTTP
	}
	host, _, _ := net.SplitHostPort(reference)
	return net.JoinHostPort(host, strconv.Itoa(port))
}

// defaultPort returns the port that the installer chose, if any. Otherwise it returns the
// protocol's usual port, or 0 (any free port) if the node is configured to pick free ports.
func (l listener) defaultPort(base *config.Config) int {
	if _, installed, err := net.SplitHostPort(base.InstallerValue(l.name)); err == nil {
		port, _ := strconv.Atoi(installed) // the configuration is valid
		return port
	}
	_, rtmp, _ := net.SplitHostPort(base.RTMP)
	_, http, _ := net.SplitHostPort(base.HTTP)
	switch {
	// RTMP on port 0 means that the node is configured to pick free ports.
	case rtmp == "0":
		return 0
	// If HTTP is on its standard port, put HTTPS on its standard port too.
	case l == https && http == "80":
		return 443
	}
	return l.usualPort
}

func findProtocol(name string) (listener, bool) {
	i := slices.IndexFunc(protocols, func(l listener) bool { return l.name == name })
	if i < 0 {
		return listener{}, false
	}
	return protocols[i], true
}

// hostname returns the host of a URL without its port, or "" if the URL is invalid.
func hostname(address string) string {
	u, err := url.Parse(address)
	if err != nil {
		return ""
	}
	return u.Hostname()
}
