// Package streamconfigtest helps to test the declarations of stream settings.
package streamconfigtest

import (
	"cmp"
	"encoding/json"
	"errors"
	"testing"

	"shoal/internal/catalog/streamconfig"
	"shoal/internal/sys/narrow"
)

// Merge simulates a conflict: an offline board has changed a setting from old to next, while the
// server has stored the value server. The server's value wins, minus whatever the board's change
// withdraws. Merge returns the result, which is the zero value if the setting is removed.
func Merge[T any](tb testing.TB, d *streamconfig.Declaration, old, next, server T) (merged T) {
	tb.Helper()
	oldJSON, oldErr := json.Marshal(old)
	nextJSON, nextErr := json.Marshal(next)
	serverJSON, serverErr := json.Marshal(server)
	if err := errors.Join(d.Validate(), oldErr, nextErr, serverErr); err != nil {
		tb.Fatal(err)
	}
	steps := d.Withdrawn(streamconfig.Entry{JSON: string(oldJSON)}, string(nextJSON))
	rest, err := narrow.Apply(string(serverJSON), steps)
	if err != nil {
		tb.Fatal(err)
	}
	if err := json.Unmarshal([]byte(cmp.Or(rest, "null")), &merged); err != nil {
		tb.Fatal(err)
	}
	return merged
}
