package admission

import (
	"net/http/httptest"
	"testing"
	"time"

	"shoal/internal/live/audience"
)

func TestRelayIsNoHLSListener(t *testing.T) {
	for userAgent, want := range map[string]int{"VLC/3.0.21": 1, "Liquidsoap/2.2.5": 0, "Shoal/pull": 0} {
		listeners := HLSListeners{Audience: audience.New(audience.DefaultConfig(), nil)}
		r := httptest.NewRequest("GET", "/classic.m3u8", nil)
		r.Header.Set("User-Agent", userAgent)
		listeners.Reloaded("station", r)
		if got := listeners.Audience.Count("station", time.Now()); got != want {
			t.Errorf("%s: %d listeners, want %d", userAgent, got, want)
		}
	}
}
