//go:build !linux

package board

// ClockSynchronized returns nil: the state of the clock is known only on Linux.
func ClockSynchronized() *bool { return nil }
