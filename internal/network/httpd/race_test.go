//go:build race

package httpd

import "runtime"

// Two threads that run a synctest bubble's expired timers at once can crash the race detector
// (go.dev/issue/78156), and TestWriteBodyStalledStreams has over a hundred expire together.
func init() { runtime.GOMAXPROCS(1) }
