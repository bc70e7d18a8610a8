package acme

import (
	"context"
	"time"

	"shoal/internal/sys/health"
)

// CertificateFailed is the reason of a certificate that cannot be obtained or renewed.
var CertificateFailed = &health.Reason{
	Code:         "certificate_failed",
	Audience:     health.Admins,
	Page:         "/admin/internet#address",
	EmailedSince: health.Release040,
	EmailDelay:   5 * time.Minute, // covers the first retries, which come after one and three minutes
}

// Check reports the hosts whose certificate cannot be obtained or renewed. The Manager is nil unless
// certificates come from ACME.
func Check(m *Manager) health.Check {
	return health.Check{Name: "certificates", Reasons: []*health.Reason{CertificateFailed}, Observe: m.observe}
}

func (m *Manager) observe(context.Context) ([]health.Result, error) {
	if m == nil {
		return nil, nil
	}
	var results []health.Result
	for host, err := range m.RenewalErrors() {
		r := CertificateFailed.Broken(host, err.Error()).Named(host)
		// A failed renewal is only a warning while the old certificate is still valid.
		r.Warning = m.HasCertificate(host)
		results = append(results, r)
	}
	return results, nil
}
