package restream

import (
	"fmt"
	"testing"

	"shoal/internal/catalog/streamconfig"
)

func TestWithdrawals(t *testing.T) {
	stored := streamconfig.Entry{JSON: `{"targets":[{"id":"a","url":"rtmp://a/live","key":"k"},{"id":"b","paused":true}]}`}
	const pausesA = "[{[targets] map[id:a] map[paused:true] false}]"
	for name, c := range map[string]struct {
		target Target
		want   string
	}{
		"unchanged":  {Target{ID: "a", URL: "rtmp://a/live", Key: "k", KeepFrame: true}, "[]"},
		"turned off": {Target{ID: "a", URL: "rtmp://a/live", Key: "k", Paused: true}, pausesA},
		"other key":  {Target{ID: "a", URL: "rtmp://a/live", Key: "new"}, pausesA},
		"removed":    {Target{ID: "b"}, pausesA},
	} {
		got, err := Setting{Targets: []Target{c.target}}.Withdrawals(stored)
		if err != nil || fmt.Sprint(got) != c.want {
			t.Errorf("%s: got %v, want %s: %v", name, got, c.want, err)
		}
	}
}
