package diskio

import (
	"errors"
	"slices"
	"syscall"
	"testing"
	"testing/synctest"
	"time"
)

func TestSaverOutlastsHangingDisk(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var s Saver
		var written []int
		thaw, start := make(chan struct{}), time.Now()
		for version := range 3 {
			err := s.Save(func() error {
				<-thaw
				written = append(written, version)
				return nil
			})
			if waited := time.Since(start); !errors.Is(err, ErrHanging) || waited != Patience {
				t.Errorf("Save() = %v after %v, want ErrHanging after %v in all", err, waited, Patience)
			}
		}
		close(thaw)
		if err := s.Wait(time.Minute); err != nil {
			t.Errorf("after the thaw: %v", err)
		}
		if !slices.Equal(written, []int{0, 2}) {
			t.Errorf("wrote versions %v, want the first and the last", written)
		}
		if err := s.Save(func() error { return syscall.EROFS }); !errors.Is(err, syscall.EROFS) {
			t.Errorf("Save() = %v, want the error of the write", err)
		}
	})
}
