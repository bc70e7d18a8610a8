package main

import (
	"syscall"
	"time"
)

// relaxTimers lets Linux end each sleep up to a millisecond late. With the default of 50 µs, the Go
// runtime's monitor thread wakes up several times for each packet.
func relaxTimers() {
	// This fails in a build with cgo. The only consequence is slightly higher CPU use.
	_, _, _ = syscall.AllThreadsSyscall(syscall.SYS_PRCTL, syscall.PR_SET_TIMERSLACK, uintptr(time.Millisecond), 0)
}
