package crew

import (
	"errors"
	"testing"
	"time"

	"shoal/cluster/fsm/fsmtest"
	"shoal/internal/catalog/siteconfig"
	"shoal/internal/testkit/assert"
)

func TestLimitAndExpiry(t *testing.T) {
	db := fsmtest.New(t, siteconfig.Register)
	ls := links{store: siteconfig.New(db, db), setting: "links", now: time.Unix(1e9, 0)}
	var token string
	for range maxLinks {
		var err error
		token, err = ls.create(t.Context())
		assert.NoError(t, err)
	}
	for _, tt := range []struct {
		wait         time.Duration
		find, create error
	}{
		{linkLifetime - time.Second, nil, errTooMany},
		{time.Second, errInvalidLink, nil},
	} {
		ls.now = ls.now.Add(tt.wait)
		if _, err := ls.find(t.Context(), token); !errors.Is(err, tt.find) {
			t.Errorf("find at %v: %v, want %v", ls.now, err, tt.find)
		}
		if _, err := ls.create(t.Context()); !errors.Is(err, tt.create) {
			t.Errorf("create at %v: %v, want %v", ls.now, err, tt.create)
		}
	}
}
