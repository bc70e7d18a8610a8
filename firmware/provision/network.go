// Package provision configures the appliance's operating system: the network, SSH and the
// recordings disk. At each boot it applies the setup file on the SD card's boot partition ("the
// card"), which users can edit on any computer. docs/appliance.md is the manual.
//
// Most of the package runs as root in shoal-helper. Tasks are the values from the setup file that
// the helper passes on to the Shoal server, such as the admin password (see package firstboot) and
// the settings for running as a relay (RelayTask).
package provision

import (
	"cmp"
	"encoding/hex"
	"errors"
	"net/netip"
	"regexp"
	"strings"
	"unicode"
	"unicode/utf8"
)

// Names of the helper calls for network settings.
const (
	// CallNetworkGet takes an empty object and returns a NetworkStatus.
	CallNetworkGet = "network/get"
	// CallNetworkSet takes a NetworkChange and returns a NetworkStatus. The helper applies the
	// change shortly after it replies, so that the reply still reaches the browser. Invalid
	// settings give a *helper.Error with the code CodeInvalid.
	CallNetworkSet = "network/set"
	// CodeInvalid is the error code for settings that Validate rejects.
	CodeInvalid = "invalid_network"
)

// Access point modes.
const (
	AccessPointAuto   = "auto"   // open the access point while the board has no network
	AccessPointAlways = "always" // keep it open; the radio then does not join another network
	AccessPointOff    = "off"
)

const (
	defaultName   = "shoal"
	maxDNSServers = 3
)

// Network holds a board's network settings. The zero value is the default: the name "shoal", DHCP,
// and an access point while there is no network.
type Network struct {
	Name        string      `json:"name"` // host name; the board answers to NAME.local
	WiFi        WiFi        `json:"wifi"`
	Address     string      `json:"address"` // static, such as 192.168.1.10/24; empty for DHCP
	Gateway     string      `json:"gateway"` // only with Address
	DNS         []string    `json:"dns"`
	AccessPoint AccessPoint `json:"accessPoint"`
}

// WiFi names the wireless network that the board joins. If a network is set, any static address
// applies to the wireless interface, and wired interfaces use DHCP.
type WiFi struct {
	Name     string `json:"name"`               // SSID; empty for none
	Password string `json:"password,omitempty"` // empty for an open network
	Country  string `json:"country"`            // ISO 3166-1 code in upper case; may be empty
}

// AccessPoint describes the board's own wireless network.
type AccessPoint struct {
	Mode     string `json:"mode"`               // empty means AccessPointAuto
	Name     string `json:"name"`               // SSID; empty for the host name
	Password string `json:"password,omitempty"` // without one, it opens only for a board's first setup
}

// NetworkChange replaces all network settings.
type NetworkChange struct {
	Network Network `json:"network"`
	// If a Keep field is true, the stored password is kept and the password in Network is ignored.
	// Clients need this because they cannot read stored passwords.
	KeepWiFiPassword        bool `json:"keepWifiPassword"`
	KeepAccessPointPassword bool `json:"keepAccessPointPassword"`
}

// NetworkStatus holds the settings and the current state of the network.
type NetworkStatus struct {
	// Network has Name and AccessPoint.Mode filled in, and holds no passwords.
	Network                Network     `json:"network"`
	HasWiFiPassword        bool        `json:"hasWifiPassword"`
	HasAccessPointPassword bool        `json:"hasAccessPointPassword"`
	Interfaces             []Interface `json:"interfaces"`
	WiFiState              WiFiState   `json:"wifiState"`
}

// Interface is a wired or wireless network interface.
type Interface struct {
	Name      string   `json:"name"`
	Wireless  bool     `json:"wireless"`
	Connected bool     `json:"connected"` // whether the link has a carrier
	MAC       string   `json:"mac"`
	Addresses []string `json:"addresses"` // with prefix lengths
}

// WiFiState is the current state of the Wi-Fi radio.
type WiFiState string

// States of the radio.
const (
	WiFiAbsent      WiFiState = "absent" // the board has no wireless interface
	WiFiIdle        WiFiState = "idle"
	WiFiConnecting  WiFiState = "connecting"
	WiFiConnected   WiFiState = "connected"
	WiFiAccessPoint WiFiState = "accessPoint"
)

// FieldError reports one invalid setting. It never contains the value.
type FieldError struct {
	Field   string // JSON path, such as "wifi.password"
	Problem string
}

func (e *FieldError) Error() string { return e.Field + " " + e.Problem }

var (
	hostNamePattern = regexp.MustCompile(`^[a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?$`)
	countryPattern  = regexp.MustCompile(`^[A-Z]{2}$`)
)

