//go:build !linux

package uplink

// isQueued cannot measure here, so uploads keep their lowest rate while a stream is live.
func isQueued(uintptr) bool { return true }

func limitUnsent(uintptr) {}
