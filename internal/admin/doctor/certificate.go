package doctor

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"time"
)

// checkCertificates checks the configured certificate files, or the automatic certificates that the
// running node serves.
func (c *checker) checkCertificates(ctx context.Context) (results []result) {
	if c.cfg.HTTPS == "" {
		return []result{newResult(levelSkipped, "https is off")}
	}
	if c.cfg.TLS.Cert != "" {
		return []result{c.checkCertificateFiles()}
	}
	if c.addrs["https"] == "" {
		return []result{newResult(levelSkipped, "start the node to check its automatic certificates")}
	}
	hosts := hostnames(c.cfg.TLS.Hosts)
	if len(hosts) == 0 {
		hosts = []string{"localhost"}
	}
	for _, host := range hosts {
		results = append(results, c.checkServedCertificate(ctx, host))
	}
	return results
}

// checkCertificateFiles checks that the configured key pair loads, is valid and is trusted.
func (c *checker) checkCertificateFiles() result {
	pair, err := tls.LoadX509KeyPair(c.cfg.TLS.Cert, c.cfg.TLS.Key)
	if err != nil {
		return newResult(levelFailure, "%v", err).withAdvice("Set tls.cert and tls.key to a matching pair of PEM files.")
	}
	c.certificates = append(c.certificates, pair.Leaf)
	r := c.checkValidity(c.cfg.TLS.Cert, pair.Leaf, hostnames(nil, c.cfg.PublicURL)...)
	if r.level != levelOK {
		return r.withAdvice("Check the clock, then replace the files. Shoal reloads them without a restart.")
	}
	intermediates := x509.NewCertPool()
	for _, der := range pair.Certificate[1:] {
		if cert, err := x509.ParseCertificate(der); err == nil {
			intermediates.AddCert(cert)
		}
	}
	if _, err := pair.Leaf.Verify(x509.VerifyOptions{Intermediates: intermediates, CurrentTime: c.now}); err != nil {
		return newResult(levelWarning, "%s is not trusted here: %v", c.cfg.TLS.Cert, err).
			withAdvice("Use the full chain (fullchain.pem), or install your certificate authority on viewers' devices.")
	}
	return r
}

// checkServedCertificate checks the certificate that the running node presents for host.
func (c *checker) checkServedCertificate(ctx context.Context, host string) result {
	advice := "Check the clock and tls.hosts, then restart the node."
	if c.cfg.TLS.ACME {
		advice = "Make port 80 or 443 of this name reach the node. Its log has the ACME server's reply."
	}
	ctx, cancel := context.WithTimeout(ctx, networkTimeout)
	defer cancel()
	// The connection carries no data. It only fetches the certificate, valid or not.
	dialer := tls.Dialer{Config: &tls.Config{ServerName: host, InsecureSkipVerify: true}}
	conn, err := dialer.DialContext(ctx, "tcp", c.addrs["https"])
	if err != nil {
		return newResult(levelFailure, "no certificate for %s: %v", host, err).withAdvice("%s", advice)
	}
	defer conn.Close()
	cert := conn.(*tls.Conn).ConnectionState().PeerCertificates[0]
	c.certificates = append(c.certificates, cert)
	r := c.checkValidity(host, cert, host)
	if r.level != levelOK {
		r.advice = advice
	}
	return r
}

// checkValidity checks a certificate's names and dates. It warns in the last tenth of the lifetime,
// when renewal is overdue.
func (c *checker) checkValidity(name string, cert *x509.Certificate, hosts ...string) result {
	for _, host := range hosts {
		if err := cert.VerifyHostname(host); err != nil {
			return newResult(levelFailure, "%s: %v", name, err)
		}
	}
	expiry := cert.NotAfter.Format(time.DateOnly)
	switch remaining := cert.NotAfter.Sub(c.now); {
	case c.now.Before(cert.NotBefore):
		return newResult(levelFailure, "%s is not valid before %s", name, cert.NotBefore.Format(time.RFC3339))
	case remaining < 0:
		return newResult(levelFailure, "%s expired on %s", name, expiry)
	case remaining < cert.NotAfter.Sub(cert.NotBefore)/10:
		return newResult(levelWarning, "%s expires on %s", name, expiry)
	}
	return newResult(levelOK, "%s is valid until %s", name, expiry)
}