// Validate reports all invalid settings, as joined *FieldError values.
func (n Network) Validate() error {
	var errs []error
	for _, e := range n.FieldErrors() {
		errs = append(errs, e)
	}
	return errors.Join(errs...)
}

// FieldErrors returns the errors that Validate joins.
func (n Network) FieldErrors() []*FieldError {
	var errs []*FieldError
	check := func(ok bool, field, problem string) {
		if !ok {
			errs = append(errs, &FieldError{field, problem})
		}
	}
	const (
		ssidRule     = "must be at most 32 bytes long, without control characters"
		passwordRule = "must have 8 to 63 characters, or be empty for an open network"
	)
	check(n.Name == "" || validHostName(n.Name), "name",
		"must have at most 63 lower-case letters (a-z), digits and hyphens, such as studio-2, and cannot be localhost")
	check(validSSID(n.WiFi.Name), "wifi.name", ssidRule)
	check(n.WiFi.Name != "" || n.WiFi.Password == "", "wifi.name", "is required with a Wi-Fi password")
	check(validPassphrase(n.WiFi.Password), "wifi.password", passwordRule)
	check(n.WiFi.Country == "" || countryPattern.MatchString(n.WiFi.Country), "wifi.country",
		"must be a two-letter country code such as US, GB or FR")

	address, err := netip.ParsePrefix(n.Address)
	isValidAddress := err == nil && validHostPrefix(address)
	check(n.Address == "" || isValidAddress, "address",
		"must be a host address with a prefix length, such as 192.168.1.10/24")
	if n.Gateway != "" {
		check(n.Address != "", "gateway", "requires a static address")
		check(validGateway(n.Gateway, address), "gateway",
			"must be another address in the network of the static address, such as 192.168.1.1")
	}
	check(validDNSServers(n.DNS), "dns", "must list at most 3 IP addresses, such as 192.168.1.1")

	mode := n.accessPointMode()
	check(mode == AccessPointAuto || mode == AccessPointAlways || mode == AccessPointOff, "accessPoint.mode",
		"must be auto, always or off")
	check(validSSID(n.AccessPoint.Name), "accessPoint.name", ssidRule)
	check(validPassphrase(n.AccessPoint.Password), "accessPoint.password", passwordRule)
	return errs
}

func (n Network) hostName() string        { return cmp.Or(n.Name, defaultName) }
func (n Network) accessPointMode() string { return cmp.Or(n.AccessPoint.Mode, AccessPointAuto) }

func validHostName(s string) bool { return hostNamePattern.MatchString(s) && s != "localhost" }

// validGateway requires a gateway to be in the static address's network, or to be an IPv6
// link-local address, and not to be the board's own address.
func validGateway(text string, static netip.Prefix) bool {
	gateway, err := netip.ParseAddr(text)
	if err != nil {
		return false
	}
	if gateway.Zone() != "" {
		return false
	}
	if !static.IsValid() {
		return true // a missing or invalid static address has its own error
	}
	isLinkLocal := static.Addr().Is6() && gateway.Is6() && gateway.IsLinkLocalUnicast()
	isReachable := static.Contains(gateway) || isLinkLocal
	return isReachable && gateway != static.Addr()
}

func validDNSServers(servers []string) bool {
	for _, server := range servers {
		a, err := netip.ParseAddr(server)
		if err != nil {
			return false
		}
		if a.Zone() != "" || !a.IsGlobalUnicast() {
			return false
		}
	}
	return len(servers) <= maxDNSServers
}

func validSSID(s string) bool { return len(s) <= 32 && printable(s) }

func validPassphrase(s string) bool {
	return s == "" || isRawKey(s) || len(s) >= 8 && len(s) <= 63 && printable(s)
}

// isRawKey reports whether s is a WPA key in 64 hexadecimal digits instead of a passphrase.
func isRawKey(s string) bool {
	key, err := hex.DecodeString(s)
	return err == nil && len(key) == 32
}

func printable(s string) bool {
	return utf8.ValidString(s) && !strings.ContainsFunc(s, unicode.IsControl)
}

// validHostPrefix rejects multicast and loopback addresses, and IPv4 network and broadcast
// addresses.
func validHostPrefix(p netip.Prefix) bool {
	a := p.Addr()
	if !a.IsGlobalUnicast() || a.Is4In6() || p.Bits() == 0 {
		return false
	}
	// The network and broadcast addresses are the first and last of the prefix. A /31 or /32 has
	// neither (RFC 3021).
	hasReservedEnds := !a.Is6() && p.Bits() < 31
	isFirstOrLast := !p.Contains(a.Prev()) || !p.Contains(a.Next())
	return !hasReservedEnds || !isFirstOrLast
}
