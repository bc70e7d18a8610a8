package provision

import (
	"cmp"
	"crypto/pbkdf2"
	"crypto/sha1"
	"encoding/hex"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"

	"shoal/firmware/portal"
)

// These are the generated network configuration files. Free text, such as an SSID, is written to
// them in hexadecimal, so it needs no escaping.
const (
	wiredNetworkFile    = "/run/systemd/network/50-shoal-wired.network"
	wirelessNetworkFile = "/run/systemd/network/50-shoal-wireless.network"
	supplicantFile      = runDir + "/wpa_supplicant.conf"
	supplicantEnvFile   = runDir + "/wpa_supplicant.env"
	hostapdFile         = runDir + "/hostapd.conf"
)

// phoneNetworks maps the path of each networkd file for USB-tethered phones to the text that
// follows "Name=" in its [Match] section: a name pattern, and a second line that lists drivers.
// networkd uses the first file that matches, and these files sort before wiredNetworkFile.
//
// iPhones use the ipheth driver, and Android phones use RNDIS or CDC. Ethernet adapters use CDC
// too, but they have a permanent MAC address and are therefore named eth*, which "usb*" excludes.
var phoneNetworks = map[string]string{
	"/run/systemd/network/40-shoal-phone.network":     "*\nDriver=ipheth rndis_host",
	"/run/systemd/network/40-shoal-phone-cdc.network": "usb*\nDriver=cdc_ncm cdc_ether cdc_eem",
}

const accessPointAddress = portal.BoardAddress

// configureHost sets the host name and writes the configuration of the wired interfaces. It
// reports whether networkd must reload.
func (s *System) configureHost(n Network) (changed bool, err error) {
	isWiredPrimary := !n.joinsWiFi()
	changed, err = s.writeFile(wiredNetworkFile, []byte(clientNetwork(n, wiredInterfaces, isWiredPrimary, wiredMetric)), 0o644)
	for file, match := range phoneNetworks {
		// Pass empty settings, so that a phone gets neither the static address nor the DNS servers.
		// It always uses DHCP, and the venue's DNS servers may be unreachable through it.
		const isPrimary = false
		_, phoneErr := s.writeFile(file, []byte(clientNetwork(Network{}, match, isPrimary, phoneMetric)), 0o644)
		err = errors.Join(err, phoneErr)
	}
	// systemd-resolved watches this file and announces the new name.
	return changed, errors.Join(err, os.WriteFile(s.path("/proc/sys/kernel/hostname"), []byte(n.hostName()), 0o644))
}

func (n Network) joinsWiFi() bool {
	return n.WiFi.Name != "" && n.accessPointMode() != AccessPointAlways
}

// accessPointName returns the SSID of the access point, cut to the 32 bytes that an SSID may have.
func (n Network) accessPointName() string {
	name := cmp.Or(n.AccessPoint.Name, n.hostName())
	return name[:min(len(name), 32)]
}

// clientNetwork returns a systemd.network(5) file for the interfaces whose names match the given
// patterns. isPrimary marks the interfaces that get the static address, if there is one; the others
// use DHCP. Routes with a lower metric are preferred.
func clientNetwork(n Network, namePatterns string, isPrimary bool, metric int) string {
	var b strings.Builder
	isStatic := isPrimary && n.Address != ""
	fmt.Fprintf(&b, "[Match]\nName=%s\n\n[Network]\nLinkLocalAddressing=yes\nMulticastDNS=yes\n", namePatterns)
	// Without DHCP, nothing announces a DNS server, so the gateway is used if none is configured.
	dns := n.DNS
	if isStatic && len(dns) == 0 && n.Gateway != "" {
		dns = []string{n.Gateway}
	}
	for _, server := range dns {
		fmt.Fprintf(&b, "DNS=%s\n", server)
	}
	if isStatic {
		fmt.Fprintf(&b, "\n[Address]\nAddress=%s\nRouteMetric=%d\n", n.Address, metric)
		if n.Gateway != "" {
			fmt.Fprintf(&b, "\n[Route]\nGateway=%s\nMetric=%d\n", n.Gateway, metric)
		}
	} else {
		// Identify the DHCP client by its MAC address. Unlike the default identifier, that keeps
		// the same lease across factory resets.
		fmt.Fprintf(&b, "DHCP=yes\n\n[DHCPv4]\nClientIdentifier=mac\nUseHostname=no\nUseDNS=%t\nRouteMetric=%d\n", len(dns) == 0, metric)
	}
	fmt.Fprintf(&b, "\n[IPv6AcceptRA]\nUseDNS=%t\nRouteMetric=%d\n", len(n.DNS) == 0, metric)
	return b.String()
}

