package auth

import (
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"shoal/internal/catalog"
	"shoal/internal/testkit/assert"
)

func TestMediaToken(t *testing.T) {
	s := newFixture(t)
	v, w := s.newLive(catalog.Private), s.newLive(catalog.Private)
	token, expires, err := s.MediaToken(t.Context(), v, 0)
	assert.NoError(t, err)
	if left := expires.Sub(s.now()); left < 8*time.Hour || left > 8*time.Hour+mediaExpiryStep {
		t.Errorf("the token is valid for %v", left)
	}
	if end, ok := MediaTokenExpiry(token); !ok || !end.Equal(expires) {
		t.Errorf("expiry = %v, %v; want %v", end, ok, expires)
	}
	if len(token) != 28 {
		t.Errorf("token length = %d, want 28", len(token))
	}
	check := func(v *catalog.Video, token string, want error) {
		t.Helper()
		if err := s.CheckMediaToken(t.Context(), v, token); !errors.Is(err, want) {
			t.Errorf("CheckMediaToken = %v, want %v", err, want)
		}
	}
	check(v, token, nil)
	check(w, token, ErrInvalidMediaToken)

	// Flipping any bit invalidates the token.
	b, err := base64.RawURLEncoding.DecodeString(token)
	assert.NoError(t, err)
	for i := range len(b) * 8 {
		b[i/8] ^= 1 << (i % 8)
		check(v, base64.RawURLEncoding.EncodeToString(b), ErrInvalidMediaToken)
		b[i/8] ^= 1 << (i % 8)
	}
	for _, bad := range []string{"", "x", token[1:], token + "A", token[:27] + "=", token[:27] + "\n", token[:27] + "+", strings.Repeat("_", 28)} {
		check(v, bad, ErrInvalidMediaToken)
	}

	// A slightly later request gets the same token.
	s.state.Advance(time.Minute)
	again, end, err := s.MediaToken(t.Context(), v, 0)
	if err != nil || end.Before(s.now().Add(8*time.Hour)) {
		t.Errorf("the second token expires at %v: %v", end, err)
	}
	if end.Equal(expires) != (again == token) {
		t.Error("tokens with the same expiry differ")
	}

	// Another node with the same state accepts the token.
	node := newAuth(s.cat)
	node.now = s.now
	if err := node.CheckMediaToken(t.Context(), v, token); err != nil {
		t.Errorf("another node: %v", err)
	}

	s.state.SetNow(expires.Add(-time.Second))
	check(v, token, nil)
	s.state.SetNow(expires)
	check(v, token, ErrInvalidMediaToken)
	check(v, token, ErrMediaTokenExpired)
}

func TestUserMediaToken(t *testing.T) {
	s, ctx := newFixture(t), t.Context()
	s.newUser("root", catalog.Admin)
	internal, private := s.newLive(catalog.Internal), s.newLive(catalog.Private)
	protected := s.newLive(catalog.PasswordProtected, "open")
	change := func(c catalog.UserChange) func(int64) error {
		return func(id int64) error { _, err := s.cat.UpdateUser(ctx, id, c); return err }
	}
	block, demote := change(catalog.UserChange{Blocked: new(true)}), change(catalog.UserChange{Role: new(catalog.RegularUser)})
	remove := func(id int64) error { _, err := s.cat.DeleteUser(ctx, id); return err }
	for i, tt := range []struct {
		name   string
		user   catalog.User
		video  *catalog.Video
		change func(id int64) error
		want   error
	}{
		{"blocked", s.newUser("blocked", catalog.RegularUser), internal, block, ErrInvalidMediaToken},
		{"deleted", s.newUser("deleted", catalog.RegularUser), internal, remove, ErrInvalidMediaToken},
		{"demoted, private", s.newUser("mod1", catalog.Moderator), private, demote, ErrInvalidMediaToken},
		{"demoted, password", s.newUser("mod2", catalog.Admin), protected, demote, ErrInvalidMediaToken},
		{"demoted, internal", s.newUser("mod3", catalog.Moderator), internal, demote, nil},
		{"blocked owner", s.user, private, block, ErrInvalidMediaToken},
	} {
		token, _, err := s.UserMediaToken(ctx, tt.user, tt.video)
		if err := errors.Join(err, s.CheckMediaToken(ctx, tt.video, token), tt.change(tt.user.ID)); err != nil {
			t.Fatalf("%s: %v", tt.name, err)
		}
		s.newUser(fmt.Sprint("next", i), catalog.Admin) // must not inherit a deleted user's tokens
		if err := s.CheckMediaToken(ctx, tt.video, token); err != tt.want {
			t.Errorf("%s: got %v, want %v", tt.name, err, tt.want)
		}
		forged, _ := parseMediaToken(token)
		for _, forged.userID = range []int64{0, tt.user.ID + 1} {
			if err := s.CheckMediaToken(ctx, tt.video, forged.encode()); err != ErrInvalidMediaToken {
				t.Errorf("%s: with user %d in the token: %v", tt.name, forged.userID, err)
			}
		}
	}
}

