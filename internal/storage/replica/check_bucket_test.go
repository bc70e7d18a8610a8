package replica

import (
	"net"
	"testing"

	"shoal/internal/network/outage"
	"shoal/internal/storage/objects"
	"shoal/internal/sys/health"
)

func TestOnlyVenueWaitsQuietlyForBucket(t *testing.T) {
	for _, c := range []struct {
		err                       error
		worksOffline, wantProblem bool
	}{
		{err: nil}, // it has not answered yet
		{err: &net.DNSError{}, worksOffline: true},
		{err: &net.DNSError{}, wantProblem: true},
		{err: objects.ErrFull, worksOffline: true, wantProblem: true},
	} {
		var a archive
		a.backoff[opWrite].failures = outage.Streak{}.After(c.err)
		if r := a.result(c.worksOffline); r.IsProblem() != c.wantProblem || r.State == health.Good {
			t.Errorf("%+v: got %+v", c, r)
		}
	}
}
