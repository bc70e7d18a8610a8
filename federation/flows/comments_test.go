package flows

import (
	"context"
	"testing"

	"shoal/federation/activitypub"
)

// said is what others say of videos.
type said struct{ *stand }

func (s said) Take(_ context.Context, bearer string, a *activitypub.Activity) (bool, error) {
	if a.Type != activitypub.TypeLike {
		return false, nil
	}
	return true, s.note("%s says %s, by %s", a.Actor, a.Type, bearer)
}

func (s said) Forget(_ context.Context, actor string) error { return s.note("forget %s", actor) }

// TestRemarks: what is said of videos counts whoever brings it, unless one of the two, or its host, is muted.
func TestRemarks(t *testing.T) {
	s := start(t)
	s.o.Remarks = said{s}
	like := s.far.Like(s.far.Account.ID, us+"/videos/watch/1", us+"/accounts/alice", "1")
	same(t, "said", s.take(t, like), "far/accounts/alice says Like, by far/accounts/alice")
	if err := s.Take(t.Context(), "https://origin.example/accounts/peertube", like); err != nil {
		t.Error(err)
	}
	same(t, "passed on", s.noted(), "far/accounts/alice says Like, by https://origin.example/accounts/peertube")
	for _, s.muted = range []string{"origin.example", s.far.Host(), "alice@" + s.far.Host()} {
		if err := s.Take(t.Context(), "https://origin.example/accounts/peertube", like); err != nil {
			t.Error(err)
		}
		same(t, "muted", s.noted(), "")
	}
	s.muted = ""
	same(t, "gone", s.take(t, s.far.Delete(s.far.Account.ID, s.far.Account.ID)), "deleted by far/accounts/alice: far/accounts/alice; forget far/accounts/alice")
}
