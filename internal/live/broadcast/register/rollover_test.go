package register

import (
	"context"
	"testing"
	"time"

	"github.com/google/uuid"

	"shoal/internal/catalog"
	"shoal/internal/media"
	"shoal/internal/testkit/assert"
)

func TestRolloverSize(t *testing.T) {
	const limit = 8 << 30
	h := newFixture(t)
	h.set(func(s *catalog.Settings) { s.Replays.MaxBytes = limit })
	for name, tt := range map[string]struct {
		permanent   bool
		age, chosen time.Duration
		want        int64
	}{
		"permanent":              {true, time.Hour, 0, limit / 4},
		"one-time event":         {false, time.Hour, 0, limit},
		"one-time, second day":   {false, 25 * time.Hour, 0, limit / 4},
		"one-time, chosen parts": {false, time.Hour, time.Hour, limit / 4},
	} {
		v := h.live(catalog.NewLive{Permanent: tt.permanent, SaveReplay: true})
		_, err := h.cat.BeginSession(t.Context(), catalog.NewSession{
			UUID: uuid.NewString(), Video: v.UUID, At: time.Now().Add(-tt.age), MaxLives: catalog.Unlimited, MaxUser: catalog.Unlimited,
		})
		assert.NoError(t, err)
		r := Rollovers{Register: h.Register, Catalog: h.cat, Length: func(context.Context, media.LiveID) (time.Duration, error) {
			return tt.chosen, nil
		}}
		if p, err := r.Policy(t.Context(), v.LiveID()); err != nil || p.MaxBytes != tt.want {
			t.Errorf("%s: rolls over at %d bytes (%v), want %d", name, p.MaxBytes, err, tt.want)
		}
	}
}
