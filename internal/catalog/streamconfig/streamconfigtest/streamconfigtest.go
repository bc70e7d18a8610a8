// Package streamconfigtest helps to test the declarations of stream settings.
package streamconfigtest

import (
	"encoding/json"
	"testing"

	"shoal/internal/catalog/streamconfig"
	"shoal/internal/sys/narrow"
	"shoal/internal/testkit/assert"
)

// Merge returns what remains of the server's setting after a board's change from old to next has
// lost a conflict with it. That is the zero value if the setting is removed.
func Merge[T any](tb testing.TB, d *streamconfig.Declaration, old, next, server T) (merged T) {
	tb.Helper()
	assert.NoError(tb, d.Validate())
	encode := func(value T) string {
		text, err := json.Marshal(value)
		assert.NoError(tb, err)
		return string(text)
	}
	steps := d.Withdrawn(streamconfig.Entry{JSON: encode(old)}, encode(next))
	rest, err := narrow.Apply(encode(server), steps)
	assert.NoError(tb, err)
	if rest != "" {
		assert.NoError(tb, json.Unmarshal([]byte(rest), &merged))
	}
	return merged
}
