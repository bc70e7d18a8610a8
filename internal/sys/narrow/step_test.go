package narrow

import (
	"encoding/json"
	"testing"

	"shoal/internal/testkit/assert"
)

func TestStep(t *testing.T) {
	const value = `{"id":9007199254740993,"list":[{"id":"a"},{"id":"b","on":true}],"map":{"x":{}}}`
	off := Fields{"on": false}
	for name, c := range map[string]struct {
		Step
		want string
	}{
		"zero":         {want: value},
		"other value":  {Step{Where: Fields{"id": 1}, Remove: true}, value},
		"missing path": {Step{Path: []string{"map", "y"}, Set: off}, value},
		"whole":        {Step{Remove: true}, "null"},
		"set in list": {
			Step{Path: []string{"list"}, Where: Fields{"id": "b"}, Set: off},
			`{"id":9007199254740993,"list":[{"id":"a"},{"id":"b","on":false}],"map":{"x":{}}}`,
		},
		"remove from list": {
			Step{Path: []string{"list"}, Where: Fields{"on": nil}, Remove: true},
			`{"id":9007199254740993,"list":[{"id":"b","on":true}],"map":{"x":{}}}`,
		},
		"remove field": {
			Step{Path: []string{"map", "x"}, Remove: true},
			`{"id":9007199254740993,"list":[{"id":"a"},{"id":"b","on":true}],"map":{}}`,
		},
	} {
		got, err := json.Marshal(c.apply(decode(value)))
		assert.NoError(t, err)
		if string(got) != c.want {
			t.Errorf("%s: got %s, want %s", name, got, c.want)
		}
	}
}
