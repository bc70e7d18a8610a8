package moderation

import "testing"

func TestStatsCountRegistrations(t *testing.T) {
	s, _ := open(t)
	for name, state := range map[string]State{"first": Pending, "second": Accepted, "third": Rejected} {
		r, err := s.Request(t.Context(), Request{Name: name})
		s.ok(err)
		if state != Pending {
			_, err = s.Decide(t.Context(), r.ID, state, "")
			s.ok(err)
		}
	}
	got, err := s.Stats(t.Context())
	if want := (Stats{Requests: 3, RequestsProcessed: 2}); err != nil || got != want {
		t.Errorf("got %+v, %v; want %+v", got, err, want)
	}
}