// accessPointNetwork returns the systemd.network(5) file for the access point. It announces the
// board as router and DNS server, although the board forwards nothing, because Android does not use
// a network that lacks either. The portal's address is a local route instead of an address of the
// interface, so that mDNS, WebRTC and the cluster do not advertise it.
func accessPointNetwork(iface string) string {
	return fmt.Sprintf(`[Match]
Name=%s

[Network]
Address=%[2]s/24
DHCPServer=yes
IPv6AcceptRA=no
MulticastDNS=yes

[Route]
Destination=%[3]s/32
Type=local

[DHCPServer]
EmitRouter=yes
EmitDNS=yes
DNS=%[2]s
EmitNTP=no
EmitSIP=no
PersistLeases=no
`, iface, accessPointAddress, portal.RedirectAddress)
}

// supplicantConfig returns a wpa_supplicant.conf(5) file.
func supplicantConfig(w WiFi) string {
	var b strings.Builder
	if w.Country != "" {
		fmt.Fprintf(&b, "country=%s\n", w.Country)
	}
	// p2p_disabled turns Wi-Fi Direct off. sae_pwe=2 allows both of WPA3's ways to derive a key.
	b.WriteString("p2p_disabled=1\nsae_pwe=2\n")
	for _, ssid := range ssidSpellings(w.Name) {
		network := func(settings ...string) {
			fmt.Fprintf(&b, "\nnetwork={\n\tssid=%x\n\tscan_ssid=1\n\t%s\n}\n", ssid, strings.Join(settings, "\n\t"))
		}
		if w.Password == "" {
			network("key_mgmt=NONE")
			continue
		}
		// Write one entry for WPA2 (WPA-PSK) and one for WPA3 (SAE). WPA2 has the higher priority,
		// because WPA3 does not work with the Raspberry Pi's built-in adapter: its firmware offers
		// SAE only as an offload, which Debian's wpa_supplicant does not use.
		//
		// ieee80211w makes protected management frames optional (1) or required (2). WPA3 needs the
		// passphrase itself, so a raw key gets no WPA3 entry.
		network("key_mgmt=WPA-PSK WPA-PSK-SHA256", "psk="+preSharedKey(ssid, w.Password), "ieee80211w=1", "priority=1")
		if !isRawKey(w.Password) {
			network("key_mgmt=SAE", fmt.Sprintf("sae_password=%x", w.Password), "ieee80211w=2")
		}
	}
	return b.String()
}

// ssidSpellings returns the SSID as given, plus its variants with straight and with typographic
// apostrophes. Editors change one form into the other, and both occur in real network names. For
// example, an iPhone's hotspot uses the typographic form.
func ssidSpellings(name string) []string {
	spellings := []string{name}
	for _, other := range []string{plainPunctuation.Replace(name), strings.ReplaceAll(name, "'", "’")} {
		if validSSID(other) && !slices.Contains(spellings, other) {
			spellings = append(spellings, other)
		}
	}
	return spellings
}

// hostapdConfig returns a hostapd.conf file. Channel 6 is allowed in every country.
func hostapdConfig(n Network, iface string) string {
	var b strings.Builder
	ssid := n.accessPointName()
	fmt.Fprintf(&b, "interface=%s\nssid2=%x\nutf8_ssid=1\nhw_mode=g\nchannel=6\nieee80211n=1\nwmm_enabled=1\nauth_algs=1\n", iface, ssid)
	if n.WiFi.Country != "" {
		fmt.Fprintf(&b, "country_code=%s\nieee80211d=1\n", n.WiFi.Country)
	}
	if n.AccessPoint.Password != "" {
		fmt.Fprintf(&b, "wpa=2\nwpa_key_mgmt=WPA-PSK\nrsn_pairwise=CCMP\nwpa_psk=%s\n", preSharedKey(ssid, n.AccessPoint.Password))
	}
	return b.String()
}

// preSharedKey derives a WPA2 key, in hexadecimal (IEEE 802.11-2020, J.4.1).
func preSharedKey(ssid, password string) string {
	if isRawKey(password) {
		return password
	}
	key, _ := pbkdf2.Key(sha1.New, password, []byte(ssid), 4096, 32) // fails only in FIPS-only mode
	return hex.EncodeToString(key)
}
