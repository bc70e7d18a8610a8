// Package assert fails a test on an error, waits for conditions, and repeats steps that a busy
// machine can spoil. It imports only the standard library, so that any test can use it.
package assert

// TB is the part of testing.TB that can fail a test.
type TB interface {
	Helper()
	Fatal(args ...any)
}

// NoError ends the test if err is not nil.
func NoError(tb TB, err error) {
	if err != nil {
		tb.Helper() // too slow to call in every iteration of a benchmark
		tb.Fatal(err)
	}
}