// fixedSecret is a catalog that has only a known secret.
type fixedSecret struct {
	Catalog
	value string
}

func (fixedSecret) Index() uint64 { return 1 }

func (f fixedSecret) Secret(context.Context, string, func() string) (string, error) {
	return f.value, nil
}

// Until all nodes are upgraded, tokens must have the form that earlier releases issue and accept.
func TestMediaTokenInMixedCluster(t *testing.T) {
	const released = "AHc1lGRuQXM8xjnO2R-fjBqKKdQA"
	a, upgraded := newAuth(fixedSecret{value: "secret"}), false
	a.now = func() time.Time { return time.Unix(2_000_000_100, 0).Add(-a.cfg.MediaTTL) }
	a.mayBindMediaTokens = func() bool { return upgraded }
	v := &catalog.Video{UUID: "7b1f3a52-9c1d-4e0a-8f5e-2f6a1c0d9e11", Privacy: catalog.Internal, Access: 3}
	if token, _, err := a.UserMediaToken(t.Context(), catalog.User{ID: 7}, v); err != nil || token != released {
		t.Errorf("token is %q (%v), want %q", token, err, released)
	}
	upgraded = true
	if err := a.CheckMediaToken(t.Context(), v, released); err != nil {
		t.Errorf("after the upgrade: %v", err)
	}
}

func TestAccessChangeRevokesMediaToken(t *testing.T) {
	s := newFixture(t)
	v := s.newLive(catalog.PasswordProtected, "open")
	token, _, err := s.MediaToken(t.Context(), v, time.Hour)
	assert.NoError(t, err)
	for name, change := range map[string]func() catalog.VideoChange{
		"another privacy": func() catalog.VideoChange { p := catalog.Private; return catalog.VideoChange{Privacy: &p} },
		"another password": func() catalog.VideoChange {
			p := catalog.PasswordProtected
			hashes, err := s.HashAll(t.Context(), []string{"sesame"})
			assert.NoError(t, err)
			return catalog.VideoChange{Privacy: &p, PasswordHashes: &hashes}
		},
	} {
		before, err := s.cat.Video(t.Context(), v.UUID)
		assert.NoError(t, err)
		now, err := s.cat.UpdateVideo(t.Context(), v.UUID, change())
		assert.NoError(t, err)
		if now.Access == before.Access {
			t.Errorf("%s: the access counter did not change", name)
		}
		if err := s.CheckMediaToken(t.Context(), &now, token); !errors.Is(err, ErrInvalidMediaToken) {
			t.Errorf("%s: old token: got %v", name, err)
		}
	}
}

func TestMediaTokenLifetime(t *testing.T) {
	s := newFixture(t)
	v := s.newLive(catalog.Private)
	for ttl, want := range map[time.Duration]time.Duration{
		-1:             s.cfg.MediaTTL,
		time.Minute:    time.Minute,
		24 * time.Hour: 24 * time.Hour,
		1 << 62:        maxMediaTTL,
	} {
		_, expires, err := s.MediaToken(t.Context(), v, ttl)
		if left := expires.Sub(s.now()); err != nil || left < want || left > want+mediaExpiryStep {
			t.Errorf("TTL %v: the token is valid for %v: %v", ttl, left, err)
		}
	}
}

