package sharing

import (
	"testing"

	"shoal/cluster/fsm/fsmtest"
	"shoal/cluster/state"
	"shoal/internal/catalog"
	"shoal/internal/catalog/siteconfig"
	"shoal/internal/testkit/assert"
)

func newStore(t *testing.T) *Store {
	db := fsmtest.New(t, func(reg *state.Registry) {
		catalog.Register(reg)
		siteconfig.Register(reg)
	})
	return New(catalog.New(db, db), siteconfig.New(db, db))
}

func TestModes(t *testing.T) {
	ctx, s := t.Context(), newStore(t)
	assert.NoError(t, s.SetDefault(ctx))
	if mode := s.Mode(ctx); mode != Auto {
		t.Errorf("a new site's mode is %q", mode)
	}
	for _, mode := range []catalog.Sharing{catalog.SharingOff, Auto, catalog.SharingOn, catalog.SharingOff} {
		settings := catalog.DefaultSettings()
		settings.Sharing = mode
		assert.NoError(t, s.UpdateSettings(ctx, settings))
		assert.NoError(t, s.SetDefault(ctx)) // a restart
		if got := s.Mode(ctx); got != mode {
			t.Errorf("mode = %q, want %q", got, mode)
		}
		released, err := s.catalog.Settings(ctx)
		assert.NoError(t, err)
		if mode == Auto && released.Sharing != catalog.SharingOff {
			t.Errorf("older nodes read %q, want off", released.Sharing)
		}
	}
}

func TestExistingSiteKeepsItsMode(t *testing.T) {
	ctx, s := t.Context(), newStore(t)
	settings := catalog.DefaultSettings()
	settings.SetUp = true
	assert.NoError(t, s.catalog.UpdateSettings(ctx, settings))
	assert.NoError(t, s.SetDefault(ctx))
	if mode := s.Mode(ctx); mode != catalog.SharingOff {
		t.Errorf("mode = %q, want off", mode)
	}
}
