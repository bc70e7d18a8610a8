package register

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestDate(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := New(nil, nil, Options{Now: func() time.Time { return at }}) // far ahead of the system's clock
		began := time.Now().Add(-time.Hour)
		for _, tt := range []struct {
			name        string
			local, want time.Time
		}{
			{"an hour ago", began, at.Add(-time.Hour)},
			{"noted in 1970", time.Unix(100, 0), at},
			{"noted under a clock that was ahead", time.Now().AddDate(1, 0, 0), at},
		} {
			if got := r.clusterTime(tt.local); !got.Equal(tt.want) {
				t.Errorf("%s: got %v, want %v", tt.name, got, tt.want)
			}
		}
		if got := r.monotonicTime(r.clusterTime(began)); !got.Equal(began) {
			t.Errorf("the broadcast began at %v, want %v", got, began)
		}
	})
}
