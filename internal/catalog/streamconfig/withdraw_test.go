package streamconfig

import (
	"testing"

	"shoal/cluster/fsm/fsmtest"
	"shoal/internal/testkit/assert"
)

func withdrawScript(t *testing.T, db *fsmtest.State) {
	s := newStream(t, db)
	assert.NoError(t, s.Set(t.Context(), "stream", "link", 1, false))
	assert.NoError(t, s.Replace(t.Context(), "stream", "link", "1", nil))
}

type delay struct {
	Seconds int `json:"seconds" narrow:"higher"`
}

func limitScript(t *testing.T, db *fsmtest.State) {
	newStream(t, db)
	s := New(db, db, Declare[delay]("delay"))
	assert.NoError(t, s.Set(t.Context(), "stream", "delay", delay{Seconds: 30}, false))
	assert.NoError(t, s.Set(t.Context(), "stream", "delay", delay{Seconds: 60}, false))
}

func TestUndeclaredSettingIsRefused(t *testing.T) {
	db := fsmtest.New(t, register)
	newStream(t, db)
	s := New(db, db, Declare[delay]("delay"), Declare[delay]("delay/"))
	for name, isDeclared := range map[string]bool{"delay": true, "delay/1": true, "delays": false} {
		if err := s.Set(t.Context(), "stream", name, delay{}, false); (err == nil) != isDeclared {
			t.Errorf("%s: got %v", name, err)
		}
	}
}