func TestMediaTokenFromFuture(t *testing.T) {
	s := newFixture(t)
	v := s.newLive(catalog.Private)
	for ahead, want := range map[time.Duration]error{24 * time.Hour: nil, 40 * 24 * time.Hour: ErrMediaTokenExpired} {
		s.now = func() time.Time { return s.state.Now().Add(ahead) }
		token, _, err := s.MediaToken(t.Context(), v, maxMediaTTL)
		assert.NoError(t, err)
		s.now = s.state.Now
		if err := s.CheckMediaToken(t.Context(), v, token); !errors.Is(err, want) {
			t.Errorf("token from a clock %v ahead: got %v, want %v", ahead, err, want)
		}
	}
}

// noSecret is a catalog that cannot be read.
type noSecret struct{ Catalog }

func (noSecret) Index() uint64 { return 1 }

func (noSecret) Secret(context.Context, string, func() string) (string, error) {
	return "", context.DeadlineExceeded
}

func TestMediaTokenWithoutSecret(t *testing.T) {
	s := newFixture(t)
	v := s.newLive(catalog.Private)
	token, _, err := s.MediaToken(t.Context(), v, 0)
	assert.NoError(t, err)
	a := newAuth(noSecret{})
	a.now = s.now
	if _, _, err := a.MediaToken(t.Context(), v, 0); !errors.Is(err, context.DeadlineExceeded) {
		t.Errorf("MediaToken = %v", err)
	}
	if err := a.CheckMediaToken(t.Context(), v, token); !errors.Is(err, context.DeadlineExceeded) {
		t.Errorf("CheckMediaToken = %v", err)
	}
}

func FuzzParseMediaToken(f *testing.F) {
	f.Add("AGmG8wAAAAAAAAAAAAAAAAAAAAAA")
	f.Add("")
	f.Add(strings.Repeat("_", 28))
	f.Add("AGmG8wAAAAAAAAAAAAAAAAAAAA\r\n")
	f.Add("AGmG8wAAAAAAAAcAAAAAAAAAAAAAAAAAAAAA")
	f.Add("AGmG8wAAAAAAAAAAAAAAAAAAAAAAAAAAAAAA")
	f.Add("AGmG8wAAAAAAAAAAAAAAAAAAAAAA\n\n\n\n\n\n\n\n")
	f.Fuzz(func(t *testing.T, token string) {
		parsed, ok := parseMediaToken(token)
		if end, valid := MediaTokenExpiry(token); valid != ok || ok && end.Unix() != parsed.expires {
			t.Errorf("%q: valid = %v, expiry %v", token, valid, end)
		}
		if again := parsed.encode(); ok && (again != token || parsed.expires < 0) {
			t.Errorf("%q is %q", token, again)
		}
	})
}

func BenchmarkCheckMediaToken(b *testing.B) {
	a := newAuth(fixedSecret{value: newToken()})
	v := &catalog.Video{UUID: "7b1f3a52-9c1d-4e0a-8f5e-2f6a1c0d9e11", Access: 3}
	token, _, err := a.MediaToken(b.Context(), v, 0)
	assert.NoError(b, err)
	b.ReportAllocs()
	for b.Loop() {
		assert.NoError(b, a.CheckMediaToken(b.Context(), v, token))
	}
}

// Remote instances choose their videos' UUIDs, and anyone can get a token for a remote video.
func TestRehearsalRejectsOtherTokens(t *testing.T) {
	s := newFixture(t)
	stream := s.newLive(catalog.Public)
	rehearsal := stream.Rehearsal()
	for _, tt := range []struct {
		name  string
		video *catalog.Video
		want  error
	}{
		{"the rehearsal", &rehearsal, nil},
		{"its stream", stream, ErrInvalidMediaToken},
		{"a remote video with its UUID", &catalog.Video{UUID: rehearsal.UUID, Privacy: catalog.RemotePublic}, ErrInvalidMediaToken},
	} {
		token, _, err := s.MediaToken(t.Context(), tt.video, 0)
		assert.NoError(t, err)
		if err := s.CheckMediaToken(t.Context(), &rehearsal, token); !errors.Is(err, tt.want) {
			t.Errorf("token for %s: got %v, want %v", tt.name, err, tt.want)
		}
	}
}
