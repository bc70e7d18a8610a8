package streammon

import "testing"

func TestTotalProgress(t *testing.T) {
	const unknown = -1
	for name, tt := range map[string]struct {
		parts []progress
		want  int
	}{
		"all done":              {[]progress{{10, new(100)}, {90, new(100)}}, 100},
		"an earlier talk waits": {[]progress{{10, new(100)}, {90, new(50)}}, 55},
		"a tiny part waits":     {[]progress{{1 << 40, new(100)}, {1, new(99)}}, 99},
		"some replies are late": {[]progress{{50, new(20)}, {50, nil}}, 10},
		"no reply":              {[]progress{{50, new(100)}, {50, nil}}, unknown},
	} {
		got := unknown
		if percent := totalPercent(tt.parts); percent != nil {
			got = *percent
		}
		if got != tt.want {
			t.Errorf("%s: %d%%, want %d%%", name, got, tt.want)
		}
	}
}
