//go:build race

package volunteer

import "runtime"

// The race detector can crash if two threads run the timers of one synctest bubble
// (go.dev/issue/78156), and QUIC sets very many timers. It still finds races on one thread.
func init() { runtime.GOMAXPROCS(1) }
