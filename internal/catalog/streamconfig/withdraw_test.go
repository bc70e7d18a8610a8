package streamconfig

import (
	"encoding/json"
	"testing"

	"shoal/cluster/fsm/fsmtest"
	"shoal/internal/testkit/assert"
)

func TestWithdrawal(t *testing.T) {
	const value = `{"id":9007199254740993,"list":[{"id":"a"},{"id":"b","on":true}],"map":{"x":{}}}`
	off := Fields{"on": false}
	for name, c := range map[string]struct {
		Withdrawal
		want string
	}{
		"zero":         {want: value},
		"other value":  {Withdrawal{Where: Fields{"id": 1}, Remove: true}, value},
		"missing path": {Withdrawal{Path: []string{"map", "y"}, Set: off}, value},
		"whole":        {Withdrawal{Remove: true}, "null"},
		"set in list": {
			Withdrawal{Path: []string{"list"}, Where: Fields{"id": "b"}, Set: off},
			`{"id":9007199254740993,"list":[{"id":"a"},{"id":"b","on":false}],"map":{"x":{}}}`,
		},
		"remove from list": {
			Withdrawal{Path: []string{"list"}, Where: Fields{"on": nil}, Remove: true},
			`{"id":9007199254740993,"list":[{"id":"b","on":true}],"map":{"x":{}}}`,
		},
		"remove field": {
			Withdrawal{Path: []string{"map", "x"}, Remove: true},
			`{"id":9007199254740993,"list":[{"id":"a"},{"id":"b","on":true}],"map":{}}`,
		},
	} {
		if got, err := json.Marshal(c.apply(decode(value))); err != nil || string(got) != c.want {
			t.Errorf("%s: got %s, want %s: %v", name, got, c.want, err)
		}
	}
}

func withdrawScript(t *testing.T, db *fsmtest.State) {
	s := newStream(t, db)
	assert.NoError(t, s.Set(t.Context(), "stream", "link", 1, false))
	assert.NoError(t, s.Replace(t.Context(), "stream", "link", "1", nil))
}
