//go:build !linux

package restream

import "syscall"

// unacknowledged returns 0, so a target that stops reading is noticed only when a write blocks.
func unacknowledged(syscall.RawConn) int64 { return 0 }
