package doctor

import (
	"crypto/x509"
	"slices"
)

// checkHTTPSSpeed names what makes HTTPS cost much more CPU time than it needs to. It must run after
// checkCertificates.
func (c *checker) checkHTTPSSpeed() (results []result) {
	if c.cfg.HTTPS == "" {
		return []result{newResult(levelSkipped, "https is off")}
	}
	if c.wordSize == 32 {
		results = append(results, newResult(levelWarning,
			"this is a 32-bit system or program, on which encryption takes about five times as much CPU").
			withAdvice("Install a 64-bit system and Shoal's 64-bit package. A Raspberry Pi 3 or later can run them."))
	}
	isRSA := func(cert *x509.Certificate) bool { return cert.PublicKeyAlgorithm == x509.RSA }
	if slices.ContainsFunc(c.certificates, isRSA) {
		results = append(results, newResult(levelWarning,
			"the certificate has an RSA key, which makes each new viewer's handshake several times slower").
			withAdvice(`Get a certificate with an ECDSA key, for example with "certbot --key-type ecdsa".`))
	}
	if len(results) == 0 {
		return []result{newResult(levelOK, "64-bit system, and no RSA certificate was found")}
	}
	return results
}
