package fsm

import (
	"database/sql/driver"

	"modernc.org/sqlite"

	"shoal/cluster/state"
)

// newDriver returns a driver with the SQL functions of package state. They treat NULL as "".
func newDriver() *sqlite.Driver {
	text := func(v driver.Value) string {
		s, _ := v.(string)
		return s
	}
	d := &sqlite.Driver{}
	d.MustRegisterDeterministicScalarFunction("search_fold", 1, func(_ *sqlite.FunctionContext, args []driver.Value) (driver.Value, error) {
		return state.SearchFold(text(args[0])), nil
	})
	searchMatch := func(_ *sqlite.FunctionContext, args []driver.Value) (driver.Value, error) {
		return state.SearchMatch(text(args[0]), text(args[1])), nil
	}
	d.MustRegisterDeterministicScalarFunction("search_match", 2, searchMatch)
	return d
}
