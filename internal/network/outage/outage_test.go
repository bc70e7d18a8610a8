package outage

import (
	"errors"
	"fmt"
	"net"
	"os"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"shoal/internal/sys/health"
)

func TestStreak(t *testing.T) {
	reason := &health.Reason{Code: "failed"}
	for err, isOutage := range map[error]bool{
		&net.DNSError{IsNotFound: true}:                     true,
		&net.OpError{Op: "dial", Err: syscall.ENETUNREACH}:  true,
		fmt.Errorf("read: %w", os.ErrDeadlineExceeded):      true,
		&net.OpError{Op: "dial", Err: syscall.ECONNREFUSED}: false,
		errors.New("HTTP 404"):                              false,
	} {
		synctest.Test(t, func(t *testing.T) {
			expect := func(when string, s Streak, wantProblem bool) {
				r := s.Result("", reason, 2)
				if r.IsProblem() != wantProblem || r.State == health.Good {
					t.Errorf("%v %s: got %+v", err, when, r)
				}
			}
			s := Streak{}.After(err)
			expect("once", s, false)
			s = s.After(err)
			expect("twice", s, !isOutage)
			time.Sleep(Patience + time.Second)
			s = s.After(err)
			expect("for days", s, true)
			if r := s.After(nil).Result("", reason, 2); r.State != health.Good {
				t.Errorf("after a success: got %+v", r)
			}
		})
	}
}
