package hallcheck

import "testing"

func TestLimits(t *testing.T) {
	// spots takes the rates in Mbit/s, and names the spots a, b and so on.
	spots := func(together int64, alone ...int64) (all []Spot) {
		for i, rate := range alone {
			all = append(all, Spot{Name: string(rune('a' + i)), Alone: rate * 1e6, Together: together * 1e6})
		}
		return all
	}
	slowPhone := spots(9, 10, 90, 90)
	slowPhone[0].Busy = true
	overruled := spots(25, 100, 60, 40)
	overruled[2].Name = "A"
	for _, tt := range []struct {
		name  string
		spots []Spot
		want  Limit
	}{
		{"slow access point", spots(7, 21, 21, 21), Limit{Kind: "wifi", Phones: 16, BeforeMargin: 21}},
		{"a crowd costs airtime", spots(20, 80, 80, 80, 80), Limit{Kind: "wifi", Phones: 53, BeforeMargin: 80}},
		{"fast access point", spots(100, 300, 300, 300), Limit{Kind: "wifi", Phones: 75, BeforeMargin: 300}},
		{"two access points", spots(40, 80, 80, 80, 80), Limit{Kind: "wifi", Phones: 100, BeforeMargin: 160}},
		{"weak spot", spots(8, 80, 80, 8), Limit{Kind: "spot", Spot: "c", Phones: 19, BeforeMargin: 24}},
		{"a faster phone at the spot", overruled, Limit{Kind: "wifi", Phones: 55, BeforeMargin: 75}},
		{"slow phone", slowPhone, Limit{Kind: "phones", Spot: "a", Phones: 21, BeforeMargin: 27}},
		{"no contention", spots(29, 30, 30), Limit{Kind: "phones", Phones: 42, BeforeMargin: 58}},
		{"CPU", spots(150, 300, 300, 300, 300, 300, 300), Limit{Kind: "cpu", Phones: 150, BeforeMargin: 300}},
	} {
		result := Result{Spots: tt.spots, CPU: Capacity{Cores: 300, Cost: Cost{Viewer: 1}}}
		if got := result.Limits(1e6)[0]; got != tt.want {
			t.Errorf("%s: got %+v, want %+v", tt.name, got, tt.want)
		}
	}
}

func TestCPUMarginIncludesTheStream(t *testing.T) {
	for _, tt := range []struct {
		name                 string
		stream               float64
		bitRate              int64
		phones, beforeMargin int
	}{
		{"cheap stream", 0.125, 1e6, 48, 112},
		{"twice the reference rate", 0.125, 4e6, 24, 56},
		{"the stream takes most of the CPU", 0.625, 1e6, 0, 48},
		{"the stream does not fit", 2, 1e6, 0, 0},
	} {
		result := Result{CPU: Capacity{Cores: 1, Cost: Cost{Stream: tt.stream, Viewer: 1.0 / 128}}}
		want := Limit{Kind: "cpu", Phones: tt.phones, BeforeMargin: tt.beforeMargin}
		if got := result.cpuLimit(tt.bitRate); got != want {
			t.Errorf("%s: got %+v, want %+v", tt.name, got, want)
		}
	}
}
