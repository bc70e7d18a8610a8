package broadcast

import (
	"testing"
	"testing/synctest"
	"time"

	"shoal/internal/media"
	"shoal/internal/testkit/assert"
)

func TestIngestBitRateIncludesInterpreters(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		register := newFakeRegister()
		register.live.LanguageOf = "main-hall"
		f := openFixture(t, register)
		defer f.close()
		assert.NoError(t, f.publish().Unit(media.Unit{Track: 1, Payload: make([]byte, 5)}))
		time.Sleep(time.Second)
		if got := f.lives.IngestBitRate(); got != 40 {
			t.Errorf("got %d bit/s, want 40", got)
		}
	})
}
