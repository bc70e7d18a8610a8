//go:build race

package delivery

import "runtime"

// The timers of a synctest bubble share one race detector context. Two threads that run expired
// timers at once can crash the detector (go.dev/issue/78156), and these tests run very many.
// One thread avoids that, and the detector still finds races between goroutines.
func init() { runtime.GOMAXPROCS(1) }
