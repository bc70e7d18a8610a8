//go:build !linux

package linemeter

import "syscall"

// readInfo cannot measure here, so the line's speed stays unknown.
func readInfo(syscall.RawConn) (info, bool) { return info{}, false }
