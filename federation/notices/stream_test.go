package notices

import (
	"slices"
	"testing"
	"time"

	"shoal/cluster/fsm/fsmtest"
	"shoal/cluster/state"
	"shoal/internal/testkit/assert"
)

func TestAboutStream(t *testing.T) { streamScript(t, fsmtest.New(t, registerBare)) }

func streamScript(t *testing.T, s *fsmtest.State) {
	for _, sql := range []string{
		`INSERT INTO user (id, name, role, must_change, created) VALUES (1, 'root', 0, 0, ?)`,
		`INSERT INTO account (id, name, user_id) VALUES (1, 'root', 1), (2, 'nobody', NULL)`,
		`INSERT INTO video (id, uuid, account_id, privacy, state, is_live, updated) VALUES (1, 'radio', 1, 1, 1, 1, ?), (2, 'orphan', 2, 1, 1, 1, ?1)`,
	} {
		_, err := s.Propose(t.Context(), change{sql})
		assert.NoError(t, err)
	}
	n := New(s, s, s.Now)
	for _, step := range []struct {
		after  time.Duration
		stream string
		kind   Kind
	}{
		{0, "radio", NoSource},
		{time.Minute, "radio", NoSource}, // too soon
		{0, "radio", Silence},
		{0, "orphan", Silence},
		{0, "deleted", Silence},
		{streamInterval, "radio", NoSource},
	} {
		s.Advance(step.after)
		assert.NoError(t, n.AboutStream(t.Context(), step.stream, step.kind))
	}
	var got []Kind
	err := s.Read(t.Context(), func(q state.Querier) (err error) {
		got, err = state.List(t.Context(), q, "kinds", func(r state.Row) (k Kind, err error) {
			err = r.Scan(&k)
			return k, err
		}, `SELECT kind FROM notice WHERE user = 1 AND ref = 1 ORDER BY id`)
		return err
	})
	if want := []Kind{NoSource, Silence, NoSource}; err != nil || !slices.Equal(got, want) {
		t.Errorf("notices = %v, %v; want %v", got, err, want)
	}
}
