// Package streamconfigtest helps to test the values of stream settings.
package streamconfigtest

import (
	"encoding/json"
	"errors"
	"testing"

	"shoal/internal/catalog/streamconfig"
)

// Merge returns what remains of the server's setting after a board's change from old to next has
// lost a conflict with it.
func Merge[T streamconfig.Withdrawer](tb testing.TB, old, next, server T) (merged T) {
	tb.Helper()
	oldJSON, oldErr := json.Marshal(old)
	serverJSON, serverErr := json.Marshal(server)
	all, err := next.Withdrawals(streamconfig.Entry{JSON: string(oldJSON)})
	if err := errors.Join(oldErr, serverErr, err); err != nil {
		tb.Fatal(err)
	}
	rest, err := streamconfig.Withdraw(string(serverJSON), all)
	if err := errors.Join(err, json.Unmarshal([]byte(rest), &merged)); err != nil {
		tb.Fatal(err)
	}
	return merged
}
