package internet

import (
	"context"

	"shoal/internal/network/acme"
	"shoal/internal/sys/health"
)

// CertificateCheck reports the names whose certificate cannot be obtained or renewed. The Service may
// be nil.
func CertificateCheck(s *Service) health.Check {
	return health.Check{Name: "internet_names", Reasons: []*health.Reason{acme.CertificateFailed}, Observe: s.observeCertificates}
}

func (s *Service) observeCertificates(context.Context) ([]health.Result, error) {
	if s == nil {
		return nil, nil
	}
	var results []health.Result
	for _, f := range s.Failures() {
		r := acme.CertificateFailed.Broken("internet:"+f.Host, f.Err.Error()).Named(f.Host)
		r.Warning, r.Page = f.StillValid, "/admin/internet#router"
		results = append(results, r)
	}
	return results, nil
}
