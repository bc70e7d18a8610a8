package tube

import (
	"net/http"
	"strings"
	"testing"

	"go.uber.org/goleak"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// TestTube sends activities that PeerTube accepts, and ones that it rejects, between two instances.
func TestTube(t *testing.T) {
	roots := Roots(t)
	a, b := New(t, roots), New(t, roots)
	video, bare := a.PublishVideo("A film"), a.PublishVideo("No picture")
	other := *bare
	other.Icon = nil
	a.ServeObject(bare.ID, &other)
	for _, tc := range []struct {
		actor, inbox string
		activity     any
		wantErr      string // "" if accepted
	}{
		{a.Channel.ID, "/inbox", a.Announce(a.Channel.ID, video.UUID, "1"), ""},
		{a.Channel.ID, "/inbox", a.Announce(a.Channel.ID, bare.UUID, "1"), "icon"},
		{a.Account.ID, "/inbox", a.Announce(a.Account.ID, video.UUID, "2"), "only an instance and a channel may share"},
		{a.Channel.ID, "/inbox", a.Delete(a.Channel.ID, video.ID), "deletes an object owned by"},
		{a.Account.ID, "/inbox", a.Delete(a.Account.ID, video.ID), ""},
		{a.Channel.ID, "/inbox", a.Announce(a.Account.ID, video.UUID, "2"), "is signed by"},
		{a.Account.ID, "/inbox", a.Accept(b.Follow(b.Account.ID, a.Account.ID, "1"), "1"), "own inbox"},
		{a.Account.ID, "/accounts/alice/inbox", a.Accept(b.Follow(b.Account.ID, a.Account.ID, "1"), "1"), ""},
	} {
		before := b.Faults()
		status := a.PostActivity(b.URL+tc.inbox, tc.actor, tc.activity)
		faults := b.Faults()[len(before):]
		if tc.wantErr == "" && (status != http.StatusNoContent || len(faults) > 0) {
			t.Errorf("status %d, %v: %+v", status, faults, tc.activity)
		}
		if tc.wantErr != "" && (len(faults) != 1 || !strings.Contains(faults[0], tc.wantErr)) {
			t.Errorf("%v, want %q: %+v", faults, tc.wantErr, tc.activity)
		}
	}
	if all := b.Activities("Announce", video.ID); len(all) != 1 || all[0].Video == nil || all[0].Video.Name != video.Name {
		t.Errorf("the video was received %d times", len(all))
	}
}
