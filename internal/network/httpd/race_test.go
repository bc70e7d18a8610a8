//go:build race

package httpd

import "runtime"

// In Go 1.26, two threads that run a synctest bubble's expired timers at once can crash the race
// detector, and TestWriteBodyStalledStreams has over a hundred expire together. See also
// federation/delivery/race_test.go.
func init() { runtime.GOMAXPROCS(1) }
