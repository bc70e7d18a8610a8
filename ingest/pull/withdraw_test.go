package pull

import (
	"testing"

	"shoal/internal/catalog/streamconfig/streamconfigtest"
)

func TestWithdrawals(t *testing.T) {
	old, other := Setting{URL: "rtsp://camera/a"}, Setting{URL: "rtsp://camera/b"}
	for _, tt := range []struct {
		name             string
		board, server    Setting
		suspended, muted bool
	}{
		{name: "unchanged", board: old, server: old},
		{name: "muted", board: Setting{URL: old.URL, Mute: true}, server: old, muted: true},
		{name: "replaced", board: other, server: old, suspended: true},
		{name: "replaced on both sides", board: other, server: Setting{URL: "rtsp://camera/c"}},
	} {
		got := streamconfigtest.Merge(t, Declaration, old, tt.board, tt.server)
		if got.URL != tt.server.URL || got.Suspended != tt.suspended || got.Mute != tt.muted {
			t.Errorf("%s: got %+v", tt.name, got)
		}
	}
}
