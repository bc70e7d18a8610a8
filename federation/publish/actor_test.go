package publish

import (
	"bytes"
	"context"
	"crypto/rsa"
	"errors"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"

	"shoal/federation/activitypub"
	"shoal/federation/httpsig"
	"shoal/federation/internal/keypem"
	"shoal/internal/catalog"
	"shoal/internal/testkit/assert"
)

// TestActors checks the actor documents of the instance, an account and a channel.
func TestActors(t *testing.T) {
	t.Parallel()
	s := newFixture(t)
	key, err := s.Key(t.Context())
	assert.NoError(t, err)
	for name, want := range map[string]struct{ kind, id, username string }{
		"peertube":      {"Application", base + "/accounts/peertube", "peertube"},
		"PeerTube":      {"Application", base + "/accounts/peertube", "peertube"},
		"alice":         {"Person", base + "/accounts/alice", "alice"},
		"ALICE":         {"Person", base + "/accounts/alice", "alice"},
		"alice_channel": {"Group", base + "/video-channels/alice_channel", "alice_channel"},
	} {
		a, err := s.Actor(t.Context(), name)
		if err != nil {
			t.Errorf("%s: %v", name, err)
			continue
		}
		a = roundTrip(t, a).(*activitypub.Actor)
		if a.Type != want.kind || a.ID != want.id || a.PreferredUsername != want.username || a.Endpoints.SharedInbox != base+"/inbox" {
			t.Errorf("%s: %+v", name, a)
		}
		if k, err := httpsig.ParsePublicKey(a.PublicKey.PEM); err != nil || !k.Equal(&key.PublicKey) || k.N.BitLen() != 2048 ||
			!strings.HasPrefix(a.PublicKey.PEM, "-----BEGIN PUBLIC KEY-----") || a.PublicKey.Owner != a.ID || a.PublicKey.ID != a.ID+"#main-key" {
			t.Errorf("%s: the key is %+v, %v", name, a.PublicKey, err)
		}
		if a.Type == "Group" && (len(a.AttributedTo) != 1 || a.AttributedTo[0] != activitypub.Attribution{Type: "Person", ID: base + "/accounts/alice"}) {
			t.Errorf("the channel is attributed to %+v", a.AttributedTo)
		}
	}
	for _, name := range []string{"", "nobody", "alice@tube.example", "alice_channel@tube.example"} {
		for what, err := range map[string]error{
			"actor": errorOf(s.Actor(t.Context(), name)), "account": errorOf(s.Account(t.Context(), name)), "channel": errorOf(s.Channel(t.Context(), name)),
		} {
			if !errors.Is(err, catalog.ErrNotFound) {
				t.Errorf("%s %q: %v", what, name, err)
			}
		}
	}
	// Remote instances could not tell an account from a channel with the same name.
	if _, err := s.catalog.CreateChannel(t.Context(), catalog.NewChannel{AccountID: s.channel.Account.ID, Name: "Alice"}); !errors.Is(err, catalog.ErrNameTaken) {
		t.Errorf("a channel with an account's name: %v", err)
	}
}

// TestKey checks that concurrent callers all get the same key.
func TestKey(t *testing.T) {
	t.Parallel()
	s := newFixture(t)
	keys := make([]*rsa.PrivateKey, 6)
	nodes := []*Publisher{New(s.At(), s.catalog, s.avatarStore, s.lists, s.state.Now), New(s.At(), s.catalog, s.avatarStore, s.lists, s.state.Now)}
	var wg sync.WaitGroup
	for i := range keys {
		wg.Go(func() {
			var err error
			if keys[i], err = nodes[i%len(nodes)].Key(t.Context()); err != nil {
				t.Error(err)
			}
		})
	}
	wg.Wait()
	for _, k := range keys {
		if !k.Equal(keys[0]) || k.N.BitLen() != keyBits || k.Validate() != nil {
			t.Error("the keys differ, or one is invalid")
		}
	}
}

func TestInvalidKeys(t *testing.T) {
	for _, text := range []string{"", "secret", "-----BEGIN PRIVATE KEY-----\nAAAA\n-----END PRIVATE KEY-----\n", strings.ReplaceAll(testKey(), "PRIVATE", "PUBLIC")} {
		if _, err := keypem.Parse(text); err == nil {
			t.Errorf("%q was accepted as a key", text)
		}
	}
}

// actorKeys looks up keys in actor documents, as a remote instance does.
type actorKeys struct{ *fixture }

func (s actorKeys) Key(ctx context.Context, name string, _ bool) (string, *rsa.PublicKey, error) {
	a, err := s.Actor(ctx, name[strings.LastIndex(name, "/")+1:])
	if err != nil {
		return "", nil, err
	}
	key, err := httpsig.ParsePublicKey(a.PublicKey.PEM)
	return a.ID, key, err
}

// TestSign checks that a signed request verifies as coming from its actor.
func TestSign(t *testing.T) {
	t.Parallel()
	s := newFixture(t)
	verifier := httpsig.Verifier{Keys: actorKeys{s}, Now: s.clock, Host: "tube.example"}
	for _, actor := range []string{s.At().Instance(), s.At().Account("alice"), s.At().Channel("alice_channel")} {
		body := []byte(`{"actor":"` + actor + `"}`)
		r := httptest.NewRequestWithContext(t.Context(), http.MethodPost, "https://tube.example/inbox", bytes.NewReader(body))
		assert.NoError(t, s.Sign(r, body, actor))
		if by, err := verifier.Verify(t.Context(), r, body); err != nil || by.Owner != actor || by.KeyID != actor+"#main-key" {
			t.Errorf("%s: signer %+v, %v", actor, by, err)
		}
	}
}
