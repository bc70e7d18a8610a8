//go:build race

package delivery

import "runtime"

// The timers of a synctest bubble share one race detector context. In Go 1.26, two threads that run
// expired timers at once can crash the detector ("ThreadSanitizer: CHECK failed"), and these tests
// run very many. One thread avoids that, and the detector still finds races between goroutines.
func init() { runtime.GOMAXPROCS(1) }
