package config

import (
	"fmt"
	"net/url"
	"reflect"
	"slices"
	"strings"

	"shoal/internal/network/httpd"
)

// Validate reports all errors at once, as Problems.
func (c *Config) Validate() error {
	if problems := c.check(nil); len(problems) > 0 {
		return problems
	}
	return nil
}

// check validates all values. It skips the keys that already have a known problem. A value that
// failed to parse still has its default, and a second error about it would be confusing.
func (c *Config) check(knownProblems Problems) (found Problems) {
	report := func(key, format string, args ...any) {
		if slices.ContainsFunc(knownProblems, func(p Problem) bool { return p.Key == key }) {
			return
		}
		found = append(found, Problem{c.origins.sourceOf(key), key, fmt.Sprintf(format, args...)})
	}

	if c.Data == "" {
		report("data", "has no default because neither HOME nor XDG_DATA_HOME is set: choose a directory with --data")
	}
	c.checkAddresses(report)
	c.checkRTMPS(report)
	c.checkSRT(report)
	if n := c.Listen.MaxConnections; n < 1 || n > 1_000_000 {
		report("listen.max_connections", "is %d: must be between 1 and 1000000", n)
	}
	c.checkHTTPS(report)
	if u, err := url.Parse(c.PublicURL); err == nil && u.User != nil {
		report("public_url", "must not contain a username or password")
	} else if c.PublicURL != "" && !isPublicURL(c.PublicURL) {
		report("public_url", "is %q: must be an http or https URL without a path, such as https://live.example.org", c.PublicURL)
	}
	if n := len([]rune(string(c.RootPassword))); n > 0 && n < minPasswordLength {
		report("root_password", "has %d characters: must have at least %d", n, minPasswordLength)
	}
	checkLives(c.Lives, report)
	c.checkSections(report)
	return found
}

// checkSections lets each section that has a Validate method check its own keys.
func (c *Config) checkSections(report func(key, format string, args ...any)) {
	for _, f := range fields(reflect.ValueOf(c).Elem()) {
		v, ok := f.value.Interface().(interface{ Validate() error })
		if !ok {
			continue
		}
		for _, err := range splitErrors(v.Validate()) {
			key, text := c.splitSectionError(f.name, err.Error())
			report(key, "%s", text)
		}
	}
}

// checkHTTPS reports a setting for HTTPS or HTTP/3 that lacks the others that it needs.
func (c *Config) checkHTTPS(report func(key, format string, args ...any)) {
	if c.HTTPS != "" && !c.TLS.Enabled() {
		report("https", "is %q, but no certificate is configured: set tls.acme, tls.local_ca, or both tls.cert and tls.key", c.HTTPS)
	}
	if c.HTTPS == "" && c.TLS.Enabled() {
		report("https", "is required when tls is configured: set a listen address, such as :8443")
	}
	if c.HTTP3 && c.HTTPS == "" {
		report("http3", "requires https: set https to a listen address, such as :8443, and configure a certificate")
	}
}

// isPublicURL reports whether text is an HTTP or HTTPS URL with a valid host and no path or query.
func isPublicURL(text string) bool {
	u, err := url.Parse(text)
	if err != nil {
		return false
	}
	isHTTP := u.Scheme == "http" || u.Scheme == "https"
	return isHTTP && httpd.IsHost(u.Host) && strings.Trim(u.Path, "/") == "" && u.RawQuery == ""
}

// checkAddresses reports the listen addresses that are malformed, or that two listeners of the same
// transport protocol share. The map taken holds the key that uses each address.
func (c *Config) checkAddresses(report func(key, format string, args ...any)) {
	taken := map[string]string{}
	for _, a := range []struct {
		key, address string
		optional     bool
	}{
		{"http", c.HTTP, false},
		{"https", c.HTTPS, true},
		{"rtmp", c.RTMP, false},
		{"icecast", c.Icecast, true},
		{"rtsp", c.RTSP, true},
		{"webrtc", c.WebRTC, true},
		{"webtransport", c.WebTransport, true},
	} {
		if a.address == "" && a.optional {
			continue
		}
		_, port, err := parseHostPort(a.address)
		if err != nil {
			report(a.key, "is %q: must be host:port or :port, with a port from 0 (any free port) to 65535", truncate(a.address))
			continue
		}
		// WebTransport uses UDP, so replace the TCP addresses collected so far with those of the
		// other UDP listeners. This relies on its being last in the list.
		if a.key == "webtransport" {
			taken = map[string]string{c.WebRTC: "webrtc", c.Cluster.Listen: "cluster.listen"}
			if c.HTTP3 && c.Cluster.Listen == "" {
				taken[c.HTTPS] = "http3"
			}
		}
		if other, duplicate := taken[a.address]; duplicate && port != 0 { // 0 means any free port
			report(a.key, "is %s, which %s already uses: choose a different port", a.address, other)
		}
		taken[a.address] = a.key
	}
}

// splitSectionError splits a section's error, such as "floor is 3s: ...", into its leading key and
// the remaining text. An error without a leading key is attributed to the section.
func (c *Config) splitSectionError(section, message string) (key, text string) {
	word, text, _ := strings.Cut(message, " ")
	for _, k := range c.keys() {
		if k.path == section+"."+word {
			return k.path, text
		}
	}
	return section, "is invalid: " + message
}

// splitErrors undoes errors.Join.
func splitErrors(err error) []error {
	if joined, ok := err.(interface{ Unwrap() []error }); ok {
		return joined.Unwrap()
	}
	if err == nil {
		return nil
	}
	return []error{err}
}
