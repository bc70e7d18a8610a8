package auth

import (
	"errors"
	"fmt"
	"net/netip"
	"sync"
	"testing"
	"time"

	"shoal/internal/catalog"
	"shoal/internal/testkit/assert"
)

func TestHallBehindOneAddress(t *testing.T) {
	const people, typos = 300, 43
	for _, tt := range []struct {
		name       string
		passwords  []string
		typosFirst bool
	}{
		{"all at once", []string{"sesame"}, false},
		{"every typo before the first correct entry", []string{"sesame"}, true},
		{"a second password that nobody uses", []string{"sesame", "backstage"}, false},
	} {
		t.Run(tt.name, func(t *testing.T) {
			s := newFixture(t)
			v := s.newLive(catalog.PasswordProtected, tt.passwords...)
			before := s.hashes()
			var all, mistyped sync.WaitGroup
			mistyped.Add(typos)
			for i := range people {
				all.Go(func() {
					if i%7 == 0 {
						if err := s.Unlock(t.Context(), v, fmt.Sprint("sesam", i), home); !errors.Is(err, ErrVideoPassword) {
							t.Errorf("typo %d: %v", i, err)
						}
						mistyped.Done()
					}
					if tt.typosFirst {
						mistyped.Wait()
					}
					if err := s.Unlock(t.Context(), v, "sesame", home); err != nil {
						t.Errorf("person %d: %v", i, err)
					}
				})
			}
			all.Wait()
			if n := s.hashes() - before; n > typos+maxConcurrent {
				t.Errorf("%d hashes, want at most one for each typo and %d more", n, maxConcurrent)
			}
		})
	}
}

func TestVideoGuessingIsLimited(t *testing.T) {
	s := newFixture(t)
	v, own := s.newLive(catalog.PasswordProtected, "sesame"), s.newLive(catalog.PasswordProtected, "mine")
	unlock := func(v *catalog.Video, password string, from netip.Addr) error {
		return s.Unlock(t.Context(), v, password, from)
	}
	assert.NoError(t, unlock(v, "sesame", other))
	before, guesses := s.hashes(), 0
	for range 24 * 60 {
		for guesses < 1000 && errors.Is(unlock(v, "guess", home), ErrVideoPassword) {
			guesses++
			_ = unlock(own, "mine", home) // earns no guesses at another video
		}
		s.state.Advance(time.Minute)
	}
	if t.Logf("%d guesses in a day", guesses); guesses > 220 {
		t.Errorf("%d guesses in a day", guesses)
	}
	if n := s.hashes() - before; n != 1 {
		t.Errorf("%d hashes, want only the first for the guesser's own video", n)
	}
}

func TestAccessKey(t *testing.T) {
	s := newFixture(t)
	v, another := s.newLive(catalog.PasswordProtected, "sesame"), s.newLive(catalog.PasswordProtected, "sesame")
	key, err := s.AccessKey(t.Context(), v)
	assert.NoError(t, err)
	if err := s.Unlock(t.Context(), another, key, other); !errors.Is(err, ErrVideoPassword) {
		t.Errorf("another video with the same password: %v", err)
	}
	for range videoPolicy.pair.freeFailures {
		_ = s.Unlock(t.Context(), v, "guess", home)
	}
	if throttled := (*ThrottledError)(nil); !errors.As(s.Unlock(t.Context(), v, "sesame", home), &throttled) {
		t.Error("the address is not throttled")
	}
	if err := s.Unlock(t.Context(), v, key, home); err != nil {
		t.Errorf("from a throttled address: %v", err)
	}
	assert.NoError(t, s.Unlock(t.Context(), v, "sesame", other))
	hashes, err := s.HashAll(t.Context(), []string{"changed"})
	assert.NoError(t, err)
	_, err = s.cat.UpdateVideo(t.Context(), v.UUID, catalog.VideoChange{PasswordHashes: &hashes})
	assert.NoError(t, err)
	for _, revoked := range []string{key, "sesame"} {
		if err := s.Unlock(t.Context(), v, revoked, other); !errors.Is(err, ErrVideoPassword) {
			t.Errorf("%q after the password was changed: %v", revoked, err)
		}
	}
	if key, err := s.AccessKey(t.Context(), s.newLive(catalog.Public)); key != "" || err != nil {
		t.Errorf("a public video has the key %q, %v", key, err)
	}
}
