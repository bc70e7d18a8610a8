package tube

import (
	"net/http"
	"strings"
	"testing"

	"go.uber.org/goleak"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// TestTube has one tell another what PeerTube takes, and what it does not.
func TestTube(t *testing.T) {
	roots := Roots(t)
	a, b := New(t, roots), New(t, roots)
	film, bare := a.PublishVideo("A film"), a.PublishVideo("No picture")
	other := *bare
	other.Icon = nil
	a.Give(bare.ID, &other)
	for _, tc := range []struct {
		actor, inbox string
		said         any
		wrong        string // "" for what is taken
	}{
		{a.Channel.ID, "/inbox", a.Announce(a.Channel.ID, film.UUID, "1"), ""},
		{a.Channel.ID, "/inbox", a.Announce(a.Channel.ID, bare.UUID, "1"), "icon"},
		{a.Account.ID, "/inbox", a.Announce(a.Account.ID, film.UUID, "2"), "only an instance and a channel may share"},
		{a.Channel.ID, "/inbox", a.Delete(a.Channel.ID, film.ID), "deletes what"},
		{a.Account.ID, "/inbox", a.Delete(a.Account.ID, film.ID), ""},
		{a.Channel.ID, "/inbox", a.Announce(a.Account.ID, film.UUID, "2"), "is signed by"},
		{a.Account.ID, "/inbox", a.Accept(b.Follow(b.Account.ID, a.Account.ID, "1"), "1"), "own inbox"},
		{a.Account.ID, "/accounts/alice/inbox", a.Accept(b.Follow(b.Account.ID, a.Account.ID, "1"), "1"), ""},
	} {
		before := b.Faults()
		status := a.PostActivity(b.URL+tc.inbox, tc.actor, tc.said)
		faults := b.Faults()[len(before):]
		if tc.wrong == "" && (status != http.StatusNoContent || len(faults) > 0) {
			t.Errorf("status %d, %v: %+v", status, faults, tc.said)
		}
		if tc.wrong != "" && (len(faults) != 1 || !strings.Contains(faults[0], tc.wrong)) {
			t.Errorf("%v, want %q: %+v", faults, tc.wrong, tc.said)
		}
	}
	if all := b.Heard("Announce", film.ID); len(all) != 1 || all[0].Video == nil || all[0].Video.Name != film.Name {
		t.Errorf("the film was heard of %d times", len(all))
	}
}
