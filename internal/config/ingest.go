package config

import (
	"net"
	"strconv"
)

// libsrt accepts passphrases of these lengths, in bytes.
const minSRTPassphraseLength, maxSRTPassphraseLength = 10, 79

// reportFunc records a validation error for a key.
type reportFunc = func(key, format string, args ...any)

func (c *Config) checkRTMPS(report reportFunc) {
	checkOptionalAddress(report, "rtmps", c.RTMPS, map[string]string{
		c.HTTP: "http", c.HTTPS: "https", c.RTMP: "rtmp", c.WebRTC: "webrtc",
	})
	if c.RTMPS != "" && !c.TLS.Enabled() {
		report("rtmps",
			"is %q, but no certificate is configured: set https, and tls.acme, tls.local_ca, or both tls.cert and tls.key",
			truncate(c.RTMPS))
	}
}

func (c *Config) checkSRT(report reportFunc) {
	checkOptionalAddress(report, "srt", c.SRT, map[string]string{
		c.WebRTC: "webrtc", c.WebTransport: "webtransport", c.Cluster.Listen: "cluster.listen",
	})
	if n := len(c.SRTPassphrase); n != 0 && (n < minSRTPassphraseLength || n > maxSRTPassphraseLength) {
		report("srt_passphrase", "has %d bytes: must have %d to %d", n, minSRTPassphraseLength, maxSRTPassphraseLength)
	}
}

// checkOptionalAddress validates the address of a listener that may be off. The map holds the
// addresses of the other listeners, with their configuration keys.
func checkOptionalAddress(report reportFunc, key, address string, taken map[string]string) {
	if address == "" {
		return
	}
	_, port, _ := net.SplitHostPort(address)
	if n, err := strconv.ParseUint(port, 10, 16); err != nil {
		report(key, "is %q: must be host:port or :port, with a port from 0 (any free port) to 65535", truncate(address))
	} else if other, ok := taken[address]; ok && n != 0 { // port 0 means any free port, so it never conflicts
		report(key, "is %s, which %s already uses: choose a different port", address, other)
	}
}
